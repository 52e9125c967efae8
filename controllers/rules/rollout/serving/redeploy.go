// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/revision"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// storeActive stores the active revision again if its ControllerRevision is lost, and the spec and the Deployment still
// give the same digest.
//
//guard:i1
func (s *State) storeActive() {
	active := s.Active
	if active == nil || s.in.StoredRevision(active.Digest) != nil || active.RevisionHash != s.in.RevisionHash {
		return
	}
	if again, err := s.in.SealRevision(s.in.ContentOf(&active.RevisionStatus).WithTemplate(s.in.Deployment(active.Color).Template), ""); err == nil && again.Digest == active.Digest {
		s.out.EnsureRevisionIsStored(again, active.RevisionHash)
	}
}

// restorable returns the revision that the operator would deploy again for a rollback, or nil.
//
//guard:i1
func (s *State) restorable() *v1alpha1.RevisionStatus {
	if s.Previous == nil || s.Previous.Failed {
		return s.Active.Retired
	}
	to := s.Previous.RevisionStatus
	to.Restart = nil // a restart belongs to the current Pods, not to the revision
	return &to
}

// dropPrevious gives up the Pods of the previous revision. It stays the rollback target.
func (s *State) dropPrevious() {
	if s.Active != nil {
		s.Active.Retired = s.restorable()
	}
	s.Previous = nil
}

// restoreOnRequest deploys the previous revision to the idle color on request, and moves traffic
// there once all its Pods are available. This needs no votes, because the revision was approved
// before. Until then, nothing else may use the idle color. rollbackRequested handles a request while
// the Deployment of the previous revision is unchanged.
//
//guard:i1
func (s *State) restoreOnRequest() {
	active := s.Active
	if active == nil || s.restorable() == nil || s.busy() || s.Previous != nil && s.in.DeploymentIsUnchanged(s.Previous.RevisionStatus) {
		return
	}
	by, to := s.requester(), *s.restorable()
	switch content, w := s.in.ContentOf(&to), s.in.Deployment(active.Color.Other()); {
	case by == "":
		s.keepRestored(to, w)
	case content == nil:
		s.cannotRollBack(by, active.Replaced, "somebody deleted or changed ControllerRevision "+revision.ObjectName(s.in.Release.Name, to.Digest)).
			Advise("To withdraw the request: %s", s.withdrawal())
	case w.Foreign:
		s.cannotRollBack(by, active.Replaced, "Deployment "+w.Name+" does not belong to this Release").Advise("To withdraw the request: %s", s.withdrawal())
	default:
		s.RedeployingPrevious = true
		s.restore(to, content, by)
	}
}

// keepRestored makes a revision the previous one again, if the operator has deployed it for a request that was then
// withdrawn. The observation still needs its Pods.
//
//guard:i3
func (s *State) keepRestored(to v1alpha1.RevisionStatus, w world.Deployment) {
	if c := s.in.Release.Status.Candidate; c != nil && c.Digest != "" && c.RevisionHash == to.RevisionHash {
		return // these are the Pods of the candidate
	}
	if s.IsObserving() && s.Previous == nil && to.Color != s.Active.Color && w.Exists && w.RevisionHash == to.RevisionHash && s.in.DeploymentIsUnchanged(to) {
		s.Previous, s.Active.Retired = &v1alpha1.PreviousStatus{RevisionStatus: to}, nil
	}
}

// cannotRollBack reports why the operator cannot carry out the rollback to a digest that somebody requested.
func (s *State) cannotRollBack(by, digest, because string) *effect.Wait {
	return s.out.Alarm(v1alpha1.ReasonRollbackImpossible, "The operator cannot roll back to %s, as %s requested, because %s", text.Short(digest), by, because)
}

// withdrawal says how to withdraw the request for a rollback.
func (s *State) withdrawal() string {
	if s.applied {
		return "apply another revision"
	}
	return s.in.AnnotateCommand(v1alpha1.RollbackAnnotation + "-")
}

// restore takes the next step to deploy the previous revision to the idle color, as somebody requested.
//
//guard:i1
func (s *State) restore(to v1alpha1.RevisionStatus, content *revision.Revision, by string) {
	to.Color = s.Active.Color.Other()
	w, own := s.in.Deployment(to.Color), s.in.LastTemplateWrite(to.Color)
	written := own != nil && own.Digest == to.Digest && w.RevisionHash == to.RevisionHash
	if written && own.LostDigest == "" {
		to.TemplateHash = own.Stored // other admission controllers may have changed it
	}
	switch {
	case !s.traffic.IsFenced() || s.traffic.CanceledSwitchMayStillRoute() || s.traffic.HasJustLeft(to.Color) || s.serves(to.Color) || w.IsTerminating():
		return
	case !s.restoreConfig(to.Config):
		s.cannotRollBack(by, s.Active.Replaced, "a copy of a ConfigMap or Secret is gone, and the original has changed").
			Advise("Restore the original, or withdraw the request: %s", s.withdrawal())
		return
	case !s.in.CopiesAreUsable(to.Config):
		return
	case w.NotNeeded:
		s.rollBackOnRequest(to)
		return
	case written && own.LostDigest != "" && !s.in.HasPassed(own.Time.Add(rewriteDelay)):
		s.out.WakeBy(own.Time.Add(rewriteDelay))
		s.cannotRollBack(by, s.Active.Replaced, "another admission controller removes the digest from the image of container "+own.LostDigest).
			Advise("Ask the platform team to fix that rule")
		return
	case !w.Exists || w.RevisionHash != to.RevisionHash || w.TemplateHash != to.TemplateHash || w.Restarts != 0:
		s.dropPrevious()
		m := effect.NewApplyDeployment(s.in, content, to.RevisionHash, to.Color, s.in.Replicas())
		m.Digest = to.Digest
		s.out.Do(m)
		return
	}
	if w.Replicas != s.in.Replicas() {
		s.out.Scale(to.Color, s.in.Replicas(), "a requested rollback needs these Pods")
	}
	enough := max(1, s.ReadyPods()) // and not spec.replicas, which anybody can increase
	if s.in.IsScaledToZero() {
		enough = 0
	}
	if s.endOutdatedPods(w, enough) || !w.IsComplete(enough) {
		if s.in.TroubleSuffix(to.Color) != "" {
			s.cannotRollBack(by, s.Active.Replaced, "its Pods do not start"+s.in.TroubleSuffix(to.Color))
		}
		return
	}
	s.rollBackOnRequest(to)
	s.SwitchRequest.NewPods = true
}

// rewriteDelay is the time before the operator writes a template again that admission made unusable.
const rewriteDelay = time.Minute

// terminationTimeout is how long a rollback waits for a Pod to end that runs something else.
const terminationTimeout = 30 * time.Second

// endOutdatedPods reports whether Pods in the color of a rollback still run something else. Their template says
// how long they may take to end, and a candidate needs no approval before its Pods start. So after 30
// seconds, the operator deletes them without waiting for their nodes. They then get no more traffic, and do
// not use up a quota.
//
//guard:i1
func (s *State) endOutdatedPods(w world.Deployment, enough int32) (wait bool) {
	for _, pod := range w.OutdatedPods() {
		if pod.Ended {
			continue
		}
		wait = true
		s.out.WakeBy(pod.DeletionTime.Add(terminationTimeout))
		late := pod.Terminating && s.in.HasPassed(pod.DeletionTime.Add(terminationTimeout))
		if late || !pod.Terminating && w.IsComplete(enough) {
			s.out.Do(effect.Delete{Ref: effect.Ref{Kind: effect.Pod, Name: pod.Name, UID: pod.UID}, Now: late, Because: "a rollback waits for this Pod of another revision"})
		}
	}
	return wait
}

// serves reports whether a Service of the active revision can still reach Pods of a color. Others must not
// stop a rollback, because anybody can create them.
func (s *State) serves(c v1alpha1.Color) bool {
	return slices.ContainsFunc(s.in.Services, func(svc world.Service) bool {
		return svc.Owner == s.in.Release.Name && s.Active.Routes(svc.Name) && s.in.ServiceReaches(&svc, c)
	})
}

// ReadyPods is the number of ready Pods of the active revision.
func (s *State) ReadyPods() int32 {
	if s.Active == nil {
		return 0
	}
	w := s.in.Deployment(s.Active.Color)
	return min(w.Ready, w.Replicas)
}

// restoreConfig creates the missing copies of ConfigMaps and Secrets for an earlier revision.
// It returns false if that is impossible, because the original has changed.
//
//guard:i1
func (s *State) restoreConfig(config []v1alpha1.ConfigCopy) bool {
	for _, c := range config {
		have := s.in.CopyOf(c)
		if s.in.CopyIsUsable(c) || have != nil && (have.Unread || have.Unused && have.Hash == c.Hash) {
			continue
		}
		if have != nil && have.Foreign || !slices.Contains(s.in.Config.Wanted, c) {
			return false
		}
	}
	s.out.EnsureConfigCopies(config)
	return true
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/digest"
	"github.com/countersign/countersign/controllers/rules/revision"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
	"github.com/countersign/countersign/controllers/rules/rollout/traffic"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// Restore waits for the confirmation of a revision from a backup, and then asks for a switch to it. The objects alone
// prove nothing, because tenants could write them before Countersign was installed.
//
// A Release that returns after its deletion needs no administrator. Only the operator writes the ReleaseIndex, and its entry
// proves that people approved the revision, and that the admission policies have protected it since.
//
//guard:i1
func Restore(in *world.World, flow traffic.State) State {
	s := FromStatus(in, flow)
	s.UnconfirmedRestore = nil
	restored, to, err := s.revisionInBackup()
	if err != nil {
		s.out.Block(v1alpha1.ReasonInvalidSpec, "The operator cannot compute a digest of this revision: %v", err)
		return s
	}
	returns := s.returns()
	confirmed := returns || s.in.Restore.Confirmed == to.Digest
	if returns { // a Service that somebody has created again needs the ports that people approved
		maps.Copy(to.PortHashes, s.in.RevisionOfDeletedRelease.PortHashes)
	}
	if source := s.in.Source; source.Paused && !source.Labeled { // the webhook removes the label while there is no Release
		s.out.DoLater(effect.PauseSource{Name: source.Name, Generation: source.Generation})
	}
	misadopted := confirmed && s.in.SelfTest.Intact && s.deleteMisadopted()
	if by := s.in.Restore.ConfirmedBy; confirmed && s.in.SelfTest.Intact && s.in.Namespace.Passed && !misadopted {
		if !s.out.EnsureRevisionIsStored(restored, s.in.Deployment(to.Color).RevisionHash) {
			if s.UnconfirmedRestore = s.in.Release.Status.Restore; s.in.RefusedWrite != "" {
				s.out.Block(v1alpha1.ReasonRestorePending, "The restore is confirmed, but the operator cannot store its revision: %s", s.in.RefusedWrite)
			}
			return s
		}
		if returns {
			s.ask(effect.SwitchRequest{Reason: v1alpha1.SwitchRestore, To: to, Message: "The Release returned to revision " + s.in.RevisionOfDeletedRelease.Digest + ", which was active when somebody deleted it"})
			return s
		}
		s.ask(effect.SwitchRequest{Reason: v1alpha1.SwitchRestore, To: to, AskedBy: by, Message: by + " confirmed the restore of a backup"})
		s.out.RecordWarningEvent(effect.EventBackupRestored, fmt.Sprintf("%s confirmed that %s comes from a backup. It becomes the active revision without votes", by, text.Describe(to)))
		return s
	}
	s.UnconfirmedRestore = &v1alpha1.RestoreStatus{Digest: to.Digest, Color: to.Color}
	if containers := s.in.Deployment(to.Color).Template.Spec.Containers; len(containers) > 0 {
		s.UnconfirmedRestore.Image = text.Clip(containers[0].Image, 256)
	}
	if confirmed && !s.in.Namespace.Passed && !misadopted {
		s.out.BlockUngoverned()
	}
	switch name := s.in.Deployment(to.Color).Name; {
	case misadopted:
		s.out.Block(v1alpha1.ReasonRestorePending, "The restore is confirmed, and waits until Deployment %s and each worker have their own Pods%s", name, s.in.TroubleSuffix(to.Color)).
			Advise("The operator then deletes the restored ReplicaSets that the Deployment in a workloadRef has adopted")
	case confirmed:
		s.out.Block(v1alpha1.ReasonRestorePending, "The restore is confirmed, but the approval gate is not verified").Advise("%s", s.in.SelfTest.Why)
	default:
		pending := s.out.Block(v1alpha1.ReasonRestorePending, "A cluster administrator has to confirm the restore").
			Advise("The Services select Deployment %s with image %s, and the operator changes nothing", name, s.UnconfirmedRestore.Image)
		if ref := s.in.Restore.Missing; ref.Name != "" {
			pending.Advise("%s %s is missing, so new Pods cannot start", ref.Kind, ref.Name)
		}
		pending.Advise("If these objects come from your backup, run: %s", s.in.AnnotateCommand(v1alpha1.RestoreAnnotation+"="+to.Digest))
	}
	return s
}

// returns reports whether the restored color runs what a deleted Release with this name has left.
func (s *State) returns() bool {
	return s.in.RevisionOfDeletedRelease.Color == s.in.Restore.Color && s.in.RevisionOfDeletedRelease.TemplateHash == s.in.Deployment(s.in.Restore.Color).TemplateHash
}

// deleteMisadopted reports whether the Deployment in a workloadRef owns ReplicaSets of a color or worker. A backup has no owners,
// and its selector matches them. They serve until the restored Deployment has as many Pods of its own.
//
//guard:i2
func (s *State) deleteMisadopted() (found bool) {
	free := func(sets []world.ReplicaSet, w world.Deployment) {
		serving := slices.DeleteFunc(slices.Clone(w.Pods), func(pod world.Pod) bool { return !pod.IsServing() })
		for _, set := range sets {
			if !set.OfColor {
				continue
			}
			found = true
			s.out.WakeBy(s.in.Now.Add(rolloutPoll))
			if w.IsComplete(w.Replicas) || 2*int(w.Available) >= len(serving) {
				s.out.DoLater(effect.Delete{Ref: effect.Ref{Kind: effect.ReplicaSet, Name: set.Name, UID: set.UID}, Because: "the wrong Deployment has adopted this ReplicaSet after a restore"})
			}
		}
	}
	free(s.in.Source.ReplicaSets, s.in.Deployment(s.in.Restore.Color))
	for _, source := range s.in.PartSources {
		free(source.ReplicaSets, s.in.Part(world.PartID{Kind: v1alpha1.PartWorker, Name: source.Part}).Deployment)
	}
	return found
}

// revisionInBackup returns what the restored objects run, as a revision of this Release in this cluster. If the spec is
// the one that the revision was made from, both get the same hash, and the spec makes no candidate.
//
//guard:i1
func (s *State) revisionInBackup() (restored *revision.Stored, to v1alpha1.RevisionStatus, err error) {
	r, w := s.in.RestoredRevision(), s.in.Deployment(s.in.Restore.Color)
	services, removed := s.servicesInBackup(r.Spec.Services)
	approved := r.Services
	r.Config, r.Services = s.in.Restore.Config, s.in.ServedPorts(r.Spec.Services)
	for i, served := range r.Services { // the next diff has to show the ports of a Service that somebody has replaced meanwhile
		j := slices.IndexFunc(approved, func(svc revision.Service) bool { return svc.Name == served.Name })
		if j >= 0 && s.returns() && s.in.RevisionOfDeletedRelease.PortHashes[served.Name] != digest.Ports(served.Ports) {
			r.Services[i] = approved[j]
		}
	}
	for _, ref := range services {
		if !v1alpha1.HasService(r.Spec.Services, ref.Name) {
			r.Services = append(r.Services, revision.Service{Name: ref.Name, Ports: digest.ApprovedPorts(s.in.ApprovedPorts(ref))})
		}
	}
	if restored, err = s.in.SealRevision(r, ""); err != nil {
		return nil, to, err
	}
	to = restored.Status()
	to.Color, to.TemplateHash, to.Services, to.RemovedServices, to.PortHashes = s.in.Restore.Color, w.TemplateHash, services, removed, s.in.PortHashes(services)
	if w.Restarts > 0 { // the next restart needs a larger number
		to.Restart = &v1alpha1.RestartStatus{Number: w.Restarts, RequestTime: s.in.Timestamp(), CompletionTime: s.in.TimestampPtr()}
	}
	return restored, to, nil
}

// servicesInBackup adds the Services that select a color to the approved ones. removed are those that people may delete.
//
//guard:i1
func (s *State) servicesInBackup(approved []v1alpha1.ServiceRef) (services []v1alpha1.RoutedService, removed []string) {
	refs := slices.Clone(approved)
	for i := range s.in.Services {
		svc := &s.in.Services[i]
		if svc.Owner != s.in.Release.Name || svc.Color != v1alpha1.Blue && svc.Color != v1alpha1.Green && !svc.SelectsBothColors || v1alpha1.HasService(refs, svc.Name) {
			continue
		}
		if refs = append(refs, v1alpha1.ServiceRef{Name: svc.Name, PreviewName: svc.Preview.Name}); svc.Deletable {
			removed = append(removed, svc.Name)
		}
	}
	slices.SortFunc(refs, func(a, b v1alpha1.ServiceRef) int { return cmp.Compare(a.Name, b.Name) }) // the cache has no order
	slices.Sort(removed)
	return v1alpha1.Routed(refs), removed
}

// recordRestore makes the revision from a backup active. It needs no observation, because the traffic has not moved.
func (s *State) recordRestore(sw *v1alpha1.SwitchStatus) {
	s.Active = &v1alpha1.ActiveStatus{RevisionStatus: *sw.To.DeepCopy(), Epoch: sw.Epoch, StartTime: s.in.Timestamp(), CompletionTime: s.in.TimestampPtr()}
}

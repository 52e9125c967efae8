// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"fmt"
	"maps"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/digest"
)

// promote asks for a switch to the candidate if there is no obstacle.
//
//guard:i1
func (p *plan) promote() {
	c := p.candidate.status
	if c != nil {
		p.candidate.reportIgnored(p.gate.ignored)
	}
	if !p.candidate.workable() {
		return
	}
	if p.holdback() == tooSmall {
		p.candidate.grow()
	}
	if p.holdback() != nothingLeft {
		return
	}
	approvers, rules := approversOf(p.gate.verdict)
	spec, reason := p.spec(), p.gate.method()
	services := p.servicesWithActive(p.serving.active, spec.Services)
	var removed []string
	for _, ref := range services {
		if !v1alpha1.HasService(spec.Services, ref.Name) {
			removed = append(removed, ref.Name)
		}
	}
	if reason == v1alpha1.SwitchPromote {
		p.gate.note(false, NoticeReleaseApproved, fmt.Sprintf("%s approved %s", list(approvers), short(c.Digest)))
	}
	p.traffic.enters = c.Color
	m := move{reason: reason, rules: rules, breakGlass: p.gate.breakGlass, to: withSettings(spec, v1alpha1.Content{
		Color: c.Color, Digest: c.Digest, Revision: c.Revision, TemplateHash: c.TemplateHash, Sequence: c.Sequence,
		SpecRevision: c.SpecRevision, Config: slices.Clone(c.Config), Images: slices.Clone(c.Images),
		Authors: slices.Clone(c.Authors), Services: services, RemovedServices: removed, PortHashes: p.portHashes(services), AfterSwitch: afterSwitch(spec),
		Irreversible: spec.Irreversible, DeletionPolicy: spec.DeletionPolicy, Approvers: approvers, CheckHashes: digest.Checks(beforeSwitch(spec)),
		RuleHashes: digest.Rules(spec.AdditionalApprovalRules), ReplacedPorts: p.portsReplacedBy(spec.Services),
	})}
	if back := p.candidate.rolledBack; reason == v1alpha1.SwitchUndo {
		m.rules, m.askedBy, m.message = nil, back.AskedBy, back.AskedBy+" undid the rollback"
		m.to.Approvers, m.to.AfterSwitch = back.Approvers, back.AfterSwitch // a CheckTemplate may have changed since
	}
	p.traffic.ask(m)
}

// approversOf returns the sorted users whose approvals count, and the rule of each.
func approversOf(verdict approval.Verdict) (users, rules []string) {
	counted := map[string]string{}
	for _, v := range verdict.Votes {
		if v.Counted { // a promotion has no veto
			counted[v.User] = v.Rule
		}
	}
	for _, user := range slices.Sorted(maps.Keys(counted)) {
		users, rules = append(users, user), append(rules, clip(counted[user], 128))
	}
	return users, rules
}

// withSettings adds the durations of a spec to the content that it describes.
func withSettings(spec *v1alpha1.ReleaseSpec, c v1alpha1.Content) v1alpha1.Content {
	c.ObservationSeconds, c.OverlapSeconds = spec.ObservationSeconds, spec.OverlapSeconds
	c.ScaleDownDelaySeconds = orDefault(spec.ScaleDownDelaySeconds, 3600)
	c.ReadinessGraceSeconds = orDefault(spec.ReadinessGraceSeconds, 15)
	c.MinReadySeconds, c.ProgressDeadlineSeconds = spec.MinReadySeconds, spec.ProgressDeadlineSeconds
	return c
}

// obstacle keeps a workable candidate from being promoted.
type obstacle int

const (
	nothingLeft obstacle = iota
	notPrepared
	copiesMissing
	podsMissing
	notTested
	notApproved
	gateNotVerified
	otherImage
	earlierPods
	previewsIncomplete
	noRollbackTarget
	servicesNotOwned
	canceledOften
	tooSmall
)

// holdback is the first obstacle to the promotion of a workable candidate. It is the one
// place where the gate opens.
//
//guard:i1
func (p *plan) holdback() obstacle {
	c := p.candidate.status
	w := p.Workload(c.Color)
	switch {
	case c.Digest == "" || c.Revision != p.Revision || !deployed(c, w):
		return notPrepared
	case !p.copied(c.Config):
		return copiesMissing
	case !w.Complete(p.candidate.enough()):
		return podsMissing
	case c.TestTime == nil || !p.candidate.passes():
		return notTested
	case p.gate.method() == "":
		return notApproved
	case !p.Gate.Intact:
		return gateNotVerified
	case p.candidate.wrongImage() != "":
		return otherImage
	case p.leftover(c.Color) != "":
		return earlierPods
	case !p.previewsComplete(p.spec().Services, c.Color, p.candidate.size()):
		return previewsIncomplete
	case p.serving.waitsForCopy(c.Color) != "":
		return noRollbackTarget
	case !p.traffic.ownsServices():
		return servicesNotOwned
	case p.traffic.backsOff():
		return canceledOften
	case c.Size != v1alpha1.FullSize:
		return tooSmall
	}
	return nothingLeft
}

// leftover names a Pod in a color that runs an earlier revision, and says how to remove
// it. A terminating Pod can run for hours, and it would get the traffic of the color as
// soon as no other Pod is ready. Empty when there is none.
//
//guard:i1
func (s *World) leftover(c v1alpha1.Color) string {
	if pod := s.Workload(c).otherPod(func(pod Pod) bool { return !pod.Ended }); pod != nil {
		return fmt.Sprintf("Pod %s to end", pod.Name)
	}
	return ""
}

// otherPod is the first of some Pods that strangers returns, or nil.
func (w Workload) otherPod(some func(Pod) bool) *Pod {
	strangers := w.strangers()
	if i := slices.IndexFunc(strangers, some); i >= 0 {
		return &strangers[i]
	}
	return nil
}

// strangers are the Pods that do not run the revision and the images of the workload. A first Pod that
// terminates runs them: the images of the workload are those that it started with.
//
//guard:i1
func (w Workload) strangers() (strangers []Pod) {
	pinned := w.namedByDigest()
	for _, pod := range w.Pods {
		ours := pod.Revision == w.Revision || pod.Terminating && pod.Revision == w.Revision+firstPod
		if !ours || runsOther(pod, pinned) {
			strangers = append(strangers, pod)
		}
	}
	return strangers
}

// previewsComplete is the barrier before a switch. The preview Services select the same Pods
// as the active Services will. So their endpoints, at least n, show that the endpoint
// controller knows these Pods.
//
//guard:i1
func (s *World) previewsComplete(services []v1alpha1.ServiceRef, c v1alpha1.Color, n int32) bool {
	for _, ref := range services {
		svc := s.service(ref.Name)
		if svc == nil || svc.Preview.Color != c || !svc.Preview.Endpoints.Only(c, int(n)) {
			return false
		}
	}
	return true
}

// idleColor is the color for the next candidate. It is never a color that still serves traffic for
// a deleted Release of the same name.
func (s *World) idleColor(active *v1alpha1.ActiveStatus, c *v1alpha1.CandidateStatus) v1alpha1.Color {
	if active != nil {
		return active.Color.Other()
	}
	if c != nil && c.Digest != "" {
		return c.Color
	}
	if s.InUse(v1alpha1.Blue) && s.servedRightly(nil, v1alpha1.Blue) {
		return v1alpha1.Green
	}
	return v1alpha1.Blue
}

func orDefault(v *int32, d int32) int32 {
	if v == nil {
		return d
	}
	return *v
}

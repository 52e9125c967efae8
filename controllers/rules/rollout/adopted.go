// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"fmt"
	"maps"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/speccheck"
)

// AdoptedDeployment is the adopted Deployment, which serves traffic before the first promotion.
type AdoptedDeployment struct {
	Workload
	UID string
	// Config are the copies of ConfigMaps and Secrets for a copy of the Deployment. Missing says
	// which cannot be copied.
	Config  []v1alpha1.ConfigCopy
	Missing []string
	// UsedBy are other Services that select its Pods. They are read when the operator wants to
	// scale the Deployment to zero.
	UsedBy []string
}

// selectorLimit is how many labels of a selector the status can hold.
const selectorLimit = 64

// adopt records the adopted Deployment in the status until the first promotion.
//
//guard:i1
func (a *serving) adopt() {
	ref := a.spec().AdoptedDeploymentRef
	if a.active != nil || a.traffic.busy() {
		return
	}
	if ref == nil {
		a.adopted = nil
		return
	}
	w, before := a.AdoptedDeployment, a.adopted
	if before != nil && before.Name != ref.Name {
		before = nil
	}
	// The first reading counts, even if the Deployment does not exist or cannot be copied yet.
	o := &v1alpha1.AdoptedStatus{Name: ref.Name, UID: w.UID, Revision: w.Revision, Services: []v1alpha1.AdoptedService{}}
	if before != nil {
		o.Services, o.Changed = before.Services, before.Changed || before.Revision != w.Revision
		if before.Revision == w.Revision {
			o.Images, o.CopyTemplateHash = before.Images, before.CopyTemplateHash
		}
	}
	a.adopted = o
	a.wake(a.Now.Add(unwatched)) // no watch reports its changes
	if !w.Exists {
		a.block(v1alpha1.ReasonAdoptedUnusable, fmt.Sprintf(
			"Deployment %s in spec.adoptedDeploymentRef does not exist in namespace %s. Name the Deployment that the Services select, or remove spec.adoptedDeploymentRef",
			ref.Name, a.Release.Namespace))
		return
	}
	if w.Foreign {
		a.block(v1alpha1.ReasonAdoptedUnusable, fmt.Sprintf(
			"Deployment %s in spec.adoptedDeploymentRef belongs to a Release. Name another Deployment, or remove spec.adoptedDeploymentRef", ref.Name))
		return
	}
	if w.Paused || !w.Settled || w.Updated != w.Total {
		a.block(v1alpha1.ReasonAdoptedUnusable, fmt.Sprintf(
			"Some Pods of Deployment %s in spec.adoptedDeploymentRef do not run its template, so a copy for a rollback would run something else. Wait until it has replaced them: kubectl rollout resume deployment/%s -n %s; kubectl rollout status deployment/%s -n %s",
			ref.Name, ref.Name, a.Release.Namespace, ref.Name, a.Release.Namespace))
		return
	}
	if i := slices.IndexFunc(a.Services, func(svc Service) bool { return len(svc.Selector) > selectorLimit }); i >= 0 {
		a.block(v1alpha1.ReasonAdoptedUnusable, fmt.Sprintf(
			"The selector of Service %s has more than %d labels, which the status cannot record. Remove some", a.Services[i].Name, selectorLimit))
		return
	}
	o.Services = []v1alpha1.AdoptedService{}
	for _, named := range a.spec().Services {
		if svc := a.service(named.Name); svc != nil && a.usable(svc) {
			if selector := a.selectorBefore(svc, before); selector != nil {
				o.Services = append(o.Services, v1alpha1.AdoptedService{Name: svc.Name, Selector: selector})
			}
		}
	}
	switch {
	case len(o.Services) == 0:
		a.block(v1alpha1.ReasonAdoptedUnusable, fmt.Sprintf(
			"No Service in spec.services selects the Pods of Deployment %s in spec.adoptedDeploymentRef. Add a Service that does, or remove spec.adoptedDeploymentRef", ref.Name))
	case w.Ready > a.replicas():
		a.block(v1alpha1.ReasonAdoptedUnusable, fmt.Sprintf(
			"Deployment %s has %d ready Pods, but spec.replicas is only %d. Increase it: kubectl scale release %s -n %s --replicas=%d",
			ref.Name, w.Ready, a.replicas(), a.Release.Name, a.Release.Namespace, w.Ready))
	}
}

// selectorBefore is the selector with which a Service selects the adopted Deployment, or did so
// before the operator changed it. It is nil if the Service does not.
func (s *World) selectorBefore(svc *Service, before *v1alpha1.AdoptedStatus) map[string]string {
	if svc.Color != "" && svc.Color != v1alpha1.Adopted || svc.Unrouted {
		return before.Selector(svc.Name)
	}
	if catchesPods(svc.Selector, s.AdoptedDeployment.Template.Labels) {
		return svc.Selector
	}
	return nil
}

// adoptedServes reports whether the adopted Deployment still serves traffic.
func (a *serving) adoptedServes() bool {
	return a.active == nil && a.adopted != nil && a.AdoptedDeployment.Ready > 0
}

// copyAdopted runs a copy of the adopted Deployment in the color that the candidate does
// not use. The first promotion is rolled back to this copy, and not to the Deployment.
// Anybody can start a Pod with the labels that the Services selected before, but only the
// operator writes the labels of a color.
//
//guard:i1
func (a *serving) copyAdopted(c *candidate) {
	if !a.adoptedServes() || !c.workable() || a.traffic.reachable(c.status.Color.Other()) {
		return
	}
	color, o := c.status.Color.Other(), a.AdoptedDeployment
	w := a.Workload(color)
	template := o.Template.DeepCopy()
	template.Labels = maps.Clone(a.spec().Template.Labels) // the Services select its own labels, so the copy must not have them
	withoutMarks(template)
	tagged, problems := speccheck.TaggedVolumes(template.Spec), speccheck.CommonProblems("its template", *template)
	switch {
	case w.Foreign:
		a.block(v1alpha1.ReasonAdoptedUnusable, fmt.Sprintf(
			"Deployment %s blocks the copy of the adopted Deployment %s, because it does not belong to this Release. Give the Release another name",
			w.Name, o.Name))
	case len(o.Missing) > 0:
		a.block(v1alpha1.ReasonAdoptedUnusable, fmt.Sprintf("The operator cannot copy the adopted Deployment %s for a rollback: %s", o.Name, o.Missing[0]))
	case len(o.Config) > speccheck.MaxCopies:
		a.block(v1alpha1.ReasonAdoptedUnusable, fmt.Sprintf("The adopted Deployment %s uses %d ConfigMaps and Secrets, but the operator can copy only %d. Combine some of them",
			o.Name, len(o.Config), speccheck.MaxCopies))
	case len(problems) > 0:
		a.block(v1alpha1.ReasonAdoptedUnusable, fmt.Sprintf("The operator cannot copy the adopted Deployment %s for a rollback: %s", o.Name, problems[0]))
	case len(tagged) > 0:
		a.block(v1alpha1.ReasonAdoptedUnusable, fmt.Sprintf("The adopted Deployment %s mounts image %s by a tag, which can change. Use a digest instead: kubectl edit deployment %s -n %s",
			o.Name, tagged[0].Image.Reference, o.Name, a.Release.Namespace))
	case w.leaving() || !a.copyConfig(o.Config):
	case !w.Exists || w.Revision != o.Revision || a.adopted.CopyTemplateHash != "" && a.adopted.CopyTemplateHash != w.TemplateHash || a.undetermined():
		m := ApplyDeployment{
			Color: color, Revision: o.Revision, Config: o.Config, Template: template, EndOld: true,
			MinReadySeconds: a.spec().MinReadySeconds, ProgressDeadlineSeconds: a.spec().ProgressDeadlineSeconds,
		}
		if len(a.adopted.Images) == 0 {
			images, known := a.imagesOf(template.Spec, w, m)
			if !known {
				return
			}
			a.adopted.Images = images
		}
		m.Generation, m.Replicas, m.Images = w.Generation, a.replicas(), a.adopted.Images
		a.adopted.CopyTemplateHash = ""
		a.do(m)
	default:
		a.adopted.CopyTemplateHash = w.TemplateHash
		if w.Replicas != a.replicas() {
			a.scale(color, a.replicas())
		}
	}
}

// undetermined reports whether a copy of the adopted Deployment has yet to show which images
// its tags stand for. Approvals cover them, so the candidate waits.
func (a *serving) undetermined() bool {
	return a.adoptedServes() && len(a.adopted.Images) == 0 && len(speccheck.Tagged(a.AdoptedDeployment.Template.Spec)) > 0
}

// isCopy reports whether a Deployment is the copy of the adopted one, as the operator wrote it.
func (a *serving) isCopy(w Workload) bool {
	return w.Revision == a.adopted.Revision && w.TemplateHash == a.adopted.CopyTemplateHash
}

// waitsForCopy says what keeps the copy of the adopted Deployment from taking traffic. It is
// empty when nothing does, and when that Deployment has no ready Pod: then a promotion loses
// nothing that a rollback could restore.
func (a *serving) waitsForCopy(candidate v1alpha1.Color) string {
	if !a.adoptedServes() {
		return ""
	}
	c := candidate.Other()
	if w := a.Workload(c); !a.isCopy(w) || !w.Complete(a.replicas()) {
		return fmt.Sprintf("the Pods of Deployment %s, the copy of Deployment %s for a rollback", WorkloadName(a.Release.Name, c), a.adopted.Name)
	}
	return a.leftover(c)
}

// copyOfAdopted is what the first promotion can be rolled back to. It is nil when nothing was
// adopted.
func (a *serving) copyOfAdopted(candidate *candidate) *v1alpha1.PreviousStatus {
	c, spec := candidate.status.Color.Other(), a.spec()
	w := a.Workload(c)
	if o := a.adopted; o == nil || !a.isCopy(w) || !w.Complete(a.replicas()) || a.leftover(c) != "" {
		return nil
	}
	services := slices.DeleteFunc(slices.Clone(spec.Services), func(s v1alpha1.ServiceRef) bool { return a.adopted.Selector(s.Name) == nil })
	return &v1alpha1.PreviousStatus{Content: withSettings(spec, v1alpha1.Content{
		Color: c, Digest: w.TemplateHash, TemplateHash: w.TemplateHash, Revision: w.Revision, Config: slices.Clone(a.AdoptedDeployment.Config),
		Services: services, PortHashes: a.portHashes(services),
	})}
}

// scaleDownAdopted scales the adopted Deployment to zero after scaleDownDelaySeconds. It does so once:
// people may scale it up again.
//
//guard:i1
func (a *serving) scaleDownAdopted() {
	o := a.adopted
	if o == nil || o.DrainTime != nil || a.active == nil || !a.traffic.settled() || a.observing() {
		return
	}
	if o.ScaleDownTime == nil {
		o.ScaleDownTime = a.scaleDownTime()
	}
	if !a.due(o.ScaleDownTime.Time) {
		return
	}
	w := a.AdoptedDeployment
	switch {
	case !w.Exists || w.Foreign || w.Replicas == 0: // another Release may own it now
		o.DrainTime, o.UsedBy = a.nowPtr(), ""
		a.note(false, NoticeAdoptedScaledDown, fmt.Sprintf("The adopted Deployment %s is scaled to zero, and the operator no longer manages it. Delete it when you no longer need it", o.Name))
	case len(w.UsedBy) > 0:
		if o.UsedBy != w.UsedBy[0] {
			o.UsedBy = w.UsedBy[0]
			a.note(true, NoticeAdoptedInUse, fmt.Sprintf("The operator does not scale the adopted Deployment %s to zero, because Service %s selects its Pods. Add the Service to spec.services, or delete it", o.Name, o.UsedBy))
		}
		a.wake(a.Now.Add(unwatched))
	case a.InUse(v1alpha1.Adopted): // the endpoints follow a selector later
		a.wake(a.Now.Add(unwatched))
	default:
		a.do(ScaleDownAdopted{Name: o.Name, ResourceVersion: w.ResourceVersion})
	}
}

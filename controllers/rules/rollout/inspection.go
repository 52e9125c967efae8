// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/fault"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	"github.com/countersign/countersign/controllers/rules/speccheck"
	corev1 "k8s.io/api/core/v1"
)

// serviceLimit is the largest number of Services that one Release can switch.
const serviceLimit = 16

// sourcePoll is how often the operator looks for a missing object that the template in a workloadRef uses.
const sourcePoll = 5 * time.Second

// inspection lists what people have to fix before a candidate can continue.
// These faults never stop the active revision, its repair or a rollback.
type inspection struct {
	effect.Stage
	active *v1alpha1.ActiveStatus
}

func inspect(w *world.World) effect.Stage {
	i := inspection{effect.Stage{World: w}, w.Release.Status.Active}
	i.findFaults()
	return i.Stage
}

func (i *inspection) findFaults() {
	if !slices.Contains(i.Release.Finalizers, v1alpha1.Finalizer) {
		i.Do(effect.AddFinalizer{}) // before anything exists that a deletion has to clean up
	}
	for _, problem := range i.Problems {
		i.Block(fault.InvalidSpec{Problem: problem})
	}
	if i.active == nil || i.active.RevisionHash != i.RevisionHash { // a policy can be newer than the active revision
		i.findImageFaults()
		i.findSecurityFaults()
		policy, problems := approval.LacksObservation(i.Policies, *i.Spec())
		if policy == "" {
			policy, problems = approval.LacksTemplates(i.Policies, *i.Spec(), i.CheckTemplates)
		}
		for _, problem := range problems {
			i.Block(fault.ChecksRequired{Policy: policy, Problem: problem})
		}
	}
	if images := speccheck.MovingTags(*i.Spec()); len(images) > 0 && approval.RequiresImageDigests(i.Policies) == "" {
		i.Warn(fault.TagMoves{Image: images[0]})
	}
	i.findNamespaceFaults()
	i.findConfigFaults()
	i.findPartFaults()
	for _, ref := range i.SpecServices() {
		if svc := i.Service(ref.Name); svc != nil {
			i.findServiceFaults(svc)
			i.findPortFaults(ref, svc)
		}
	}
	for _, name := range i.OtherServices {
		i.Warn(fault.ServiceSelectsBoth{Name: name})
		i.WakeBy(i.Now.Add(world.PollInterval)) // no watch reports its changes
	}
	if n := len(i.ServicesWithActive(i.active, i.SpecServices())); n > serviceLimit {
		i.Block(fault.TooManyServices{Count: n, Limit: serviceLimit})
	}
	if w := i.Workload(i.IdleColor(i.active, i.Release.Status.Candidate)); w.Foreign {
		i.WakeBy(i.Now.Add(world.PollInterval))
		i.Block(fault.DeploymentForeign{Name: w.Name})
	}
}

// findImageFaults reports images without a digest if a policy requires digests.
//
//guard:i1
func (i *inspection) findImageFaults() {
	policy := approval.RequiresImageDigests(i.Policies)
	if policy == "" {
		for _, problem := range speccheck.UnresolvedTags(*i.Spec()) {
			i.Block(fault.ImageNotPinned{Problem: problem})
		}
		return
	}
	for _, problem := range speccheck.UnpinnedImages(*i.Spec()) {
		i.Block(fault.ImageNotPinned{Policy: policy, Problem: problem})
	}
}

// findSecurityFaults keeps Pods from starting that a policy does not allow. Admission
// refuses them as well, but a policy may be newer than the spec.
//
//guard:i1
func (i *inspection) findSecurityFaults() {
	level, policy := approval.RequiresPodSecurity(i.Policies)
	if level == "" {
		return
	}
	for _, problem := range speccheck.InsecurePods(*i.Spec(), level) {
		i.Block(fault.PodSecurity{Policy: policy, Problem: problem})
	}
}

// findPartFaults reports foreign objects with the name of a part, which could not follow a promotion.
func (i *inspection) findPartFaults() {
	for _, p := range i.SpecParts {
		if have := i.Part(world.IDOf(p)); have.Foreign {
			i.WakeBy(i.Now.Add(world.PollInterval))
			i.Block(fault.PartForeign{Kind: have.ID.ObjectKind(), Name: have.Name})
		}
	}
}

// findConfigFaults reports missing originals and foreign objects with the name of a copy.
func (i *inspection) findConfigFaults() {
	for _, problem := range i.Config.Missing {
		if i.Source.Name != "" || len(i.PartSources)+len(i.CheckTemplates) > 0 { // only the status says what such a Release uses, so no watch reports the object
			i.WakeBy(i.Now.Add(sourcePoll))
		}
		i.Block(fault.ConfigMissing{Problem: problem})
	}
	for _, c := range i.Config.Wanted {
		if have := i.CopyOf(c); have != nil && have.Foreign {
			i.WakeBy(i.Now.Add(world.PollInterval))
			i.Block(fault.CopyForeign{Copy: c})
		}
	}
}

//guard:i1
func (i *inspection) findServiceFaults(svc *world.Service) {
	name := svc.Name
	switch {
	case i.previewTaken(svc):
		i.Block(fault.PreviewInUse{Service: name, Preview: svc.Preview.Name})
	case svc.ForeignEndpoints != "":
		i.Block(fault.ForeignEndpoints{Service: name, Object: svc.ForeignEndpoints})
	case svc.Preview.ForeignEndpoints != "":
		i.Block(fault.ForeignEndpoints{Service: svc.Preview.Name, Object: svc.Preview.ForeignEndpoints})
	case !svc.Exists:
		i.Block(fault.ServiceMissing{Service: name, Active: i.active.Routes(name)})
	case svc.Owner != "" && svc.Owner != i.Release.Name:
		i.Block(fault.ServiceForeign{Service: name, Owner: svc.Owner})
	case !svc.Listed && i.IndexFull:
		i.Block(fault.NamespaceFull{Service: name})
	case svc.Unsupported != "":
		i.Block(fault.ServiceUnsupported{Service: name, Why: svc.Unsupported})
	case world.PortsDiffer(i.SpecServices(), svc) && len(svc.Ports) > v1alpha1.MaxServicePorts:
		i.Block(fault.TooManyPorts{Service: name})
	case svc.Preview.Foreign && !svc.Preview.Available:
		i.Block(fault.PreviewForeign{Service: name, Preview: svc.Preview.Name})
	}
}

// findPortFaults reports a number in services[].ports that the manifest of the Service lacks. Otherwise, a
// mistyped number would turn off the test of the port that people meant.
//
//guard:i8
func (i *inspection) findPortFaults(ref v1alpha1.RoutedService, svc *world.Service) {
	for _, number := range ref.Ports {
		if svc.Exists && !slices.ContainsFunc(ref.ApprovedPorts(svc.Ports), func(p corev1.ServicePort) bool { return p.Port == number }) {
			i.Block(fault.PortMissing{Service: svc.Name, Port: number})
		}
	}
}

// previewTaken reports whether a preview Service has another use. The spec alone cannot show this,
// because the active revision can have other Services.
//
//guard:i13
func (i *inspection) previewTaken(svc *world.Service) bool {
	return slices.ContainsFunc(i.Services, func(other world.Service) bool {
		return other.Name != svc.Name && (other.Name == svc.Preview.Name || other.Preview.Name == svc.Preview.Name)
	})
}

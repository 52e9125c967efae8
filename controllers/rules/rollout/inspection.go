// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/speccheck"
)

// serviceLimit is the largest number of Services that one Release can switch.
const serviceLimit = 16

// unwatched is the interval for reading objects of others again, because no watch reports
// their changes.
const unwatched = 30 * time.Second

// inspection is the stage that lists what people have to fix before a candidate can continue.
// These faults never stop the active revision, its repair or a rollback.
type inspection struct {
	stage
	active *v1alpha1.ActiveStatus
}

func (i *inspection) inspect() {
	if !slices.Contains(i.Release.Finalizers, v1alpha1.Finalizer) {
		i.do(AddFinalizer{}) // before anything exists that a deletion has to clean up
	}
	for _, problem := range i.Problems {
		i.block(v1alpha1.ReasonInvalidSpec, problem)
	}
	if i.active == nil || i.active.Revision != i.Revision { // a policy can be newer than the active revision
		i.findImageFaults()
		i.findSecurityFaults()
		policy, problems := approval.LacksChecks(i.Policies, *i.spec())
		for _, problem := range problems {
			i.block(v1alpha1.ReasonChecksRequired, fmt.Sprintf("Policy %s requires more tests: %s", policy, problem))
		}
	}
	i.findConfigFaults()
	for _, ref := range i.spec().Services {
		if svc := i.service(ref.Name); svc != nil {
			i.findServiceFaults(svc)
		}
	}
	if n := len(i.servicesWithActive(i.active, i.spec().Services)); n > serviceLimit {
		i.block(v1alpha1.ReasonInvalidSpec, fmt.Sprintf(
			"The Release switches %d Services, but %d are allowed. This includes Services that were removed from spec.services. Delete those that you no longer need", n, serviceLimit))
	}
	if w := i.Workload(i.idleColor(i.active, i.Release.Status.Candidate)); w.Foreign {
		i.wake(i.Now.Add(unwatched))
		i.block(v1alpha1.ReasonWorkloadForeign, fmt.Sprintf(
			"Deployment %s exists and does not belong to this Release. Give the Release another name, or delete the Deployment if nobody uses it: kubectl delete deployment %s -n %s",
			w.Name, w.Name, i.Release.Namespace))
	}
}

// findImageFaults reports images without a digest if a policy requires digests.
//
//guard:i1
func (i *inspection) findImageFaults() {
	policy := approval.RequiresImageDigests(i.Policies)
	if policy == "" {
		return
	}
	for _, problem := range speccheck.UnpinnedImages(*i.spec()) {
		i.block(v1alpha1.ReasonImageNotPinned, fmt.Sprintf("Policy %s requires image digests: %s", policy, problem))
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
	for _, problem := range speccheck.InsecurePods(*i.spec(), level) {
		i.block(v1alpha1.ReasonPodSecurity, fmt.Sprintf("Policy %s does not allow these Pods: %s", policy, problem))
	}
}

// findConfigFaults reports missing originals and foreign objects with the name of a copy.
func (i *inspection) findConfigFaults() {
	for _, problem := range i.Config.Missing {
		i.block(v1alpha1.ReasonConfigMissing, problem)
	}
	for _, c := range i.Config.Wanted {
		if have := i.copyOf(c); have != nil && have.Foreign {
			i.wake(i.Now.Add(unwatched))
			i.block(v1alpha1.ReasonConfigForeign, fmt.Sprintf(
				"%s %s does not belong to this Release, but has the name of the copy of %s. Delete it: kubectl delete %s %s -n %s",
				c.Kind, c.Copy, c.Name, strings.ToLower(string(c.Kind)), c.Copy, i.Release.Namespace))
		}
	}
}

//guard:i1
func (i *inspection) findServiceFaults(svc *Service) {
	name := svc.Name
	switch {
	case i.previewTaken(svc):
		i.block(v1alpha1.ReasonInvalidSpec, fmt.Sprintf(
			"Service %s cannot be the preview of Service %s, because the active revision or another Service uses it. Set services[].previewName to another name", svc.Preview.Name, name))
	case svc.ForeignEndpoints != "":
		i.block(v1alpha1.ReasonForeignEndpoints, i.foreign(name, svc.ForeignEndpoints))
	case svc.Preview.ForeignEndpoints != "":
		i.block(v1alpha1.ReasonForeignEndpoints, i.foreign(svc.Preview.Name, svc.Preview.ForeignEndpoints))
	case !svc.Exists:
		i.findMissing(svc)
	case svc.Owner != "" && svc.Owner != i.Release.Name:
		i.block(v1alpha1.ReasonServiceForeign, fmt.Sprintf(
			"Service %s in spec.services belongs to Release %s. Use another Service, or ask the owner of that Release", name, svc.Owner))
	case !svc.Listed && i.IndexFull:
		i.block(v1alpha1.ReasonNamespaceFull, fmt.Sprintf(
			"Namespace %s has too many Releases, so the operator cannot protect the endpoints of Service %s. Create the Release in another namespace",
			i.Release.Namespace, name))
	case svc.Unsupported != "":
		i.block(v1alpha1.ReasonServiceUnsupported, fmt.Sprintf("Service %s in spec.services %s", name, svc.Unsupported))
	case portsDiffer(i.spec().Services, svc) && len(svc.Ports) > v1alpha1.MaxServicePorts:
		i.block(v1alpha1.ReasonServicePortsDiffer, i.howToAgree(svc))
	case svc.Preview.Foreign:
		i.block(v1alpha1.ReasonServiceForeign, fmt.Sprintf(
			"Service %s exists and is not the preview of Service %s. Set services[].previewName to another name", svc.Preview.Name, name))
	}
}

// previewTaken reports whether a preview Service has another use. The spec alone cannot show this,
// because the active revision can have other Services.
//
//guard:i13
func (i *inspection) previewTaken(svc *Service) bool {
	return slices.ContainsFunc(i.Services, func(other Service) bool {
		return other.Name != svc.Name && (other.Name == svc.Preview.Name || other.Preview.Name == svc.Preview.Name)
	})
}

// findMissing reports a missing Service that people have to create.
func (i *inspection) findMissing(svc *Service) {
	name, namespace, release := svc.Name, i.Release.Namespace, i.Release.Name
	create := fmt.Sprintf("Create it in namespace %s without a selector", namespace)
	switch {
	case len(i.portsToMake(i.active, name)) > 0:
	case i.active.Routes(name):
		i.block(v1alpha1.ReasonServiceMissing, fmt.Sprintf(
			"Service %s in spec.services does not exist, and the active revision has no services[].ports for it. %s", name, create))
	default:
		i.block(v1alpha1.ReasonServiceMissing, fmt.Sprintf(
			"Service %s in spec.services does not exist. %s, or set services[].ports and the operator creates it: kubectl edit release %s -n %s", name, create, release, namespace))
	}
}

// howToAgree says what to do about a Service with more ports than the status can record for a rollback.
func (i *inspection) howToAgree(svc *Service) string {
	at := slices.IndexFunc(i.spec().Services, func(r v1alpha1.ServiceRef) bool { return r.Name == svc.Name })
	return fmt.Sprintf("Service %s has other ports than services[].ports, and too many to restore them at a rollback. Use a new Service, or accept these ports: "+
		`kubectl patch release %s -n %s --type=json -p '[{"op":"remove","path":"/spec/services/%d/ports"}]'`,
		svc.Name, i.Release.Name, i.Release.Namespace, at)
}

// foreign says which object adds endpoints to a Service that its selector does not match.
func (s *World) foreign(service, object string) string {
	return fmt.Sprintf("%s sends traffic of Service %s to addresses that nobody approved. Ask who created it, then delete it and remove any finalizers: kubectl delete %s -n %s",
		object, service, object, s.Release.Namespace)
}

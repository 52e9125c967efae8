// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package inspection

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/servicespec"
	"github.com/countersign/countersign/internal/workload/statefulset"
)

func inspectServices(in *world.World, out *effect.Output) {
	listed := in.SpecServices()
	for _, ref := range listed {
		if svc := in.Service(ref.Name); svc != nil {
			findServiceFaults(in, out, listed, svc)
			findPortFaults(out, ref, svc)
		}
	}
	findServicesThatLeadElsewhere(in, out)
	findRouteFaults(in, out, listed)
	warnOfLostServices(in, out)
	if len(in.OtherServices) > 0 {
		out.WakeBy(in.Now.Add(world.PollInterval)) // no watch reports their changes
	}
	if n := len(in.ServicesWithActive(in.Release.Status.Active, listed)); n > world.ServiceLimit {
		out.Block(v1alpha2.ReasonInvalidSpec, "The Release switches %d Services, but %d are allowed", n, world.ServiceLimit).
			Advise("This includes Services that were removed from spec.services. Delete those that you no longer need")
	}
}

func findServiceFaults(in *world.World, out *effect.Output, listed []v1alpha2.RoutedService, svc *world.Service) {
	const (
		unusablePreview = "Service %s cannot be the preview of Service %s, because %s"
		otherPreview    = "Set services[].previewName to another name"
	)
	name := svc.Name
	preview := svc.Preview.Name
	switch {
	case previewTaken(in.Services, svc):
		out.Block(v1alpha2.ReasonInvalidSpec, unusablePreview, preview, name, "the active revision or another Service uses it").
			Advise(otherPreview)
	case svc.ForeignEndpoints != "":
		out.Report(effect.Blocker, effect.ForeignEndpoints(in.Release.Namespace, name, svc.ForeignEndpoints))
	case svc.Preview.ForeignEndpoints != "":
		out.Report(effect.Blocker, effect.ForeignEndpoints(in.Release.Namespace, preview, svc.Preview.ForeignEndpoints))
	case !svc.Exists:
		missing := out.Block(v1alpha2.ReasonObjectMissing, "Service %s in spec.services does not exist", name).
			Advise("Create it in namespace %s", in.Release.Namespace)
		if in.Release.Status.Active.Routes(name) {
			missing.Advice += " with the ports that it had. With other ports, it gets no traffic until the next promotion"
		}
	case svc.Owner != "" && svc.Owner != in.Release.Name:
		out.Block(v1alpha2.ReasonNameTaken, "Service %s in spec.services belongs to Release %s", name, svc.Owner).
			Advise("Use another Service, or ask the owner of that Release")
	case !svc.InIndex && in.IndexFull:
		out.Block(v1alpha2.ReasonNamespaceNotGoverned,
			"Namespace %s has too many Releases, so the operator cannot protect the endpoints of Service %s", in.Release.Namespace, name).
			Advise("Create the Release in another namespace")
	case svc.Unsupported != "":
		out.Block(v1alpha2.ReasonServiceUnsupported, "Service %s in spec.services %s", name, svc.Unsupported)
	case world.PortsDiffer(listed, svc) && len(svc.Ports) > v1alpha2.MaxServicePorts:
		out.Block(v1alpha2.ReasonServiceUnsupported,
			"Service %s has more than %d ports, so a rollback could not restore them after a change", name, v1alpha2.MaxServicePorts).
			Advise("Apply its earlier manifest again. To change the ports, use a new Service")
	case svc.Preview.Foreign && !svc.Preview.CanBeTakenOver:
		out.Block(v1alpha2.ReasonNameTaken, unusablePreview, preview, name, "it has another owner or cannot select Pods").
			Advise(otherPreview)
	}
}

// previewTaken reports whether a preview Service has another use. The spec alone cannot show this,
// because the active revision can have other Services.
func previewTaken(services []world.Service, svc *world.Service) bool {
	user := world.Find(services, func(other *world.Service) bool {
		return other.Name != svc.Name && (other.Name == svc.Preview.Name || other.Preview.Name == svc.Preview.Name)
	})
	return user != nil
}

// findPortFaults reports a number in services[].ports that the manifest of the Service lacks. Otherwise, a
// mistyped number would turn off the test of the port that people meant.
func findPortFaults(out *effect.Output, ref v1alpha2.RoutedService, svc *world.Service) {
	for _, number := range ref.Ports {
		hasNumber := func(port corev1.ServicePort) bool { return port.Port == number }
		if svc.Exists && !slices.ContainsFunc(ref.ApprovedPorts(svc.Ports), hasNumber) {
			out.Block(v1alpha2.ReasonInvalidSpec,
				"spec.services[].ports lists port %d, but Service %s has no such port", number, svc.Name).
				Advise("List numbers from spec.ports[].port of the Service, or remove the list")
		}
	}
}

// findServicesThatLeadElsewhere keeps people from approving a name that unapproved code already answers. Stage verification reports
// the same for the active revision.
func findServicesThatLeadElsewhere(in *world.World, out *effect.Output) {
	if specIsActive(in) {
		return
	}
	for _, name := range in.ServicesWithoutWorkload() {
		svc := in.Service(name)
		if elsewhere := in.WhereElseLeads(svc); elsewhere != "" {
			out.WakeBy(in.Now.Add(world.PollInterval)) // no watch reports the endpoints of others
			out.Report(effect.Blocker, effect.LeadsElsewhere(in.Release.Namespace, svc, elsewhere))
		}
	}
}

// findRouteFaults reports a listed Service without a workload, and a blue/green workload without a Service.
func findRouteFaults(in *world.World, out *effect.Output, listed []v1alpha2.RoutedService) {
	workloads := in.Spec.Contents()
	for _, ref := range listed {
		if world.DeploymentNamed(ref.Workload, workloads) == nil && in.ServicesExist() {
			out.Block(v1alpha2.ReasonInvalidSpec, "Service %s in spec.services selects no Deployment of the Release", ref.Name).
				Advise("Apply it with a selector for a listed Deployment, list its Deployment, or remove it from spec.services")
		}
	}
	findRuntimeSelectors(in, out)
	if !in.ServicesExist() || in.Spec.HasUnread() {
		return // That fault comes first, and hides which workload a Service selects.
	}
	for _, workload := range in.Spec.BlueGreen() {
		if !v1alpha2.ServesTraffic(listed, workload.Name) {
			out.Block(v1alpha2.ReasonInvalidSpec, "No Service in spec.services selects the blue/green workload %s", workload.Name).
				Advise("Add its Service. If it has none, set strategy: InPlace in %s", workload.Declared.Field)
		}
	}
}

// findRuntimeSelectors reports a Service that chooses among the Pods of a StatefulSet by a label that they give themselves. A switch keeps
// only the labels of the template, so the Service of a leader would reach its followers too.
func findRuntimeSelectors(in *world.World, out *effect.Output) {
	workloads := in.Spec.Contents()
	for _, ref := range in.Spec.Written.Services {
		svc := cmp.Or(in.Service(ref.Name), &world.Service{})
		if len(servicespec.Selected(svc.Manifest.Selector, nil, workloads)) > 0 {
			continue
		}
		for _, workload := range workloads {
			key := statefulset.RuntimeLabelIn(svc.Manifest.Selector, workload.Template.Labels)
			if workload.Kind == v1alpha2.StatefulSetKind && key != "" {
				out.Block(v1alpha2.ReasonServiceUnsupported, "Service %s in spec.services selects the label %s, which the template of "+
					"StatefulSet %s lacks", svc.Name, key, workload.Name).
					Advise("If the Pods set that label themselves, remove the Service from spec.services")
			}
		}
	}
}

// warnOfLostServices is for a late rollback to a revision whose Service the next upgrade has removed.
func warnOfLostServices(in *world.World, out *effect.Output) {
	active := in.Release.Status.Active
	if active == nil {
		return
	}
	for _, ref := range cmp.Or(in.StoredRevision(active.Digest), &revision.Stored{}).Spec.Services {
		if in.Service(ref.Name) == nil {
			out.Warn("The active revision has Service %s, but an upgrade has removed that Service", ref.Name).
				Advise("If its clients still need it, apply the manifests of the active revision again")
		}
	}
}

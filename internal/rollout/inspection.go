// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/revision/imageref"
	"github.com/countersign/countersign/internal/revision/prepromotion"
	"github.com/countersign/countersign/internal/revision/speccheck"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/summary/findings"
	"github.com/countersign/countersign/internal/workload/hook"
)

// sourcePoll is how often the operator looks for a missing object that the template of a source uses.
const sourcePoll = 5 * time.Second

// inspection lists what people have to fix before a candidate can continue.
// These faults never stop the active revision, its repair or a rollback.
type inspection struct {
	// in is the input of the decision, and out collects what this stage decides.
	in  *world.World
	out effect.Output

	active *v1alpha2.ActiveStatus
}

func findFaults(in *world.World) effect.Output {
	i := inspection{in: in, out: effect.NewOutput(in), active: in.Release.Status.Active}
	if !slices.Contains(in.Release.Finalizers, v1alpha2.Finalizer) {
		i.out.Do(effect.AddFinalizer{}) // before anything exists that a deletion has to clean up
	}

	// The status shows the first fault, so the most basic ones come first.
	for _, problem := range in.SpecProblems {
		i.out.Block(v1alpha2.ReasonInvalidSpec, "%s", problem)
	}
	if !i.specIsActive() { // a policy can be newer than the active revision
		i.findImageFaults()
		i.findSecurityFaults()
		i.findRecreateFault()
		i.findMissingTests()
		i.findAmbiguousJobs()
		i.warnOfHookJobs()
		i.warnOfLateAdoption()
	}
	if len(in.Spec.Absent) > 0 {
		i.out.WakeBy(in.Now.Add(world.PollInterval)) // Without the webhook, no watch reports the arrival of a source.
	}
	i.warnOfHooksAhead()
	i.warnOfFindings()
	i.warnOfMesh()
	i.findNamespaceFaults()
	i.findConfigFaults()
	i.inspectServices()
	i.findForeignInstances()
	i.findForeignBackends()
	return i.out
}

func (i *inspection) specIsActive() bool {
	return i.active != nil && i.active.RevisionHash == i.in.RevisionHash
}

func (i *inspection) warnOfFindings() {
	subject := findings.Input{Annotations: i.in.Release.Annotations, Spec: i.in.Spec, Policies: i.in.Policies}
	for _, name := range slices.Sorted(maps.Keys(i.in.OtherServices)) {
		subject.Services = append(subject.Services, findings.Service{Name: name, Selector: i.in.OtherServices[name]})
	}
	for _, svc := range i.in.Services {
		if v1alpha2.HasService(i.in.Spec.Written.Services, svc.Name) {
			manifest := findings.Service{Name: svc.Name, Selector: svc.Manifest.Selector, Ports: svc.ManifestPorts()}
			subject.Services = append(subject.Services, manifest)
		}
		if svc.HasDirectLoadBalancer {
			subject.DirectServices = append(subject.DirectServices, svc.Name)
		}
	}
	for _, finding := range findings.Of(subject) {
		hasEnded := finding.OnlyForCandidate && i.specIsActive()
		if !hasEnded && !finding.OnlyAtWrite {
			i.out.Warn("%s", finding.Problem).Advise("%s", finding.Advice)
		}
	}
}

// warnOfMesh reports Pods that call revision Services through a service mesh, which has its rules only for the usual Services.
func (i *inspection) warnOfMesh() {
	for _, deployment := range i.in.InColors(v1alpha2.Blue, v1alpha2.Green) {
		pod := world.Find(deployment.Pods, func(pod *world.Pod) bool { return pod.Mesh != "" })
		if pod != nil && deployment.Template.Annotations[v1alpha2.HostAliasesAnnotation] != "" {
			i.out.Warn("spec.revisionServices is unsupported with %s: its policies for the usual Services do not apply to these calls",
				pod.Mesh).Advise("Remove that field")
			return
		}
	}
}

func (i *inspection) findAmbiguousJobs() {
	for _, problem := range prepromotion.Ambiguous(i.in.Spec) {
		i.out.Block(v1alpha2.ReasonInvalidSpec, "%s", problem)
	}
}

// warnOfHookJobs names the pre-promotion Jobs that do not run when their authors expect it.
func (i *inspection) warnOfHookJobs() {
	for _, use := range i.in.Spec.Written.HookUses() {
		if _, hasArrived := i.in.Spec.Hooks[use.JobRef.Name]; !hasArrived && use.JobRef.Optional {
			i.out.Warn("The %s does not run for this candidate, because no Job %s was applied", use, use.JobRef.Name).
				Advise("If the chart has such a Job, compare its name, and run the upgrade or the sync again")
		}
	}
	for _, stored := range i.in.Hooks.Referenced {
		if use := i.in.Spec.Written.UseOfHook(stored.Job); stored.IsAfterUpgrade && use != nil && !use.IsCheck {
			i.out.Warn("%s", hook.RunsEarlier(stored.Job))
		}
	}
}

// warnOfHooksAhead reports an apply that has ended after its hooks.
func (i *inspection) warnOfHooksAhead() {
	i.out.WakeBy(i.in.Apply.SettlesAt)
	if i.in.Apply.HooksAreAhead && i.in.Apply.SettlesAt.IsZero() {
		i.out.Warn("A new hook was applied, but the rest of its upgrade was not, so the hook does not run").
			Advise("If that upgrade has failed, run it again")
	}
}

// findRecreateFault finds what the webhook could not deny, because the Release was created before its Deployment.
func (i *inspection) findRecreateFault() {
	for _, source := range i.in.BlueGreenSources() {
		if i.in.RejectsRecreate(source) {
			i.out.WakeBy(i.in.Now.Add(sourcePoll)) // no watch reports a Deployment that the operator has not paused
			i.out.Block(v1alpha2.ReasonInvalidSpec,
				"Deployment %s has the strategy Recreate, but blue/green runs two versions concurrently", source.Name).
				Advise(findings.RecreateAdvice)
		}
	}
}

// warnOfLateAdoption tells approvers why the promotion will be irreversible.
func (i *inspection) warnOfLateAdoption() {
	if service := i.in.ServiceThatRollbackEmpties(i.active); service != "" {
		i.out.Warn("The active revision has no workload for Service %s, so a rollback would leave it without Pods. "+
			"The operator therefore treats the candidate as irreversible", service).
			Advise("Add the workload in a revision without other changes")
	}
}

// findMissingTests reports a spec that has a shorter observation or fewer checks than a policy requires.
func (i *inspection) findMissingTests() {
	policy, problems := approval.LacksObservation(i.in.Policies, i.in.Spec.Written)
	if policy == "" {
		policy, problems = approval.LacksTemplates(i.in.Policies, i.in.Spec, i.in.SpecServices(), i.in.CheckTemplates)
	}
	for _, problem := range problems {
		i.out.Block(v1alpha2.ReasonRequirementNotMet, "Policy %s requires more tests: %s", policy, problem)
	}
}

func (i *inspection) inspectServices() {
	for _, ref := range i.in.SpecServices() {
		if svc := i.in.Service(ref.Name); svc != nil {
			i.findServiceFaults(svc)
			i.findPortFaults(ref, svc)
		}
	}
	i.findServicesThatLeadElsewhere()
	i.findRouteFaults()
	i.warnOfLostServices()
	if len(i.in.OtherServices) > 0 {
		i.out.WakeBy(i.in.Now.Add(world.PollInterval)) // no watch reports their changes
	}
	if n := len(i.in.ServicesWithActive(i.active, i.in.SpecServices())); n > world.ServiceLimit {
		i.out.Block(v1alpha2.ReasonInvalidSpec, "The Release switches %d Services, but %d are allowed", n, world.ServiceLimit).
			Advise("This includes Services that were removed from spec.services. Delete those that you no longer need")
	}
}

// findServicesThatLeadElsewhere keeps people from approving a name that unapproved code already answers. Stage verification reports
// the same for the active revision.
func (i *inspection) findServicesThatLeadElsewhere() {
	if i.specIsActive() {
		return
	}
	for _, name := range i.in.ServicesWithoutWorkload() {
		svc := i.in.Service(name)
		if elsewhere := i.in.WhereElseLeads(svc); elsewhere != "" {
			i.out.WakeBy(i.in.Now.Add(world.PollInterval)) // no watch reports the endpoints of others
			i.out.Report(effect.Blocker, effect.LeadsElsewhere(i.in.Release.Namespace, svc, elsewhere))
		}
	}
}

// findRouteFaults reports a listed Service without a workload, and a blue/green workload without a Service.
func (i *inspection) findRouteFaults() {
	for _, ref := range i.in.SpecServices() {
		if i.in.ServicesExist() && world.DeploymentNamed(ref.Workload, i.in.Spec.Contents()) == nil {
			i.out.Block(v1alpha2.ReasonInvalidSpec, "Service %s in spec.services selects no Deployment of the Release", ref.Name).
				Advise("Apply it with a selector for a listed Deployment, list its Deployment, or remove it from spec.services")
		}
	}
	if !i.in.ServicesExist() || i.in.Spec.HasUnread() {
		return // That fault comes first, and hides which workload a Service selects.
	}
	for _, workload := range i.in.Spec.BlueGreen() {
		if !v1alpha2.ServesTraffic(i.in.SpecServices(), workload.Name) {
			i.out.Block(v1alpha2.ReasonInvalidSpec, "No Service in spec.services selects the blue/green workload %s", workload.Name).
				Advise("Add its Service. If it has none, set strategy: InPlace in %s", workload.Declared.Field)
		}
	}
}

// warnOfLostServices is for a late rollback to a revision whose Service the next upgrade has removed.
func (i *inspection) warnOfLostServices() {
	if i.active == nil {
		return
	}
	for _, ref := range cmp.Or(i.in.StoredRevision(i.active.Digest), &revision.Stored{}).Spec.Services {
		if i.in.Service(ref.Name) == nil {
			i.out.Warn("The active revision has Service %s, but an upgrade has removed that Service", ref.Name).
				Advise("If its clients still need it, apply the manifests of the active revision again")
		}
	}
}

// findForeignInstances reports objects of others with a name that the next revision needs.
func (i *inspection) findForeignInstances() {
	idle := i.in.IdleColor(i.active, i.in.Release.Status.Candidate)
	for _, workload := range i.in.Spec.Workloads {
		if instance := i.in.Instance(workload.Slot(idle)); instance.Foreign {
			i.out.WakeBy(i.in.Now.Add(world.PollInterval))
			i.out.Report(effect.Blocker, effect.ForeignInstance(i.in.Release.Namespace, instance))
		}
	}
}

// findForeignBackends reports a Deployment in the idle color, such as one that a deleted Release has left, behind a Service that the
// active revision lacks. Only a promotion would move that Service, but a candidate cannot start in a color that serves traffic.
func (i *inspection) findForeignBackends() {
	if i.active == nil || i.specIsActive() {
		return
	}
	idle := i.active.Color.Other()
	for _, svc := range i.in.Services {
		if i.active.Routes(svc.Name) {
			continue
		}
		backend := i.in.InColors(idle).Find(func(deployment *world.Instance) bool {
			return deployment.Exists && !deployment.IsManaged() && world.SelectorMatches(svc.Selector, deployment.Template.Labels)
		})
		if backend != nil {
			i.out.WakeBy(i.in.Now.Add(world.PollInterval))
			i.out.Block(v1alpha2.ReasonSelectorConflict,
				"Deployment %s serves Service %s from %s, but does not belong to this Release", backend.Name, svc.Name, idle).
				Advise("Delete that Deployment. The Service then has no endpoints until the promotion")
		}
	}
}

// findImageFaults reports images without a digest if a policy requires digests.
func (i *inspection) findImageFaults() {
	policy := approval.RequiresImageDigests(i.in.Policies)
	if policy == "" {
		return
	}
	for _, problem := range imageref.Unpinned(i.in.Spec) {
		i.out.Block(v1alpha2.ReasonRequirementNotMet, "Policy %s requires image digests: %s", policy, problem)
	}
}

// findSecurityFaults keeps Pods from starting that a policy does not allow. Admission
// denies them as well, but a policy may be newer than the spec.
func (i *inspection) findSecurityFaults() {
	level, policy := approval.RequiresPodSecurity(i.in.Policies)
	if level == "" {
		return
	}
	for _, problem := range speccheck.InsecurePods(i.in.Spec, level) {
		i.out.Block(v1alpha2.ReasonRequirementNotMet, "Policy %s does not allow these Pods: %s", policy, problem)
	}
}

// findConfigFaults reports missing originals and foreign objects with the name of a copy.
func (i *inspection) findConfigFaults() {
	for _, problem := range i.in.Config.Missing {
		// If another object has the Pod template, the spec does not name the missing object. So no watch reports its creation.
		if len(i.in.Sources)+len(i.in.CheckTemplates) > 0 {
			i.out.WakeBy(i.in.Now.Add(sourcePoll))
		}
		i.out.Block(v1alpha2.ReasonObjectMissing, "%s", problem)
	}
	for _, c := range i.in.Config.Wanted {
		if have := i.in.CopyOf(c); have != nil && have.Foreign {
			i.out.WakeBy(i.in.Now.Add(world.PollInterval))
			i.out.Block(v1alpha2.ReasonNameTaken, "%s %s does not belong to this Release, but has the name of the snapshot of %s",
				c.Kind, c.Copy, c.Name).
				Advise("Delete it: kubectl delete %s %s -n %s", strings.ToLower(string(c.Kind)), c.Copy, i.in.Release.Namespace)
		}
	}
}

func (i *inspection) findServiceFaults(svc *world.Service) {
	const (
		unusablePreview = "Service %s cannot be the preview of Service %s, because %s"
		otherPreview    = "Set services[].previewName to another name"
	)
	name := svc.Name
	preview := svc.Preview.Name
	switch {
	case i.previewTaken(svc):
		i.out.Block(v1alpha2.ReasonInvalidSpec, unusablePreview, preview, name, "the active revision or another Service uses it").
			Advise(otherPreview)
	case svc.ForeignEndpoints != "":
		i.out.Report(effect.Blocker, effect.ForeignEndpoints(i.in.Release.Namespace, name, svc.ForeignEndpoints))
	case svc.Preview.ForeignEndpoints != "":
		i.out.Report(effect.Blocker, effect.ForeignEndpoints(i.in.Release.Namespace, preview, svc.Preview.ForeignEndpoints))
	case !svc.Exists:
		missing := i.out.Block(v1alpha2.ReasonObjectMissing, "Service %s in spec.services does not exist", name).
			Advise("Create it in namespace %s", i.in.Release.Namespace)
		if i.active.Routes(name) {
			missing.Advice += " with the ports that it had. With other ports, it gets no traffic until the next promotion"
		}
	case svc.Owner != "" && svc.Owner != i.in.Release.Name:
		i.out.Block(v1alpha2.ReasonNameTaken, "Service %s in spec.services belongs to Release %s", name, svc.Owner).
			Advise("Use another Service, or ask the owner of that Release")
	case !svc.InIndex && i.in.IndexFull:
		i.out.Block(v1alpha2.ReasonNamespaceNotGoverned,
			"Namespace %s has too many Releases, so the operator cannot protect the endpoints of Service %s", i.in.Release.Namespace, name).
			Advise("Create the Release in another namespace")
	case svc.Unsupported != "":
		i.out.Block(v1alpha2.ReasonServiceUnsupported, "Service %s in spec.services %s", name, svc.Unsupported)
	case world.PortsDiffer(i.in.SpecServices(), svc) && len(svc.Ports) > v1alpha2.MaxServicePorts:
		i.out.Block(v1alpha2.ReasonServiceUnsupported,
			"Service %s has more than %d ports, so a rollback could not restore them after a change", name, v1alpha2.MaxServicePorts).
			Advise("Apply its earlier manifest again. To change the ports, use a new Service")
	case svc.Preview.Foreign && !svc.Preview.CanBeTakenOver:
		i.out.Block(v1alpha2.ReasonNameTaken, unusablePreview, preview, name, "it has another owner or cannot select Pods").
			Advise(otherPreview)
	}
}

// findPortFaults reports a number in services[].ports that the manifest of the Service lacks. Otherwise, a
// mistyped number would turn off the test of the port that people meant.
func (i *inspection) findPortFaults(ref v1alpha2.RoutedService, svc *world.Service) {
	for _, number := range ref.Ports {
		hasNumber := func(port corev1.ServicePort) bool { return port.Port == number }
		if svc.Exists && !slices.ContainsFunc(ref.ApprovedPorts(svc.Ports), hasNumber) {
			i.out.Block(v1alpha2.ReasonInvalidSpec,
				"spec.services[].ports lists port %d, but Service %s has no such port", number, svc.Name).
				Advise("List numbers from spec.ports[].port of the Service, or remove the list")
		}
	}
}

// previewTaken reports whether a preview Service has another use. The spec alone cannot show this,
// because the active revision can have other Services.
func (i *inspection) previewTaken(svc *world.Service) bool {
	return slices.ContainsFunc(i.in.Services, func(other world.Service) bool {
		return other.Name != svc.Name && (other.Name == svc.Preview.Name || other.Preview.Name == svc.Preview.Name)
	})
}

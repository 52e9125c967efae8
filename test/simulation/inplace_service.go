// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"cmp"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/workload/servicespec"
)

// mailService is the Service of the worker mail. A spec lists it whenever it has that worker.
const mailService = "shop-mail"

// routedServices are all Services that a spec can list.
var routedServices = slices.Concat(activeServices, []string{mailService, databaseName}, serverApps)

// ownSelector returns the selector with which people create the Service of a worker or server.
func ownSelector(service string) map[string]string {
	return map[string]string{"app": strings.TrimPrefix(service, releaseName+"-")}
}

// backendServices returns the Services that the workers and servers of this simulation can have.
func (s *sim) backendServices() (services []string) {
	if s.parts.workerService.on {
		services = append(services, mailService)
	}
	return append(services, s.serverApps()...)
}

// mailSelector is the selector in the manifest of mailService.
type mailSelector struct {
	// app is the label that it selects, which is also the name of the workload.
	app string
	// author is who changed it last, or empty.
	author string
}

// workersRouted counts the switches of that Service. The last line of TestSeeds has its total.
const workersRouted = "Services switched to a worker"

// listBackendServices gives an editable spec exactly the Services of its workers and servers. Like Helm, it creates a Service first.
func (s *sim) listBackendServices(spec *v1alpha2.ReleaseSpec) {
	for _, service := range s.backendServices() {
		spec.Services = slices.DeleteFunc(spec.Services, func(ref v1alpha2.ServiceRef) bool { return ref.Name == service })
		workload := findWorkload(spec, hasApp(ownSelector(service)["app"]))
		if workload == nil {
			continue
		}
		spec.Services = append(spec.Services, v1alpha2.ServiceRef{Name: service})
		if !isAbsent(*workload) {
			s.applyBackendService(service)
		}
	}
}

// applyBackendService applies the manifest of a Service. A Release that has left, or the squatter, can have replaced its selector.
func (s *sim) applyBackendService(name string) {
	if have, exists := s.server.get(serviceKey(name)).(*corev1.Service); exists {
		app := servicespec.Selector(have)["app"]
		isLeftToOperator := labelled(have) && !s.parts.optional.on && !s.parts.squatter.on
		if (app == "" || app == squatterApp) && !isLeftToOperator {
			next := have.DeepCopy()
			next.Spec.Selector = labels.Merge(have.Spec.Selector, ownSelector(name))
			s.writeService(platform, next)
		}
		return
	}
	svc := s.plainService(name)
	svc.Spec.Selector = ownSelector(name)
	s.writeService(platform, svc)
}

// isInChart reports whether people may apply the manifest of a Service. For the squatter, they leave an unlisted name free.
func (s *sim) isInChart(service string) bool {
	rel := s.release()
	isLeftFree := s.parts.squatter.on && rel != nil && !names(rel, service)
	return !isLeftFree && !s.hasAbsentWorkload(service)
}

// changeBackendService changes the port of a worker's or server's Service. It also deletes that Service, or changes its selector
// without admission.
func (s *sim) changeBackendService() {
	services := s.backendServices()
	if len(services) == 0 {
		return
	}
	p := part{on: true, rng: s.parts.workerService.rng}
	name := services[p.rng.IntN(len(services))]
	switch svc := s.server.get(serviceKey(name)); {
	case svc == nil && s.isInChart(name) && p.chance(200*len(services)):
		s.applyBackendService(name)
	case svc == nil:
	case deletable(svc) && p.chance(20):
		s.must(s.server.remove("platform", keyOf(svc), nil))
	case p.chance(5):
		s.editPort(p.writer(), name, togglePort)
	case p.chance(2):
		s.must(s.server.remove(intruder, keyOf(svc), nil))
	case selectorIn(svc)[v1alpha2.InPlaceLabel] != "" && p.chance(2):
		inStorage(s, keyOf(svc), func(svc *corev1.Service) { svc.Spec.Selector[v1alpha2.InPlaceLabel] = "audit" })
	case selectorIn(svc)[v1alpha2.WorkloadLabel] != "" && p.chance(2):
		inStorage(s, keyOf(svc), func(svc *corev1.Service) { svc.Spec.Selector[v1alpha2.WorkloadLabel] = releaseName })
	}
}

// switchedToWorker checks I4: a promotion does not move a Service from its Pods to a worker that does not run, except with Recreate.
func (o *oracle) switchedToWorker(r record, c *commitment) {
	o.sim.seen.add(workersRouted)
	if len(o.offered[c.to.Digest].blueGreen) == 0 {
		o.sim.seen.add("Services switched without colors")
	}
	name := selectorIn(r.after)[v1alpha2.InPlaceLabel]
	hadPods := selectorIn(r.before)[v1alpha2.ColorLabel] != "" && o.served(r.key.Name) > 0
	if o.sim.calm && c.reason.Promotes() && hadPods && o.sim.workerNamed(name) == nil && !o.offered[c.to.Digest].usesRecreate(name) {
		o.sim.violate("I4", "epoch %d switches Service %s from its Pods to a worker that does not run", c.epoch, r.key.Name)
	}
}

// isUnpromotedBackendService reports whether an operator writes the Service of a worker or server, and its active revision does not
// route that Service. The Service can then keep the selector of its manifest, and people may delete it.
func (o *oracle) isUnpromotedBackendService(r record) bool {
	run := o.sim.operatorNamed(r.actor).run
	return !isActive(r.key.Name) && !cmp.Or(run.wrote, run.read).Status.Active.Routes(r.key.Name)
}

// startsNewWorker reports whether a write gives a worker that the active revision lacks the content of the candidate. It checks I21 and
// I22 for such a write: the gate is open, and the start has its record.
func (o *oracle) startsNewWorker(r record, content string) bool {
	by := o.sim.operatorNamed(r.actor)
	rel := cmp.Or(by.run.wrote, by.run.read)
	digest := onOffer(rel)
	isNew := o.everOffered[activeIn(rel)].parts[r.key] == "" && o.everOffered[digest].parts[r.key] == content
	isBackend := o.isBackendIn(digest, r.key) || o.sim.isBehindServiceOfTeam(r.after)
	if !isBackend || !isNew || rel.Status.Switch.IsPatchingServices() {
		return false
	}
	if why := o.closedFor(by, digest); why != "" {
		o.sim.violate("I21", "%s starts with %s, but %s", r.key, content, why)
	}
	hasRecord := func(reason v1alpha2.SwitchReason) bool { return o.archive.started[startID{digest, reason}] }
	if !slices.ContainsFunc([]v1alpha2.SwitchReason{v1alpha2.SwitchPromote, v1alpha2.SwitchBreakGlass, v1alpha2.SwitchReinstate}, hasRecord) {
		o.sim.violate("I22", "%s starts before its promotion without a record", r.key)
	}
	o.startedEarly[r.key] = content
	o.startable[digest] = true
	o.sim.seen.add("new workers started before their promotion")
	return true
}

// isBehindServiceOfTeam reports whether a Service that belongs to no Release selects the Pods of a Deployment.
func (s *sim) isBehindServiceOfTeam(object client.Object) bool {
	d, isDeployment := object.(*appsv1.Deployment)
	return isDeployment && slices.ContainsFunc(live[*corev1.Service](s, kindService, nil), func(svc *corev1.Service) bool {
		return !isOurs(svc) && len(svc.Spec.Selector) > 0 && matches(svc.Spec.Selector, d.Spec.Template.Labels)
	})
}

// runsForCandidate reports whether a worker has started for the present candidate, which is still approved and has not failed.
// In a cluster at rest, no other worker may differ from the active revision.
func (o *oracle) runsForCandidate(rel *v1alpha2.Release, worker client.Object) bool {
	runs, _ := contentIn(worker)
	digest := onOffer(rel)
	isNew := o.offered[activeIn(rel)].parts[keyOf(worker)] == "" && o.offered[digest].parts[keyOf(worker)] == runs
	return isNew && runs == o.startedEarly[keyOf(worker)] && o.candidateIsApproved(rel)
}

// candidateIsApproved reports whether people currently allow the candidate to run, and it has not failed.
func (o *oracle) candidateIsApproved(rel *v1alpha2.Release) bool {
	digest := onOffer(rel)
	if digest == "" || rel.Status.Candidate.Halted != nil {
		return false
	}
	policies := live[*v1alpha2.ApprovalPolicy](o.sim, kindPolicy, nil)
	q := question{policies: policies, digest: digest, at: o.sim.clock, origin: o.originOf(digest, activeIn(rel))}
	return o.opinion().refuses(rel, q) == ""
}

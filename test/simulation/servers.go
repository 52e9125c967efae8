// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/countersign/countersign/api/v1alpha2"
)

// serverApps are the servers that an application can have beside its web Pods. Each is the value of the label app, and the name of
// the Service that selects it. So the Release has up to three blue/green workloads.
var serverApps = []string{"cart", "search"}

// serverApps returns the servers of this simulation. Beside in-place web Pods, it has only one: if a new server replaced the first
// workload, the operator would take that for a rename.
func (s *sim) serverApps() []string {
	switch {
	case !s.parts.servers.on:
		return nil
	case s.parts.app.colorless:
		return serverApps[:1]
	}
	return serverApps
}

// workloadNamesOf returns the names that the workload with a label app can have.
func workloadNamesOf(app string) []string {
	if slices.Contains(serverApps, app) {
		return []string{app, app + "-api"}
	}
	return []string{app}
}

func hasApp(app string) func(v1alpha2.WorkloadRef) bool {
	return func(ref v1alpha2.WorkloadRef) bool { return slices.Contains(workloadNamesOf(app), nameOf(ref)) }
}

func isServer(ref v1alpha2.WorkloadRef) bool {
	return slices.ContainsFunc(serverApps, func(app string) bool { return hasApp(app)(ref) })
}

// newServer returns a new version of a server. Without faults, it is healthy, and does not use Recreate.
func (s *sim) newServer(app, name string, strategy v1alpha2.Strategy) v1alpha2.WorkloadRef {
	p := s.parts.servers
	behaviour := good
	if !s.calm && p.chance(150) {
		behaviour = []string{badStart, failsTest, unreadyLater}[p.rng.IntN(3)]
	}
	d := deploymentFor(s.partTemplate(app, behaviour))
	d.Spec.Replicas = ptr(int32(1 + p.rng.IntN(2)))
	if !s.calm && strategy == v1alpha2.InPlace && p.chance(200) {
		d.Spec.Strategy.Type = appsv1.RecreateDeploymentStrategyType
	}
	return v1alpha2.WorkloadRef{Name: s.addManifest(name, d), Strategy: strategy}
}

// newServers gives an editable spec a new version of its servers. During faults, a server can also stay as it is.
func (s *sim) newServers(spec *v1alpha2.ReleaseSpec) {
	p := s.parts.servers
	for _, app := range s.serverApps() {
		ref := findWorkload(spec, hasApp(app))
		if ref != nil && !isAbsent(*ref) && (s.calm || p.chance(600)) {
			ref.Name = s.newServer(app, nameOf(*ref), ref.Strategy).Name
		}
		if p.chance(300) || (ref == nil && p.chance(500)) {
			s.restructure(spec, app)
		}
	}
}

// listServerChecks gives the server cart a check while it is blue/green, in an editable spec that has other checks.
func listServerChecks(spec *v1alpha2.ReleaseSpec) {
	checks := spec.Checks
	if checks == nil {
		return
	}
	checks.PrePromotion = slices.DeleteFunc(checks.PrePromotion, func(c v1alpha2.Check) bool { return c.Workload != "" })
	if cart := findWorkload(spec, hasApp("cart")); cart != nil && cart.Strategy != v1alpha2.InPlace {
		checks.PrePromotion = append(checks.PrePromotion, v1alpha2.Check{
			Name: "cart", Workload: nameOf(*cart), HTTP: &v1alpha2.HTTPCheck{Path: "/", Port: intstr.FromString("http")},
			PeriodSeconds: 2, TimeoutSeconds: 1, SuccessThreshold: 2, FailureThreshold: 3,
		})
	}
}

// restructure adds, removes or renames a server, or changes its strategy. It also enables or disables an optional one.
func (s *sim) restructure(spec *v1alpha2.ReleaseSpec, app string) {
	p := s.parts.servers
	ref := findWorkload(spec, hasApp(app))
	if ref == nil {
		strategy := []v1alpha2.Strategy{"", v1alpha2.BlueGreen, v1alpha2.InPlace}[p.rng.IntN(3)]
		added := s.newServer(app, app, strategy)
		added.Optional = s.parts.optional.chance(700)
		if added.Optional && s.parts.optional.chance(700) {
			s.toggle(&added, app)
		}
		spec.Workloads = append(spec.Workloads, added)
		return
	}
	if isAbsent(*ref) || (ref.Optional && s.parts.optional.chance(600)) {
		s.toggle(ref, app)
		return
	}
	manifest := s.parts.app.manifests[ref.Name].(*appsv1.Deployment)
	switch n := p.rng.IntN(4); {
	case n == 0:
		replaceWorkloads(spec, hasApp(app))
	case n == 1:
		names := workloadNamesOf(app)
		ref.Name = s.newServer(app, names[1-slices.Index(names, manifest.Name)], ref.Strategy).Name
	case ref.Strategy != v1alpha2.InPlace:
		ref.Strategy = v1alpha2.InPlace
	case manifest.Spec.Strategy.Type == appsv1.RecreateDeploymentStrategyType: // It cannot become blue/green.
		ref.Strategy = v1alpha2.BlueGreen
		ref.Name = s.newServer(app, manifest.Name, ref.Strategy).Name
	default:
		ref.Strategy = v1alpha2.BlueGreen
	}
}

func (s *sim) restructureOneServer(rel *v1alpha2.Release) {
	apps := s.serverApps()
	s.restructure(&rel.Spec, apps[s.parts.servers.rng.IntN(len(apps))])
}

// changeServers sometimes restructures a server, and changes nothing else.
func (s *sim) changeServers() {
	if s.parts.servers.chance(s.weather.edit / 2) {
		_ = s.edit(dave, s.restructureOneServer)
	}
}

// changeServerAtEnd restructures a server. People veto that, or promote it and perhaps roll it back.
func (s *sim) changeServerAtEnd() {
	p := s.parts.servers
	s.mustEdit(s.restructureOneServer)
	if p.chance(200) {
		s.awaitCandidate("the candidate of a server")
		suffix, _ := s.suffixOf(s.release(), dave) // An author always has a veto.
		s.cast(dave, suffix, v1alpha2.RejectPrefix+onOffer(s.release()))
		s.rest("after the veto of a server")
		s.seen.add("changes of a server vetoed")
		s.promoteHealthy()
		return
	}

	if p.chance(500) {
		s.crashBetweenServices()
	}
	rollsBack := p.chance(700)
	s.promoteWithoutLoss(rollsBack)
	s.crashesAfter = nil
	if rollsBack {
		s.promoteHealthy()
	}
}

// promoteWithoutLoss promotes the spec, and can roll it back. Each Service with a workload in both revisions must keep serving.
func (s *sim) promoteWithoutLoss(rollsBack bool) {
	o := s.oracle
	for _, ref := range s.release().Spec.Services {
		if o.offered[activeIn(s.release())].backendOf(ref.Name) != "" && !s.hasAbsentWorkload(ref.Name) {
			o.mustServe = append(o.mustServe, ref.Name)
		}
	}
	s.promoteSpec("a change of a server")
	s.expectServers()
	if rollsBack {
		s.rollBack()
		s.rest("after the rollback of a server")
	}
	o.mustServe = nil
}

const crashesBetweenServices = "crashes between two Services"

// crashBetweenServices lets the operator crash once for each target of a switch, when only some Services have switched.
func (s *sim) crashBetweenServices() {
	hasCrashed := map[string]bool{}
	s.crashesAfter = func(string) bool {
		if !s.isBetweenServices() || hasCrashed[s.release().Status.Switch.To.Digest] {
			return false
		}
		hasCrashed[s.release().Status.Switch.To.Digest] = true
		return true
	}
}

// isBetweenServices reports whether only some Services have the epoch of the present switch.
func (s *sim) isBetweenServices() bool {
	rel := s.release()
	if rel == nil || !rel.Status.Switch.IsPatchingServices() {
		return false
	}
	sw := rel.Status.Switch
	switched := 0
	for _, ref := range sw.To.Services {
		if svc, exists := s.server.get(serviceKey(ref.Name)).(*corev1.Service); exists && epochText(svc) == fmt.Sprint(sw.Epoch) {
			switched++
		}
	}
	return switched > 0 && switched < len(sw.To.Services)
}

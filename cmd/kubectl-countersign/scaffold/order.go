// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"cmp"
	"regexp"
	"slices"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/countersign/countersign/internal/workload/hazard"
	corev1 "k8s.io/api/core/v1"
)

// rankDeployments sorts the Deployments by how much each looks like the entry point.
func (a *application) rankDeployments() []*appsv1.Deployment {
	servers := slices.DeleteFunc(slices.Clone(a.deployments), func(deployment *appsv1.Deployment) bool { return !a.isServer(deployment) })
	return slices.SortedStableFunc(slices.Values(a.deployments), func(x, y *appsv1.Deployment) int {
		return -cmp.Or(
			cmp.Compare(a.exposureOf(x), a.exposureOf(y)),
			compareBools(slices.Contains(servers, x), slices.Contains(servers, y)),
			compareBools(!hasNoService(a.profileOf(x)), !hasNoService(a.profileOf(y))),
			compareBools(!a.isBackend(x, servers), !a.isBackend(y, servers)),
			compareBools(!adminName.MatchString(x.Name), !adminName.MatchString(y.Name)),
			compareBools(frontendName.MatchString(x.Name), frontendName.MatchString(y.Name)),
			compareBools(a.isBlueGreen(x), a.isBlueGreen(y)),
			cmp.Compare(len(a.listReachable(x, servers)), len(a.listReachable(y, servers))),
		)
	})
}

// Names matter because most charts have no Ingress by default, and an image can contain its backends' names.
var (
	frontendName = regexp.MustCompile(`(^|-)(front|front-?end|web|webapp|ui|gateway)$`)
	adminName    = regexp.MustCompile(`(^|-)admin(-|$)`)
)

// putCallersFirst keeps the ranking, except that a backend waits for its blue/green callers. With spec.revisionServices, the operator
// terminates the blue/green workloads in this order.
func (a *application) putCallersFirst() (sorted []*appsv1.Deployment) {
	remaining := slices.Clone(a.ranking)
	for len(remaining) > 0 {
		callers := a.onlyBlueGreen(remaining)
		next := slices.IndexFunc(remaining, func(deployment *appsv1.Deployment) bool { return !a.isBackend(deployment, callers) })
		sorted = append(sorted, remaining[next])
		remaining = slices.Delete(remaining, next, next+1)
	}
	return sorted
}

// isServer reports whether users could send requests to a Deployment, whatever its strategy.
func (a *application) isServer(deployment *appsv1.Deployment) bool {
	p := a.profileOf(deployment)
	return a.isBlueGreen(deployment) || (servesHTTP(p) && !hazard.IsDataStore(p.surroundings) && !isBackgroundProcess(p))
}

// isBackend reports whether a member of a group calls a Deployment. A call within a cycle does not count, so every group has a
// member that is no backend.
func (a *application) isBackend(deployment *appsv1.Deployment, group []*appsv1.Deployment) bool {
	reachable := a.listReachable(deployment, group)
	return slices.ContainsFunc(group, func(caller *appsv1.Deployment) bool {
		callsIt := slices.ContainsFunc(a.calls[caller], func(c call) bool { return c.backend == deployment })
		return callsIt && !slices.Contains(reachable, caller)
	})
}

// compareBools sorts false before true.
func compareBools(x, y bool) int {
	switch {
	case x == y:
		return 0
	case x:
		return 1
	}
	return -1
}

// listReachable returns a Deployment, and its direct and indirect backends within a group.
func (a *application) listReachable(start *appsv1.Deployment, group []*appsv1.Deployment) []*appsv1.Deployment {
	reached := []*appsv1.Deployment{start}
	for i := 0; i < len(reached); i++ {
		for _, c := range a.calls[reached[i]] {
			if !slices.Contains(reached, c.backend) && slices.Contains(group, c.backend) {
				reached = append(reached, c.backend)
			}
		}
	}
	return reached
}

// exposure says how users reach a Deployment from outside the cluster. A higher value suggests an entry point more strongly.
type exposure int

const (
	notExposed exposure = iota
	exposedByService
	exposedAtSubpath
	exposedAtRoot
)

func (a *application) exposureOf(deployment *appsv1.Deployment) exposure {
	p := a.profileOf(deployment)
	if hazard.IsDataStore(p.surroundings) { // It is exposed for its administrators.
		return notExposed
	}
	highest := notExposed
	for _, port := range p.ports {
		if port.service.Spec.Type == corev1.ServiceTypeLoadBalancer || port.service.Spec.Type == corev1.ServiceTypeNodePort {
			highest = max(highest, exposedByService)
		}
		for _, r := range a.ingressRules {
			if !r.leadsTo(port) {
				continue
			}
			if r.path == "/" {
				return exposedAtRoot
			}
			highest = exposedAtSubpath
		}
	}
	return highest
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"regexp"
	"slices"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/countersign/countersign/internal/workload/hazard"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
)

// rankDeployments sorts the Deployments by how much each looks like the entry point.
func (a *application) rankDeployments() []*appsv1.Deployment {
	servers := sets.New[*appsv1.Deployment]()
	for _, deployment := range a.deployments {
		if a.isServer(deployment) {
			servers.Insert(deployment)
		}
	}
	// An earlier criterion decides before a later one, and the higher value wins.
	criteria := map[*appsv1.Deployment][]int{}
	for _, deployment := range a.deployments {
		criteria[deployment] = []int{
			int(a.exposureOf(deployment)),
			oneIf(servers.Has(deployment)),
			oneIf(!hasNoService(a.profileOf(deployment))),
			oneIf(!a.isBackend(deployment, servers)),
			oneIf(!adminName.MatchString(deployment.Name)),
			oneIf(frontendName.MatchString(deployment.Name)),
			oneIf(a.isBlueGreen(deployment)),
			a.findReachable(deployment, servers).Len(),
		}
	}
	return slices.SortedStableFunc(slices.Values(a.deployments), func(x, y *appsv1.Deployment) int {
		return slices.Compare(criteria[y], criteria[x])
	})
}

func oneIf(condition bool) int {
	if condition {
		return 1
	}
	return 0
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
	callers := sets.New(a.listBlueGreen()...)
	for len(remaining) > 0 {
		next := slices.IndexFunc(remaining, func(deployment *appsv1.Deployment) bool { return !a.isBackend(deployment, callers) })
		sorted = append(sorted, remaining[next])
		callers.Delete(remaining[next])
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
func (a *application) isBackend(deployment *appsv1.Deployment, group sets.Set[*appsv1.Deployment]) bool {
	callers := group.Intersection(sets.New(a.callers[deployment]...))
	return callers.Len() > 0 && !a.findReachable(deployment, group).IsSuperset(callers)
}

// findReachable returns a Deployment, and its direct and indirect backends within a group.
func (a *application) findReachable(start *appsv1.Deployment, group sets.Set[*appsv1.Deployment]) sets.Set[*appsv1.Deployment] {
	reached := sets.New(start)
	for queue := []*appsv1.Deployment{start}; len(queue) > 0; queue = queue[1:] {
		for _, c := range a.calls[queue[0]] {
			if !reached.Has(c.backend) && group.Has(c.backend) {
				reached.Insert(c.backend)
				queue = append(queue, c.backend)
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

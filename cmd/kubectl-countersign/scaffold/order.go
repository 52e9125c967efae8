// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"cmp"
	"regexp"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
)

// sortDeployments puts the entry point first, and then callers before their backends. The first workload is the default for checks
// and Jobs. With spec.revisionServices, the operator also terminates the workloads in this order.
//
// A caller reaches more workloads than its backend, unless they form a cycle. If web calls cart and cart calls api, they reach 3, 2
// and 1. So sorting by that number is a topological sort that tolerates cycles.
func (a *application) sortDeployments() {
	if len(a.deployments) == 0 {
		return
	}
	entryPoint := slices.MaxFunc(a.deployments, func(x, y *appsv1.Deployment) int {
		return cmp.Or(
			cmp.Compare(a.exposureOf(x), a.exposureOf(y)),
			compareBools(a.isBlueGreen(x), a.isBlueGreen(y)),
			compareBools(!hasNoService(a.profileOf(x)), !hasNoService(a.profileOf(y))),
			cmp.Compare(a.countReachable(x), a.countReachable(y)),
			compareBools(frontendName.MatchString(x.Name), frontendName.MatchString(y.Name)),
		)
	})
	slices.SortStableFunc(a.deployments, func(x, y *appsv1.Deployment) int {
		return -cmp.Or(
			compareBools(x == entryPoint, y == entryPoint),
			compareBools(a.isBlueGreen(x), a.isBlueGreen(y)),
			// A backend that links to the entry point would otherwise reach everything.
			cmp.Compare(a.countReachable(x, entryPoint), a.countReachable(y, entryPoint)),
		)
	})
}

// frontendName decides if nothing else does. Most charts have no Ingress by default, and an image can contain its backends' names.
var frontendName = regexp.MustCompile(`(^|-)(front-?end|web|webapp|ui|gateway)$`)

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

// countReachable counts a Deployment and its direct and indirect backends. It follows no call to an excluded Deployment.
func (a *application) countReachable(start *appsv1.Deployment, excluded ...*appsv1.Deployment) int {
	reached := []*appsv1.Deployment{start}
	for i := 0; i < len(reached); i++ {
		for _, c := range a.calls[reached[i]] {
			if !slices.Contains(reached, c.backend) && !slices.Contains(excluded, c.backend) {
				reached = append(reached, c.backend)
			}
		}
	}
	return len(reached)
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
	if isDataStore(p) { // It is exposed for its administrators.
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

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/countersign/countersign/api/v1alpha2"
)

func nameInColor(workload string, c v1alpha2.Color) string { return workload + "-" + string(c) }

// colorOf returns the color in the name of a Deployment, or an empty string.
func colorOf(deployment string) v1alpha2.Color {
	for _, c := range []v1alpha2.Color{v1alpha2.Blue, v1alpha2.Green} {
		if strings.HasSuffix(deployment, "-"+string(c)) {
			return c
		}
	}
	return ""
}

// workloadOf returns the workload in the name of a blue/green Deployment.
func workloadOf(deployment string) string {
	return strings.TrimSuffix(deployment, "-"+string(colorOf(deployment)))
}

// deployment returns the web Deployment in a color, or nil.
func (s *sim) deployment(c v1alpha2.Color) *appsv1.Deployment { return s.deploymentOf(releaseName, c) }

func (s *sim) deploymentOf(workload string, c v1alpha2.Color) *appsv1.Deployment {
	d, _ := s.server.get(sourceKey(kindDeployment, nameInColor(workload, c))).(*appsv1.Deployment)
	return d
}

// deploymentsIn returns the operator's Deployments in a color, of any revision.
func (s *sim) deploymentsIn(c v1alpha2.Color) []*appsv1.Deployment {
	return live(s, kindDeployment, func(d *appsv1.Deployment) bool { return labelled(d) && colorOf(d.Name) == c })
}

func (s *sim) deploymentsOfCandidate(c *v1alpha2.CandidateStatus) []*appsv1.Deployment {
	return slices.DeleteFunc(s.deploymentsIn(c.Color), func(d *appsv1.Deployment) bool {
		return d.Spec.Template.Labels[v1alpha2.RevisionLabel] != c.RevisionHash
	})
}

// tamperedIn returns the version at which another writer last changed a Deployment of a color, or 0.
func (o *oracle) tamperedIn(c v1alpha2.Color) (last int64) {
	for name, version := range o.tampered {
		if colorOf(name) == c {
			last = max(last, version)
		}
	}
	return last
}

func (o *oracle) anyIsUsed(deployments []*appsv1.Deployment) bool {
	return slices.ContainsFunc(deployments, func(d *appsv1.Deployment) bool {
		by, _ := o.use(d, record{})
		return by != ""
	})
}

func imagesOf(workloads []fullDeployment) map[string]string {
	images := map[string]string{}
	for _, workload := range workloads {
		images[workload.Name] = workload.image()
	}
	return images
}

// inOrder iterates over a map by its sorted keys, so that a seed always reports the same violation.
func inOrder[K cmp.Ordered, V any](m map[K]V) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		for _, k := range slices.Sorted(maps.Keys(m)) {
			if !yield(k, m[k]) {
				return
			}
		}
	}
}

// requestsChange checks that each color has one owner: a reconciliation scales, deletes or rewrites a blue/green Deployment at most once.
// It judges requests, because the preconditions of a second write would fail.
func (o *operator) requestsChange(k key) {
	if k.kind != kindDeployment || colorOf(k.Name) == "" {
		return
	}
	if slices.Contains(o.run.wroteDeployments, k.Name) {
		o.sim.violate("I2", "%s writes Deployment %s twice in one decision", o.name, k.Name)
	}
	o.run.wroteDeployments = append(o.run.wroteDeployments, k.Name)
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"context"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/release/caches"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// foreignSlices reads the metadata of EndpointSlices as caches.NewForeignSliceCache does.
type foreignSlices struct{ *modelClient }

// List implements client.Reader.
func (c foreignSlices) List(_ context.Context, into client.ObjectList, opts ...client.ListOption) error {
	var o client.ListOptions
	o.ApplyOptions(opts)
	fill(into, c.cache.shelves[kindSlice].sorted(func(obj client.Object) bool {
		return isForeign(obj) && obj.GetNamespace() == o.Namespace && o.LabelSelector.Matches(labels.Set(obj.GetLabels()))
	}))
	return nil
}

func isForeign(slice client.Object) bool {
	return slice != nil && slice.GetLabels()[discoveryv1.LabelManagedBy] != caches.SliceManager
}

// addEndpoints adds endpoints for a Service in some simulations, usually before the Release names
// the Service. People delete them again when the operator asks for it.
func (s *sim) addEndpoints() {
	if s.parts.endpoints.chance(20) {
		s.addForeignSlice(activeServices[s.parts.endpoints.rng.IntN(2)])
	}
	if s.parts.endpoints.chance(50) {
		s.deleteForeign()
	}
}

func (s *sim) deleteForeign() {
	for _, slice := range live(s, kindSlice, func(o *discoveryv1.EndpointSlice) bool { return isForeign(o) }) {
		s.must(s.server.remove("platform", keyOf(slice), nil))
	}
}

// foreignKnown returns the name of an EndpointSlice that another writer added to a Service. It is
// empty if the operator could not know of any when its current reconciliation began.
func (o *oracle) foreignKnown(actor, service string) string {
	for _, slice := range live(o.sim, kindSlice, func(s *discoveryv1.EndpointSlice) bool { return isForeign(s) }) {
		version, _ := number(slice.ResourceVersion)
		if slice.Labels[discoveryv1.LabelServiceName] == service && !o.excused(actor, version, kindSlice) {
			return slice.Name
		}
	}
	return ""
}

// settledBeside checks that condition Available is not True while a Service has endpoints of
// another writer.
func (o *oracle) settledBeside(actor string, now *v1alpha2.ReleaseStatus) {
	c := conditionOf(now, v1alpha2.ConditionAvailable)
	if c == nil || c.Status != metav1.ConditionTrue || now.Active == nil {
		return
	}
	for _, ref := range now.Active.Services {
		if name := o.foreignKnown(actor, ref.Name); name != "" {
			o.sim.violate("I16", "Available is True, but Service %s has endpoints of EndpointSlice %s", ref.Name, name)
		}
	}
}

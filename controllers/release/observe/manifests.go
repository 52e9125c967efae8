// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/release/caches"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	"github.com/countersign/countersign/controllers/rules/servicespec"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// manifest reads what people wrote for a Service, and who changed its ports.
func (o *Observer) manifest(w *world.World, svc *corev1.Service) world.Manifest {
	m := world.Manifest{Selector: servicespec.Selector(svc), Ports: servicespec.WaitingPorts(svc), OperatorEntry: servicespec.OperatorEntry(svc)}
	if m.WantedPortsHash, m.ServedPortsHash = servicespec.RevisionHashes(svc); m.Ports != nil {
		hash := servicespec.Hash(m.Ports.WithDefaults())
		w.Config.Changes[v1alpha1.ConfigRef{Kind: servicespec.Kind, Name: svc.Name}] = o.Verifier.ConfigChanges(o.scope, servicespec.Kind, svc, hash)
	}
	return m
}

// otherServices finds the Services that select the Pods of the template, although the Release does not switch them.
func (o *Observer) otherServices(ctx context.Context, w *world.World) error {
	labels := w.Spec.BlueGreenTemplate().Labels
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		var list corev1.ServiceList
		if err := o.Client.List(ctx, &list, client.InNamespace(w.Release.Namespace), caches.Selecting(key, labels[key]), client.UnsafeDisableDeepCopy); err != nil {
			return fmt.Errorf("list the Services of namespace %s: %w", w.Release.Namespace, err)
		}
		for i := range list.Items {
			svc := &list.Items[i]
			known := func(s world.Service) bool { return s.Name == svc.Name || s.Preview.Name == svc.Name }
			if world.SelectorMatches(svc.Spec.Selector, labels) && !slices.ContainsFunc(w.Services, known) {
				w.OtherServices = append(w.OtherServices, svc.Name)
			}
		}
	}
	slices.Sort(w.OtherServices)
	w.OtherServices = slices.Compact(w.OtherServices)
	return nil
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/release/caches"
	"github.com/countersign/countersign/controllers/rules/chart/servicespec"
	"github.com/countersign/countersign/controllers/rules/revision/configcopy"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// readManifest returns what people wrote for a Service. It adds to the World who changed its ports.
func (o *Observer) readManifest(w *world.World, svc *corev1.Service) world.Manifest {
	manifest := world.Manifest{
		Selector:      servicespec.Selector(svc),
		Ports:         servicespec.WaitingPorts(svc),
		OperatorEntry: servicespec.OperatorEntry(svc),
	}
	manifest.WantedPortsHash, manifest.ServedPortsHash = servicespec.RevisionHashes(svc)
	ref := v1alpha1.ConfigRef{Kind: servicespec.Kind, Name: svc.Name}
	changes := o.Verifier.ConfigChanges(o.scope, servicespec.Kind, svc, servicespec.ManifestHash(svc))
	w.Changes[ref] = configcopy.WithBackup(changes, restorersOf(w))
	w.UIDs[ref] = string(svc.UID)
	return manifest
}

// findOtherServices finds the Services that select the Pods of the template, although the Release does not switch them.
func (o *Observer) findOtherServices(ctx context.Context, w *world.World) error {
	namespace := w.Release.Namespace
	podLabels := w.Spec.BlueGreenTemplate().Labels
	for _, key := range slices.Sorted(maps.Keys(podLabels)) {
		var list corev1.ServiceList
		err := o.Client.List(ctx, &list, client.InNamespace(namespace), caches.Selecting(key, podLabels[key]), client.UnsafeDisableDeepCopy)
		if err != nil {
			return fmt.Errorf("list the Services of namespace %s: %w", namespace, err)
		}
		for i := range list.Items {
			svc := &list.Items[i]
			hasName := func(known world.Service) bool { return known.Name == svc.Name || known.Preview.Name == svc.Name }
			if world.SelectorMatches(svc.Spec.Selector, podLabels) && !slices.ContainsFunc(w.Services, hasName) {
				w.OtherServices = append(w.OtherServices, svc.Name)
			}
		}
	}
	slices.Sort(w.OtherServices)
	w.OtherServices = slices.Compact(w.OtherServices)
	return nil
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/release/caches"
	"github.com/countersign/countersign/internal/approval/authors"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/servicespec"
)

// readManifest returns what people wrote for a Service. It adds to the World who changed its ports.
func (o *Observer) readManifest(w *world.World, svc *corev1.Service) world.Manifest {
	manifest := world.Manifest{
		Selector:      servicespec.Selector(svc),
		SelectorHash:  servicespec.SelectorHash(svc),
		Ports:         servicespec.WaitingPorts(svc),
		NodePorts:     servicespec.WaitingNodePorts(svc),
		OperatorEntry: servicespec.OperatorEntry(svc),
	}
	manifest.WantedPortsHash, manifest.ServedPortsHash = servicespec.RevisionHashes(svc)
	ref := v1alpha2.ConfigRef{Kind: servicespec.Kind, Name: svc.Name}
	changes := o.Verifier.ConfigChanges(o.audience, servicespec.Kind, svc, servicespec.ManifestHash(svc))
	changes = configcopy.WithBackup(changes, restorersOf(w))
	manifest.SelectorHistory = authors.SelectorHistory(changes, servicespec.SelectorHash(&corev1.Service{}), manifest.SelectorHash)
	hasSamePorts := func(a, b configcopy.Change) bool { return a.Hash == b.Hash }
	w.Changes[ref] = slices.CompactFunc(changes, hasSamePorts)
	w.UIDs[ref] = string(svc.UID)
	return manifest
}

// findOtherServices finds the Services that select the Pods of a Deployment of the spec, although the Release does not switch them.
func (o *Observer) findOtherServices(ctx context.Context, w *world.World) error {
	namespace := w.Release.Namespace
	w.OtherServices = map[string]map[string]string{}
	for _, workload := range w.Spec.Workloads {
		podLabels := workload.Template.Labels
		for _, key := range slices.Sorted(maps.Keys(podLabels)) {
			var list corev1.ServiceList
			selecting := caches.Selecting(key, podLabels[key])
			if err := o.Client.List(ctx, &list, client.InNamespace(namespace), selecting, client.UnsafeDisableDeepCopy); err != nil {
				return fmt.Errorf("list the Services of namespace %s: %w", namespace, err)
			}
			for i := range list.Items {
				svc := &list.Items[i]
				hasName := func(known world.Service) bool { return known.Name == svc.Name || known.Preview.Name == svc.Name }
				if world.SelectorMatches(svc.Spec.Selector, podLabels) && !slices.ContainsFunc(w.Services, hasName) {
					w.OtherServices[svc.Name] = svc.Spec.Selector
					if svc.Spec.PublishNotReadyAddresses {
						w.PeerServices = sets.List(sets.New(w.PeerServices...).Insert(svc.Name))
					}
				}
			}
		}
	}
	return nil
}

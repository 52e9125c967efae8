// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/release/caches"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	"github.com/countersign/countersign/controllers/rules/servicespec"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

func (o *Observer) services(ctx context.Context, w *world.World) error {
	for _, ref := range w.Release.RoutedServices() {
		svc, err := o.service(ctx, w, ref)
		if err != nil {
			return err
		}
		if other := o.index.Promoted[ref.Name]; svc.Exists && other != w.Release.Name { // it may be new, and wait for that Release
			svc.Owner = cmp.Or(svc.Owner, other)
		}
		svc.InIndex = o.index.ProtectsService(w.Release.Name, ref)
		svc.Preview.CanBeTakenOver = svc.Preview.CanBeTakenOver && cmp.Or(o.index.Services[svc.Preview.Name], w.Release.Name) == w.Release.Name
		w.Services = append(w.Services, svc)
	}
	if err := o.otherServices(ctx, w); err != nil {
		return err
	}
	return o.unlistedServices(ctx, w)
}

// unlistedServices reads Services that the spec does not list, but that have the labels of the
// Release or select its colors.
func (o *Observer) unlistedServices(ctx context.Context, w *world.World) error {
	rel := &w.Release
	var all corev1.ServiceList
	if err := o.Client.List(ctx, &all, client.InNamespace(rel.Namespace), caches.Concerning(rel.Name), client.UnsafeDisableDeepCopy); err != nil {
		return fmt.Errorf("list the Services of namespace %s: %w", rel.Namespace, err)
	}
	var previews []string
	for i := range all.Items {
		svc := &all.Items[i]
		owner, role := svc.Labels[v1alpha1.ReleaseLabel], svc.Labels[v1alpha1.RoleLabel]
		color, _ := selectedColor(rel.Name, svc.Spec.Selector)
		switch {
		case owner == rel.Name && role == v1alpha1.RolePreview:
			previews = append(previews, svc.Name)
		case slices.ContainsFunc(w.Services, func(known world.Service) bool { return known.Name == svc.Name }):
		case owner == rel.Name && role == v1alpha1.RoleActive: // removed from the spec, so the operator orphans it
			forgotten, err := o.service(ctx, w, v1alpha1.ServiceRef{Name: svc.Name})
			if err != nil {
				return err
			}
			w.Services = append(w.Services, forgotten)
		case color != "": // orphaned, and maybe taken over by another Release, but it still selects a color
			w.OrphanedServices = append(w.OrphanedServices, world.Service{
				Name: svc.Name, UID: string(svc.UID), Exists: true, Color: color, Selector: svc.Spec.Selector, ResourceVersion: svc.ResourceVersion,
				Owner: owner, Epoch: epochOf(svc, rel.Status.Epoch),
			})
		}
	}
	for _, name := range previews {
		if slices.ContainsFunc(w.Services, func(known world.Service) bool { return known.Preview.Name == name }) {
			continue
		}
		stray := world.Preview{Name: name} // a preview without an active Service
		if err := o.preview(ctx, w, &stray); err != nil {
			return err
		}
		w.UnusedPreviews = append(w.UnusedPreviews, stray)
	}
	return nil
}

func (o *Observer) service(ctx context.Context, w *world.World, ref v1alpha1.ServiceRef) (world.Service, error) {
	rel := &w.Release
	out := world.Service{Name: ref.Name}
	out.Preview.Name = ref.PreviewServiceName()
	active, err := o.activeService(ctx, rel, ref.Name)
	if err != nil {
		return out, err
	}
	if out.ForeignEndpoints, out.HasUnlabeledSlices, err = o.foreignEndpoints(ctx, rel.Namespace, ref.Name, awaitsSelector(rel.Name, active)); err != nil {
		return out, err
	}
	if out.Preview.ForeignEndpoints, _, err = o.foreignEndpoints(ctx, rel.Namespace, out.Preview.Name, false); err != nil {
		return out, err
	}
	if active != nil {
		out.Exists = true
		out.Owner = active.Labels[v1alpha1.ReleaseLabel]
		out.Deletable = active.Labels[v1alpha1.DeletableLabel] != ""
		out.Unsupported = unsupported(active)
		out.UID, out.ResourceVersion = string(active.UID), active.ResourceVersion
		out.Selector = active.Spec.Selector
		out.Color, out.Unrouted = selectedColor(rel.Name, active.Spec.Selector)
		_, ours := servicespec.Split(active.Spec.Selector)
		out.SelectsBothColors = maps.Equal(ours, world.SelectorOfBoth(rel.Name))
		unnarrowed := maps.Clone(active.Spec.Selector)
		delete(unnarrowed, servicespec.HashLabel)
		if original := rel.Status.Adopted.Selector(ref.Name); len(original) > 0 && maps.Equal(original, unnarrowed) {
			out.Color = v1alpha1.Adopted
		}
		out.Headless, out.Manifest = active.Spec.ClusterIP == corev1.ClusterIPNone, o.manifest(w, active)
		out.Epoch = epochOf(active, rel.Status.Epoch)
		out.HasOwnerAndEpoch = out.Owner != "" && active.Annotations[v1alpha1.EpochAnnotation] == strconv.FormatInt(out.Epoch, 10)
		out.Ports = active.Spec.Ports
		if out.Endpoints, err = o.endpoints(ctx, w, &out); err != nil {
			return out, err
		}
	}
	return out, o.preview(ctx, w, &out.Preview)
}

func (o *Observer) preview(ctx context.Context, w *world.World, pv *world.Preview) error {
	if pv.Foreign = o.index.Promoted[pv.Name] != ""; pv.Foreign { // also if somebody has deleted that Service: users would reach the candidate
		return nil
	}
	svc, err := get(ctx, o.Client, w.Release.Namespace, pv.Name)
	if err != nil || svc == nil {
		return err
	}
	pv.Exists = true
	pv.Foreign = svc.Labels[v1alpha1.ReleaseLabel] != w.Release.Name || svc.Labels[v1alpha1.RoleLabel] != v1alpha1.RolePreview
	pv.CanBeTakenOver = svc.Labels[v1alpha1.ReleaseLabel] == "" && unsupported(svc) == ""
	pv.HasManifest = pv.Foreign || svc.Annotations[v1alpha1.SelectorAnnotation] != ""
	pv.Manifest = world.Manifest{Selector: servicespec.Selector(svc), OperatorEntry: servicespec.OperatorEntry(svc)}
	pv.ResourceVersion = svc.ResourceVersion
	pv.Selector = svc.Spec.Selector
	pv.Color, _ = selectedColor(w.Release.Name, svc.Spec.Selector)
	pv.Ports = svc.Spec.Ports
	found, err := slicesOf(ctx, o.Client, w, pv.Name)
	pv.Endpoints = count(w, found.Items, ready)
	return err
}

// activeService reads an active Service. A promotion that seems to have moved nothing is canceled. So during a
// promotion, the operator asks the API server about a Service that has not moved in the cache.
//
//guard:i12
func (o *Observer) activeService(ctx context.Context, rel *v1alpha1.Release, name string) (*corev1.Service, error) {
	svc, err := get(ctx, o.Client, rel.Namespace, name)
	sw := rel.Status.Switch
	if sw.IsPatchingServices() && sw.Reason.Promotes() && (svc == nil || epochOf(svc, sw.Epoch) != sw.Epoch) {
		return get(ctx, o.Live, rel.Namespace, name)
	}
	return svc, err
}

func get(ctx context.Context, reader client.Reader, namespace, name string) (*corev1.Service, error) {
	var svc corev1.Service
	err := reader.Get(ctx, types.NamespacedName{Namespace: namespace, Name: name}, &svc)
	switch {
	case apierrors.IsNotFound(err):
		return nil, nil
	case apierrors.IsRequestEntityTooLargeError(err):
		svc.Spec.Type = tooLarge
	case err != nil:
		return nil, fmt.Errorf("get Service %s/%s: %w", namespace, name, err)
	}
	return &svc, nil
}

// selectedColor returns the color that a selector selects. unrouted is true if the operator made the
// Service select no Pods. For a selector without the keys of the operator, it returns neither.
func selectedColor(release string, selector map[string]string) (color v1alpha1.Color, unrouted bool) {
	if _, ours := servicespec.Split(selector); len(ours) != 2 || selector[v1alpha1.ReleaseLabel] != release {
		return "", false
	}
	switch c := selector[v1alpha1.ColorLabel]; c {
	case string(v1alpha1.Blue), string(v1alpha1.Green):
		return v1alpha1.Color(c), false
	case v1alpha1.ColorNone:
		return "", true
	}
	return "", false
}

// maxAhead is how much larger the epoch of a Service can be than that of the status, for example after
// a restore from a backup.
const maxAhead = 1_000_000_000

// epochOf returns the epoch of a Service, or 0 if the annotation is missing or invalid. It
// ignores the annotation while no Release owns the Service, because then anybody can write it.
// The policy only-releases-route-traffic protects it afterwards. If the policy was missing, somebody may have
// written the largest possible number, after which no switch would be possible. last is the epoch of
// the status.
//
//guard:i5
func epochOf(svc *corev1.Service, last int64) int64 {
	if svc.Labels[v1alpha1.ReleaseLabel] == "" {
		return 0
	}
	n, err := strconv.ParseInt(svc.Annotations[v1alpha1.EpochAnnotation], 10, 64)
	if err != nil || n < 0 || n-last > maxAhead {
		return 0
	}
	return n
}

// maxLabels is the maximum number of labels of a Service that a Release owns, because
// the policy only-releases-route-traffic checks each label.
const maxLabels = 256

// tooLarge is the type of a Service that the operator could not read because of its size.
const tooLarge corev1.ServiceType = "TooLarge"

// maxBytes is the maximum size of a Service that a Release owns. The policy only-releases-route-traffic enforces it.
const maxBytes = 64 << 10

// unsupported says why the operator cannot switch a Service, and how to fix that.
//
//guard:i12
func unsupported(svc *corev1.Service) string {
	const use = ". Use a Service of type ClusterIP, NodePort or LoadBalancer"
	switch {
	case svc.DeletionTimestamp != nil:
		return fmt.Sprintf("is being deleted. To see its finalizers: kubectl get service %s -n %s -o yaml", svc.Name, svc.Namespace)
	case svc.Spec.Type == tooLarge:
		return "is too large. Remove labels and annotations"
	case svc.Spec.Type == corev1.ServiceTypeExternalName:
		return "is of type ExternalName, which has no selector to switch" + use
	case len(svc.Spec.Ports) == 0 && svc.Spec.ClusterIP != corev1.ClusterIPNone:
		return "has no ports" + use
	case svc.Labels[v1alpha1.ReleaseLabel] != "":
		return "" // an admission policy protects its metadata since the Release took ownership
	case hidden(svc) != "":
		return fmt.Sprintf("has the label %s, so kube-proxy can ignore it. Remove the label", hidden(svc))
	case len(svc.Labels) > maxLabels:
		return fmt.Sprintf("has %d labels, but only %d are allowed. Remove some", len(svc.Labels), maxLabels)
	case svc.Size() > maxBytes:
		return fmt.Sprintf("has %d KiB, but only %d KiB are allowed. Remove labels and annotations", svc.Size()>>10, maxBytes>>10)
	case len(svc.OwnerReferences) > 0:
		owner := svc.OwnerReferences[0]
		return fmt.Sprintf("belongs to %s %s, so Kubernetes deletes both together. Remove metadata.ownerReferences from the Service", owner.Kind, owner.Name)
	}
	return ""
}

// hidden returns a label that can change how Kubernetes routes the Service, or an empty string.
func hidden(svc *corev1.Service) string {
	for _, key := range slices.Sorted(maps.Keys(svc.Labels)) {
		if strings.HasPrefix(key, "service.kubernetes.io/") {
			return key
		}
	}
	return ""
}

// maxSlices is how many EndpointSlices of a Service the operator reads from the API server. Each can have a
// megabyte.
const maxSlices = 4

// endpoints counts the endpoints of an active Service. The cache can miss the EndpointSlices of
// a new Service. So if it has none, the operator asks the API server. Endpoints that it does not read count
// as those of others. It does not ask about a new Service without a selector while the Release has no Pods.
//
//guard:i18
func (o *Observer) endpoints(ctx context.Context, w *world.World, svc *world.Service) (world.Endpoints, error) {
	found, err := slicesOf(ctx, o.Client, w, svc.Name)
	unused := (len(svc.Selector) == 0 || svc.Unrouted) && !svc.HasUnlabeledSlices && svc.ForeignEndpoints == ""
	if err != nil || len(found.Items) > 0 || unused && len(w.Blue.Pods)+len(w.Green.Pods) == 0 {
		return count(w, found.Items, getsTraffic), err
	}
	found, err = slicesOf(ctx, o.Live, w, svc.Name, client.Limit(maxSlices))
	endpoints := count(w, found.Items, getsTraffic)
	if found.Continue != "" {
		endpoints.Other++
	}
	return endpoints, err
}

// foreignEndpoints names an object that adds endpoints to a Service without its selector: an
// EndpointSlice, or the Endpoints object that Kubernetes copied to one. It is empty if there is
// none. unguarded is true if a slice lacks the label that keeps people from writing it.
//
// If somebody removes a selector, Kubernetes leaves the Endpoints behind and copies them. It deletes that copy when
// the Service has a selector again. While the Service awaits one, such a copy is only unguarded.
func (o *Observer) foreignEndpoints(ctx context.Context, namespace, service string, awaits bool) (first string, unguarded bool, err error) {
	list := &metav1.PartialObjectMetadataList{}
	list.SetGroupVersionKind(discoveryv1.SchemeGroupVersion.WithKind("EndpointSliceList"))
	if err := o.Slices.List(ctx, list, client.InNamespace(namespace), client.MatchingLabels{discoveryv1.LabelServiceName: service}); err != nil {
		return "", false, fmt.Errorf("list foreign EndpointSlices of Service %s/%s: %w", namespace, service, err)
	}
	leftBehind := awaits && slices.ContainsFunc(list.Items, func(slice metav1.PartialObjectMetadata) bool {
		return !caches.IsForeign(&slice) || slice.Labels[caches.EndpointsManagerLabel] == "endpoint-controller"
	})
	for i := range list.Items {
		name := "endpointslice/" + list.Items[i].Name
		switch slice := &list.Items[i]; {
		case !caches.IsForeign(slice):
			unguarded = unguarded || slice.Labels[v1alpha1.ReleaseLabel] == ""
			continue
		case slice.Labels[discoveryv1.LabelManagedBy] == "endpointslicemirroring-controller.k8s.io" && len(slice.Finalizers) == 0:
			if name = "endpoints/" + service; leftBehind {
				unguarded = true
				continue
			}
		}
		if first == "" || name < first {
			first = name
		}
	}
	return first, unguarded, nil
}

// awaitsSelector reports whether a Service has no selector, or one that selects no Pods yet.
func awaitsSelector(release string, svc *corev1.Service) bool {
	if svc == nil {
		return false
	}
	_, unrouted := selectedColor(release, svc.Spec.Selector)
	return unrouted || len(svc.Spec.Selector) == 0
}

func slicesOf(ctx context.Context, reader client.Reader, w *world.World, service string, options ...client.ListOption) (list discoveryv1.EndpointSliceList, err error) {
	options = append(options, client.InNamespace(w.Release.Namespace), client.MatchingLabels{discoveryv1.LabelServiceName: service})
	if err := reader.List(ctx, &list, options...); err != nil {
		return list, fmt.Errorf("list EndpointSlices of Service %s/%s: %w", w.Release.Namespace, service, err)
	}
	return list, nil
}

// ready reports whether an endpoint is ready. Kubernetes defines a missing condition as true.
func ready(c discoveryv1.EndpointConditions) bool { return c.Ready == nil || *c.Ready }

// getsTraffic reports whether a node can send traffic to an endpoint. That includes a
// terminating endpoint that still serves: nodes use it when no endpoint is ready.
//
//guard:i1
func getsTraffic(c discoveryv1.EndpointConditions) bool {
	return ready(c) || leaves(c) && (c.Serving == nil || *c.Serving)
}

func leaves(c discoveryv1.EndpointConditions) bool { return c.Terminating != nil && *c.Terminating }

// count returns the number of endpoints of each color.
func count(w *world.World, found []discoveryv1.EndpointSlice, counts func(discoveryv1.EndpointConditions) bool) world.Endpoints {
	colors, outdated := map[string]v1alpha1.Color{}, map[string]bool{}
	for _, c := range []v1alpha1.Color{v1alpha1.Blue, v1alpha1.Green} {
		workload := w.Deployment(c)
		for _, pod := range workload.Pods {
			colors[pod.Name], outdated[pod.Name] = c, pod.RevisionHash != workload.RevisionHash
		}
	}
	seen := map[string]bool{}
	var e world.Endpoints
	for i := range found {
		for _, ep := range found[i].Endpoints {
			if !counts(ep.Conditions) {
				continue
			}
			pod := ""
			if ep.TargetRef != nil {
				pod = ep.TargetRef.Name
			}
			if pod != "" && seen[pod] {
				continue // a dual-stack Pod has two addresses
			}
			seen[pod] = true
			if leaves(ep.Conditions) {
				e.Terminating++
			}
			if outdated[pod] {
				e.Outdated++
			}
			switch colors[pod] {
			case v1alpha1.Blue:
				e.Blue++
			case v1alpha1.Green:
				e.Green++
			default:
				e.Other++
			}
		}
	}
	return e
}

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

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/release/caches"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/mirror"
	"github.com/countersign/countersign/internal/workload/pruning"
	"github.com/countersign/countersign/internal/workload/servicespec"
)

// readServices reads the Services that the Release routes, and then the other Services that concern it.
func (o *Observer) readServices(ctx context.Context, w *world.World) error {
	release := w.Release.Name
	for _, ref := range w.Release.RoutedServices() {
		svc, err := o.readService(ctx, w, ref)
		if err != nil {
			return err
		}
		svc.ReservedFor = o.index.Promoted[ref.Name]
		svc.ReturnedBy = o.index.Returned[ref.Name]
		// If a user has created the Service of another Release again, it has no label yet, and waits for that Release.
		if svc.ReservedFor != release {
			svc.Owner = cmp.Or(svc.Owner, svc.ReservedFor)
		}
		svc.InIndex = o.index.ProtectsService(release, ref)
		if previewOwner := o.index.Services[svc.Preview.Name]; previewOwner != "" && previewOwner != release {
			svc.Preview.CanBeTakenOver = false
		}
		w.Services = append(w.Services, svc)
	}
	if err := o.findOtherServices(ctx, w); err != nil {
		return err
	}
	return o.readUnlistedServices(ctx, w)
}

// readUnlistedServices reads Services that the spec does not list, but that have the labels of the
// Release or select its colors.
func (o *Observer) readUnlistedServices(ctx context.Context, w *world.World) error {
	rel := &w.Release
	var list corev1.ServiceList
	err := o.Client.List(ctx, &list, client.InNamespace(rel.Namespace), caches.Concerning(rel.Name), client.UnsafeDisableDeepCopy)
	if err != nil {
		return fmt.Errorf("list the Services of namespace %s: %w", rel.Namespace, err)
	}

	var previews, ofRevisions []string
	for i := range list.Items {
		svc := &list.Items[i]
		owner := svc.Labels[v1alpha2.ReleaseLabel]
		role := svc.Labels[v1alpha2.RoleLabel]
		color, _ := selectedColor(rel.Name, svc.Spec.Selector)
		label := svc.Spec.Selector[v1alpha2.RevisionLabel]
		mayReachActivePods := label == "" || (rel.Status.Active != nil && label == rel.Status.Active.Label())
		switch {
		case owner == rel.Name && role == v1alpha2.RolePreview:
			previews = append(previews, svc.Name)
		case owner == rel.Name && role == v1alpha2.RoleRevision:
			ofRevisions = append(ofRevisions, svc.Name)
		case w.Service(svc.Name) != nil: // already read
		case owner == rel.Name && role == v1alpha2.RoleActive: // removed from the spec, so the operator orphans it
			removed, err := o.readService(ctx, w, v1alpha2.ServiceRef{Name: svc.Name})
			if err != nil {
				return err
			}
			w.Services = append(w.Services, removed)
		case color != "" && mayReachActivePods: // orphaned, and maybe taken over by another Release, but it still selects a color
			w.OrphanedServices = append(w.OrphanedServices, world.Service{
				Name:            svc.Name,
				UID:             string(svc.UID),
				Exists:          true,
				Color:           color,
				Revision:        label,
				Selector:        svc.Spec.Selector,
				ResourceVersion: svc.ResourceVersion,
				Owner:           owner,
				Epoch:           epochOf(svc, rel.Status.Epoch),
			})
		}
	}

	for _, name := range slices.Sorted(slices.Values(ofRevisions)) {
		if err := o.readRevisionService(ctx, w, name); err != nil {
			return err
		}
	}
	for _, name := range previews {
		hasActiveService := slices.ContainsFunc(w.Services, func(svc world.Service) bool { return svc.Preview.Name == name })
		if hasActiveService {
			continue
		}
		unused := world.Preview{Name: name}
		if err := o.readPreview(ctx, w, &unused); err != nil {
			return err
		}
		w.UnusedPreviews = append(w.UnusedPreviews, unused)
	}
	return nil
}

// readService reads an active Service and its preview Service, with their endpoints.
func (o *Observer) readService(ctx context.Context, w *world.World, ref v1alpha2.ServiceRef) (world.Service, error) {
	rel := &w.Release
	svc := world.Service{Name: ref.Name}
	svc.Preview.Name = ref.PreviewServiceName()
	object, err := o.getActiveService(ctx, rel, ref.Name)
	if err != nil {
		return svc, err
	}

	// EndpointSlices can exist before their Service does.
	suspects, err := o.listSuspectSlices(ctx, rel.Namespace, ref.Name)
	if err != nil {
		return svc, err
	}
	svc.ForeignEndpoints, svc.HasUnlabeledSlices = findForeignEndpoints(suspects, ref.Name, awaitsSelector(rel.Name, object))
	svc.StaleSlices = findStaleSlices(suspects)

	suspects, err = o.listSuspectSlices(ctx, rel.Namespace, svc.Preview.Name)
	if err != nil {
		return svc, err
	}
	svc.Preview.ForeignEndpoints, _ = findForeignEndpoints(suspects, svc.Preview.Name, false)

	if object != nil {
		fillService(&svc, object, rel)
		svc.Manifest = o.readManifest(w, object)
		svc.Endpoints, err = o.readEndpoints(ctx, w, &svc)
		if err != nil {
			return svc, err
		}
	}
	err = o.readPreview(ctx, w, &svc.Preview)
	return svc, err
}

// fillService copies the fields of an active Service, and says what its selector selects.
func fillService(svc *world.Service, object *corev1.Service, rel *v1alpha2.Release) {
	svc.Exists = true
	svc.UID = string(object.UID)
	svc.ResourceVersion = object.ResourceVersion
	svc.Owner = object.Labels[v1alpha2.ReleaseLabel]
	svc.Deletable = object.Labels[v1alpha2.DeletableLabel] != ""
	svc.Epoch = epochOf(object, rel.Status.Epoch)
	svc.HasOwnerAndEpoch = svc.Owner != "" && object.Annotations[v1alpha2.EpochAnnotation] == strconv.FormatInt(svc.Epoch, 10)
	svc.Unsupported = whyUnsupported(object)
	if role := object.Labels[v1alpha2.RoleLabel]; svc.Owner == rel.Name && (role == v1alpha2.RolePreview || role == v1alpha2.RoleRevision) {
		svc.Owner = "" // Admission denies every change of the role, so the operator cannot route it.
		svc.Unsupported = cmp.Or(svc.Unsupported, "is a "+role+" Service. List a Service from your own manifests")
	}
	svc.HasDirectLoadBalancer = caches.HasDirectLoadBalancer(object)
	svc.Headless = object.Spec.ClusterIP == corev1.ClusterIPNone
	svc.Ports = object.Spec.Ports
	svc.Settings = servicespec.TrafficSettingsOf(object)
	svc.IPFamilies = object.Spec.IPFamilies
	svc.Marks = pruning.MarksOf(object)
	svc.Signal, svc.SignalTime = mirror.SignalOf(object)

	svc.Selector = object.Spec.Selector
	svc.Color, svc.Unrouted = selectedColor(rel.Name, svc.Selector)
	_, operatorLabels := servicespec.Split(svc.Selector)
	svc.SelectsBothColors = maps.Equal(operatorLabels, world.SelectorOfBoth(rel.Name, operatorLabels[v1alpha2.WorkloadLabel]))
	svc.Revision = svc.Selector[v1alpha2.RevisionLabel]
	if svc.Color != "" {
		svc.Workload = operatorLabels[v1alpha2.WorkloadLabel]
	} else if len(operatorLabels) == 2 && operatorLabels[v1alpha2.ReleaseLabel] == rel.Name {
		slot := v1alpha2.RoutedSlotOf(operatorLabels)
		svc.Workload = slot.Workload
		svc.SelectsStatefulSet = slot.Kind == v1alpha2.StatefulSetKind
	}

	// The Service selects the adopted Pods if it has its original selector, which the operator may have narrowed to their hash.
	withoutHash := maps.Clone(svc.Selector)
	delete(withoutHash, servicespec.HashLabel)
	if original := rel.Status.Adopted.Selector(svc.Name); len(original) > 0 && maps.Equal(original, withoutHash) {
		svc.Color = v1alpha2.Adopted
		svc.Workload = ""
	}
}

// readPreview reads a preview Service into preview, which already has its name.
func (o *Observer) readPreview(ctx context.Context, w *world.World, preview *world.Preview) error {
	// A promoted revision lists this name. Even if that Service does not exist, its users would reach the candidate.
	preview.Foreign = o.index.Promoted[preview.Name] != "" || o.index.Returned[preview.Name] != ""
	if preview.Foreign {
		return nil
	}
	object, err := getService(ctx, o.Client, w.Release.Namespace, preview.Name)
	if err != nil || object == nil {
		return err
	}

	owner := object.Labels[v1alpha2.ReleaseLabel]
	preview.Exists = true
	preview.Foreign = owner != w.Release.Name || object.Labels[v1alpha2.RoleLabel] != v1alpha2.RolePreview
	preview.CanBeTakenOver = owner == "" && whyUnsupported(object) == ""
	wasTakenOver := object.Annotations[v1alpha2.EpochAnnotation] != "" // unlike the other annotation, users cannot remove it
	preview.HasManifest = preview.Foreign || wasTakenOver || object.Annotations[v1alpha2.SelectorAnnotation] != ""
	preview.Manifest = world.Manifest{Selector: servicespec.Selector(object), OperatorEntry: servicespec.OperatorEntry(object)}
	preview.ResourceVersion = object.ResourceVersion
	preview.Selector = object.Spec.Selector
	preview.Color, _ = selectedColor(w.Release.Name, object.Spec.Selector)
	preview.Ports = object.Spec.Ports
	preview.HasInheritedLabels = !preview.HasManifest && caches.HasInheritedLabels(object)

	list, err := listEndpointSlices(ctx, o.Client, w, preview.Name)
	preview.Endpoints = countEndpoints(w, list.Items, isReadyEndpoint)
	return err
}

// getActiveService reads an active Service. The operator cancels a promotion that seems to have moved no Service. So during a
// promotion, it asks the API server about a Service that has not moved in the cache.
func (o *Observer) getActiveService(ctx context.Context, rel *v1alpha2.Release, name string) (*corev1.Service, error) {
	svc, err := getService(ctx, o.Client, rel.Namespace, name)
	current := rel.Status.Switch
	isPromoting := current.IsPatchingServices() && current.Reason.Promotes()
	if isPromoting && (svc == nil || epochOf(svc, current.Epoch) != current.Epoch) {
		return getService(ctx, o.Live, rel.Namespace, name)
	}
	return svc, err
}

// getService returns a Service, or nil if it does not exist.
func getService(ctx context.Context, reader client.Reader, namespace, name string) (*corev1.Service, error) {
	var svc corev1.Service
	err := reader.Get(ctx, types.NamespacedName{Namespace: namespace, Name: name}, &svc)
	switch {
	case apierrors.IsNotFound(err):
		return nil, nil
	case apierrors.IsRequestEntityTooLargeError(err):
		svc.Spec.Type = serviceTypeTooLarge
	case err != nil:
		return nil, fmt.Errorf("get Service %s/%s: %w", namespace, name, err)
	}
	return &svc, nil
}

// selectedColor returns the color that a selector selects. unrouted is true if the operator made the
// Service select no Pods. For a selector without the keys of the operator, it returns neither.
func selectedColor(release string, selector map[string]string) (color v1alpha2.Color, unrouted bool) {
	_, operatorLabels := servicespec.Split(selector)
	delete(operatorLabels, v1alpha2.RevisionLabel)
	delete(operatorLabels, v1alpha2.WorkloadLabel)
	if len(operatorLabels) != 2 || selector[v1alpha2.ReleaseLabel] != release {
		return "", false
	}
	switch c := selector[v1alpha2.ColorLabel]; c {
	case string(v1alpha2.Blue), string(v1alpha2.Green):
		return v1alpha2.Color(c), false
	case v1alpha2.ColorNone:
		return "", true
	}
	return "", false
}

// maxEpochAhead is how much larger the epoch of a Service can be than that of the status, for example after
// a restore from a backup.
const maxEpochAhead = 1_000_000_000

// epochOf returns the epoch of a Service, or 0 if the annotation is missing or invalid. It ignores the
// annotation while no Release owns the Service, because then anyone can write it. The policy
// only-releases-route-traffic protects it afterwards. If the policy was missing, a user may have written the
// largest possible number, after which no switch would be possible. So an epoch far ahead of statusEpoch is
// invalid.
func epochOf(svc *corev1.Service, statusEpoch int64) int64 {
	if svc.Labels[v1alpha2.ReleaseLabel] == "" {
		return 0
	}
	epoch, err := strconv.ParseInt(svc.Annotations[v1alpha2.EpochAnnotation], 10, 64)
	if err != nil || epoch < 0 || epoch-statusEpoch > maxEpochAhead {
		return 0
	}
	return epoch
}

// serviceTypeTooLarge is the type of a Service that the operator could not read because of its size.
const serviceTypeTooLarge corev1.ServiceType = "TooLarge"

// whyUnsupported says why the operator cannot switch a Service, and how to fix that.
func whyUnsupported(svc *corev1.Service) string {
	const use = ". Use a Service of type ClusterIP, NodePort or LoadBalancer"
	switch {
	case svc.DeletionTimestamp != nil:
		return fmt.Sprintf("is being deleted. To see its finalizers: kubectl get service %s -n %s -o yaml", svc.Name, svc.Namespace)
	case svc.Spec.Type == serviceTypeTooLarge:
		return "is too large. Remove labels and annotations"
	case svc.Spec.Type == corev1.ServiceTypeExternalName:
		return "is of type ExternalName, which has no selector to switch" + use
	case len(svc.Spec.Ports) == 0 && svc.Spec.ClusterIP != corev1.ClusterIPNone:
		return "has no ports" + use
	case svc.Labels[v1alpha2.ReleaseLabel] != "":
		return "" // an admission policy protects its metadata since the Release took ownership
	case findRoutingLabel(svc) != "":
		return fmt.Sprintf("has the label %s, so kube-proxy can ignore it. Remove the label", findRoutingLabel(svc))
	case servicespec.ExceededLimit(svc) != "":
		return servicespec.ExceededLimit(svc)
	case len(svc.OwnerReferences) > 0:
		owner := svc.OwnerReferences[0]
		return fmt.Sprintf("belongs to %s %s, so Kubernetes deletes both together. Remove metadata.ownerReferences from the Service",
			owner.Kind, owner.Name)
	}
	return ""
}

// findRoutingLabel returns a label that can change how Kubernetes routes the Service, or an empty string.
func findRoutingLabel(svc *corev1.Service) string {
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

// readEndpoints counts the endpoints of an active Service. The cache can miss the EndpointSlices of
// a new Service. So if the cache has none, the operator asks the API server. It does not ask about a new Service
// without a selector while the Release has no Pods.
func (o *Observer) readEndpoints(ctx context.Context, w *world.World, svc *world.Service) (world.Endpoints, error) {
	cached, err := listEndpointSlices(ctx, o.Client, w, svc.Name)
	selectsNothing := len(svc.Selector) == 0 || svc.Unrouted
	hasNoPods := world.Find(w.Instances, func(instance *world.Instance) bool { return len(instance.Pods) > 0 }) == nil
	isUnused := selectsNothing && !svc.HasUnlabeledSlices && svc.ForeignEndpoints == "" && hasNoPods
	if err != nil || len(cached.Items) > 0 || isUnused {
		return countEndpoints(w, cached.Items, getsTraffic), err
	}

	live, err := listEndpointSlices(ctx, o.Live, w, svc.Name, client.Limit(maxSlices))
	endpoints := countEndpoints(w, live.Items, getsTraffic)
	if live.Continue != "" {
		endpoints.Other++ // the slices that the operator has not read can have any endpoints
	}
	return endpoints, err
}

// listSuspectSlices lists those EndpointSlices of a Service that are foreign, or that lack the label of a Release.
func (o *Observer) listSuspectSlices(ctx context.Context, namespace, service string) ([]metav1.PartialObjectMetadata, error) {
	list := &metav1.PartialObjectMetadataList{}
	list.SetGroupVersionKind(discoveryv1.SchemeGroupVersion.WithKind("EndpointSliceList"))
	err := o.Slices.List(ctx, list, client.InNamespace(namespace), client.MatchingLabels{discoveryv1.LabelServiceName: service})
	if err != nil {
		return nil, fmt.Errorf("list foreign EndpointSlices of Service %s/%s: %w", namespace, service, err)
	}
	return list.Items, nil
}

// findStaleSlices returns the UIDs of the stale slices by their names, or nil.
func findStaleSlices(suspects []metav1.PartialObjectMetadata) (stale map[string]string) {
	for i := range suspects {
		if slice := &suspects[i]; caches.IsStale(slice) {
			stale = labels.Merge(stale, labels.Set{slice.Name: string(slice.UID)})
		}
	}
	return stale
}

// findForeignEndpoints names an object that adds endpoints to a Service without its selector: an
// EndpointSlice, or the Endpoints object that Kubernetes mirrored to one. first is empty if there is
// no such object. hasUnlabeledSlices is true if a slice lacks the label that keeps people from writing it.
//
// If a user removes a selector, Kubernetes leaves the Endpoints behind and mirrors them. It deletes the mirrored slice when
// the Service has a selector again. While the Service awaits a selector, such a slice counts only as unlabeled.
// See https://kubernetes.io/docs/concepts/services-networking/endpoint-slices/#endpointslice-mirroring
func findForeignEndpoints(
	suspects []metav1.PartialObjectMetadata, service string, isAwaitingSelector bool,
) (first string, hasUnlabeledSlices bool) {
	endpointsAreLeftBehind := isAwaitingSelector && slices.ContainsFunc(suspects, func(slice metav1.PartialObjectMetadata) bool {
		return !caches.IsForeign(&slice) || slice.Labels[caches.EndpointsManagerLabel] == "endpoint-controller"
	})
	for i := range suspects {
		slice := &suspects[i]
		if !caches.IsForeign(slice) {
			hasUnlabeledSlices = hasUnlabeledSlices || slice.Labels[v1alpha2.ReleaseLabel] == ""
			continue
		}
		isMirrored := slice.Labels[discoveryv1.LabelManagedBy] == "endpointslicemirroring-controller.k8s.io" && len(slice.Finalizers) == 0
		if isMirrored && endpointsAreLeftBehind {
			hasUnlabeledSlices = true
			continue
		}
		name := "endpointslice/" + slice.Name
		if isMirrored {
			name = "endpoints/" + service
		}
		if first == "" || name < first {
			first = name
		}
	}
	return first, hasUnlabeledSlices
}

// awaitsSelector reports whether a Service has no selector, or one that selects no Pods yet.
func awaitsSelector(release string, svc *corev1.Service) bool {
	if svc == nil {
		return false
	}
	_, unrouted := selectedColor(release, svc.Spec.Selector)
	return unrouted || len(svc.Spec.Selector) == 0
}

func listEndpointSlices(
	ctx context.Context, reader client.Reader, w *world.World, service string, options ...client.ListOption,
) (list discoveryv1.EndpointSliceList, err error) {
	options = append(options, client.InNamespace(w.Release.Namespace), client.MatchingLabels{discoveryv1.LabelServiceName: service})
	if err := reader.List(ctx, &list, options...); err != nil {
		return list, fmt.Errorf("list EndpointSlices of Service %s/%s: %w", w.Release.Namespace, service, err)
	}
	return list, nil
}

// isReadyEndpoint reports whether an endpoint is ready. Kubernetes defines a missing condition as true.
func isReadyEndpoint(c discoveryv1.EndpointConditions) bool { return c.Ready == nil || *c.Ready }

// getsTraffic reports whether a node can send traffic to an endpoint. That includes a
// terminating endpoint that still serves: nodes use it when no endpoint is ready.
func getsTraffic(c discoveryv1.EndpointConditions) bool {
	servesWhileTerminating := isTerminatingEndpoint(c) && (c.Serving == nil || *c.Serving)
	return isReadyEndpoint(c) || servesWhileTerminating
}

func isTerminatingEndpoint(c discoveryv1.EndpointConditions) bool {
	return c.Terminating != nil && *c.Terminating
}

// countEndpoints returns the number of endpoints of each color. It counts only those that shouldCount accepts.
func countEndpoints(
	w *world.World, endpointSlices []discoveryv1.EndpointSlice, shouldCount func(discoveryv1.EndpointConditions) bool,
) world.Endpoints {
	slotOfPod := map[string]v1alpha2.Slot{}
	isOutdated := map[string]bool{}
	for i := range w.Instances {
		instance := &w.Instances[i]
		for _, pod := range instance.Pods {
			slotOfPod[pod.Name] = instance.Slot
			isOutdated[pod.Name] = pod.RevisionHash != instance.RevisionHash
		}
	}

	var counts world.Endpoints
	seen := map[string]bool{}
	for i := range endpointSlices {
		for _, endpoint := range endpointSlices[i].Endpoints {
			if !shouldCount(endpoint.Conditions) {
				continue
			}
			pod := ""
			if endpoint.TargetRef != nil {
				pod = endpoint.TargetRef.Name
			}
			if pod != "" && seen[pod] {
				continue // a dual-stack Pod has two addresses
			}
			seen[pod] = true

			if isTerminatingEndpoint(endpoint.Conditions) {
				counts.Terminating++
				if _, hasSlot := slotOfPod[pod]; !hasSlot {
					counts.Departed++
				}
			}
			if isOutdated[pod] {
				counts.Outdated++
			}
			if slotOfPod[pod].IsInPlace() {
				counts.InPlace++
			}
			switch slotOfPod[pod].Color {
			case v1alpha2.Blue:
				counts.Blue++
			case v1alpha2.Green:
				counts.Green++
			default:
				counts.Other++
			}
		}
	}
	return counts
}

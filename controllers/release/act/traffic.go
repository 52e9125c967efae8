// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package act

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/release/caches"
	"github.com/countersign/countersign/internal/revision/digest"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/server/parallel"
	"github.com/countersign/countersign/internal/workload/servicespec"
)

// serviceChange describes an update of a Service. An empty value removes a label or annotation. A nil
// selector stays the same, and so do nil ports.
type serviceChange struct {
	labels, annotations, selector map[string]string
	ports                         []corev1.ServicePort
	urgent                        bool
}

func selectorOf(release, color string) map[string]string {
	return map[string]string{v1alpha2.ReleaseLabel: release, v1alpha2.ColorLabel: color}
}

func epochAnnotation(n int64) map[string]string {
	return map[string]string{v1alpha2.EpochAnnotation: strconv.FormatInt(n, 10)}
}

// ownershipChange returns the labels and annotations of an active Service. It removes the label that lets people
// delete the Service: a user may have written it while no Release owned the Service. For the same reason, it
// replaces the saved manifest of such a Service.
func ownershipChange(release string, n int64, seen world.Seen) serviceChange {
	c := serviceChange{
		labels: map[string]string{
			v1alpha2.ReleaseLabel:   release,
			v1alpha2.RoleLabel:      v1alpha2.RoleActive,
			v1alpha2.DeletableLabel: "",
		},
		annotations: epochAnnotation(n),
	}
	if seen.ResourceVersion != "" {
		maps.Copy(c.annotations, withoutManifestAnnotations())
		if own, _ := servicespec.Split(seen.Selector); own != nil {
			c.annotations[v1alpha2.SelectorAnnotation] = servicespec.EncodeSelector(own)
		} else if len(seen.Selector) == 0 || servicespec.SelectsNothing(seen.Selector) { // the webhook may have moved it there
			delete(c.annotations, v1alpha2.SelectorAnnotation)
		}
	}
	return c
}

// withoutManifestAnnotations removes the annotations that describe the manifest of a Service.
func withoutManifestAnnotations() map[string]string {
	return map[string]string{v1alpha2.SelectorAnnotation: "", v1alpha2.PortsAnnotation: "", v1alpha2.NodePortsAnnotation: ""}
}

// patchService patches a Service if it is still as the operator last read it.
func (a *Actor) patchService(ctx context.Context, namespace string, seen world.Seen, c serviceChange) error {
	return a.writeService(ctx, blankService(namespace, seen.Service), c.asPatch(seen), c.urgent)
}

func blankService(namespace, name string) *corev1.Service {
	return &corev1.Service{Namespace: namespace, Name: name}
}

// writeService patches a Service. The API server makes the operator the owner of each field that it changes, and a
// server-side apply then has a conflict. The webhook removes that ownership within the same request. If the webhook is
// down, or if the write is urgent and skips it, disownWritten follows.
func (a *Actor) writeService(ctx context.Context, svc *corev1.Service, p client.Patch, urgent bool) error {
	var options []client.PatchOption
	if !urgent { // admission sees few options of a request, so the configuration of the webhook selects by this one
		options = append(options, client.FieldValidation(metav1.FieldValidationStrict))
	}
	err := a.patch(ctx, svc, p, options...)
	if entry := servicespec.OperatorEntry(svc); err == nil && entry > 0 {
		a.owned = append(a.owned, effect.DisownFields{Service: svc.Name, Entry: entry})
	}
	return err
}

// disownWritten ends each action, so all Services of a switch move first. A failure stops nothing: the next decision
// sees the entry, as it does after a crash.
func (a *Actor) disownWritten(ctx context.Context, namespace string) {
	_ = parallel.Each(a.Concurrency, a.owned, func(d effect.DisownFields) error {
		if err := a.disownFields(ctx, namespace, d); err != nil {
			log.FromContext(ctx).V(1).Info("Cannot give up the fields of a Service", "error", err)
		}
		return nil
	})
	a.owned = nil
}

func (c serviceChange) asPatch(seen world.Seen) client.Patch {
	if seen.ResourceVersion != "" {
		return c.asMergePatch(seen)
	}
	return c.asJSONPatch(seen)
}

// asJSONPatch patches a Service that the Release owns. It tests the epoch and the selector, because
// only the operator may change these. It tests the UID, because a new Service begins with epoch 0 again.
func (c serviceChange) asJSONPatch(seen world.Seen) Patch {
	p := Patch{}.Test(seen.UID, "metadata", "uid")
	p = p.Test(epochAnnotation(seen.SeenEpoch)[v1alpha2.EpochAnnotation], "metadata", "annotations", v1alpha2.EpochAnnotation)
	p = p.Test(seen.Selector, "spec", "selector")
	for field, values := range map[string]map[string]string{"labels": c.labels, "annotations": c.annotations} {
		for key, value := range values {
			if value == "" {
				p = p.Drop("metadata", field, key)
			} else {
				p = p.Set(value, "metadata", field, key)
			}
		}
	}
	if c.selector != nil {
		p = p.Set(c.selector, "spec", "selector")
	}
	if c.ports != nil {
		p = p.Set(c.ports, "spec", "ports")
	}
	return p
}

// asMergePatch patches a Service that no Release owns yet. A JSON patch would fail if the Service has
// no labels or annotations, so this is a merge patch, which tests the resourceVersion.
func (c serviceChange) asMergePatch(seen world.Seen) merge {
	metadata := map[string]any{"resourceVersion": seen.ResourceVersion, "labels": orNull(c.labels), "annotations": orNull(c.annotations)}
	if c.selector == nil {
		return merge{"metadata": metadata}
	}
	selector := map[string]any{}
	for key, value := range c.selector {
		selector[key] = value // it can be empty
	}
	for key := range seen.Selector {
		if _, stays := c.selector[key]; !stays {
			selector[key] = nil
		}
	}
	spec := map[string]any{"selector": selector}
	if c.ports != nil {
		spec["ports"] = c.ports
	}
	return merge{"metadata": metadata, "spec": spec}
}

// orNull replaces empty values by null, because null removes a key in a merge patch.
func orNull(values map[string]string) map[string]any {
	out := map[string]any{}
	for key, value := range values {
		out[key] = value
		if value == "" {
			out[key] = nil
		}
	}
	return out
}

func (a *Actor) takeOwnership(ctx context.Context, rel *v1alpha2.Release, c effect.TakeOwnership) error {
	to := ownershipChange(rel.Name, c.Epoch, c.Seen)
	to.selector = c.Restore
	if c.Unroute {
		own, _ := servicespec.Split(c.Selector)
		to.selector = servicespec.Join(own, selectorOf(rel.Name, v1alpha2.ColorNone))
	}
	if isOwned := c.ResourceVersion == ""; isOwned && c.Unroute { // Only the operator can have written the label, and people rely on it.
		delete(to.labels, v1alpha2.DeletableLabel)
	}
	return a.patchService(ctx, rel.Namespace, c.Seen, to)
}

// takeBackService undoes whatever keeps the operator from routing a Service, and replaces its selector. It tests no resourceVersion,
// which frequent writes of the present user would keep outdated.
func (a *Actor) takeBackService(ctx context.Context, rel *v1alpha2.Release, t effect.TakeBackService) error {
	svc := blankService(rel.Namespace, t.Service)
	if err := a.Live.Get(ctx, client.ObjectKeyFromObject(svc), svc); err != nil {
		return fmt.Errorf("get Service %s/%s: %w", rel.Namespace, t.Service, err)
	}
	if string(svc.UID) != t.UID || svc.Labels[v1alpha2.ReleaseLabel] != t.From || !maps.Equal(svc.Spec.Selector, t.Selector) {
		return ChangedError("Service " + t.Service)
	}

	change := ownershipChange(rel.Name, t.Epoch, t.Seen)
	change.selector = servicespec.Join(t.Keys, selectorOfSlot(rel.Name, t.Slot, t.Revision))
	change.ports = t.Ports
	for key := range svc.Labels {
		if strings.HasPrefix(key, "service.kubernetes.io/") {
			change.labels[key] = ""
		}
	}
	patch := change.asMergePatch(t.Seen)
	metadata := patch["metadata"].(map[string]any)
	delete(metadata, "resourceVersion")
	metadata["uid"] = t.UID
	metadata["ownerReferences"] = nil
	spec := patch["spec"].(map[string]any)
	spec["externalName"] = nil // The API server rejects this if the type has become ExternalName since the read.
	if svc.Spec.Type == corev1.ServiceTypeExternalName {
		convertToClusterIP(spec, svc, t.Ports)
	}
	return a.writeService(ctx, svc, patch, true)
}

// selectorOfSlot returns the operator's keys for a slot. Only a color is tied to a revision, because in-place Pods change after the switch.
func selectorOfSlot(release string, slot v1alpha2.Slot, revision string) map[string]string {
	selector := slot.Labels(release)
	if slot.Color != "" {
		selector[v1alpha2.RevisionLabel] = revision
	}
	return selector
}

// convertToClusterIP completes the patch for the spec of an ExternalName. The API server stores fields for that type that it rejects
// for ClusterIP, such as a node port. So only the numbers of the ports remain. ports replace the stored ones, unless they are nil.
func convertToClusterIP(patch map[string]any, svc *corev1.Service, ports []corev1.ServicePort) {
	stored, _ := runtime.DefaultUnstructuredConverter.ToUnstructured(&svc.Spec) // it comes from JSON
	for field := range stored {
		if field != "selector" {
			patch[field] = nil
		}
	}
	if ports == nil {
		ports = svc.Spec.Ports
	}
	patch["type"] = corev1.ServiceTypeClusterIP
	patch["ports"] = digest.ApprovedPorts(ports)
	if len(ports) == 0 {
		patch["clusterIP"] = corev1.ClusterIPNone // only a headless Service may lack ports
	}
}

// deleteStaleSlice needs one request for a terminating slice, which only Kubernetes may delete if it has the Release's label.
// A terminating object accepts no new finalizer, so no user can make this fail.
func (a *Actor) deleteStaleSlice(ctx context.Context, namespace string, d effect.DeleteStaleSlice) error {
	slice := caches.BlankEndpointSlice()
	key := client.ObjectKey{Namespace: namespace, Name: d.Name}
	if err := a.Live.Get(ctx, key, slice); err != nil || string(slice.UID) != d.UID {
		return client.IgnoreNotFound(err)
	}
	if slice.DeletionTimestamp == nil {
		return client.IgnoreNotFound(a.Client.Delete(ctx, slice, client.Preconditions{UID: &slice.UID}, direct))
	}
	return client.IgnoreNotFound(a.patch(ctx, slice, merge{"metadata": map[string]any{"uid": d.UID, "finalizers": nil}}, direct))
}

// changeNodePorts leaves it to the API server to drop the other fields of the old type, which it does if they are unchanged:
// https://kubernetes.io/docs/reference/kubernetes-api/service-resources/service-v1/#ServiceSpec
func (a *Actor) changeNodePorts(ctx context.Context, rel *v1alpha2.Release, c effect.ChangeNodePorts) error {
	p := Patch{}.Test(c.ResourceVersion, "metadata", "resourceVersion").Set(c.Ports, "spec", "ports")
	for _, key := range append([]string{v1alpha2.NodePortsAnnotation}, c.Annotations...) {
		p = p.Drop("metadata", "annotations", key)
	}
	if c.To.Type != "" {
		p = p.Set(c.To.Type, "spec", "type").Drop("spec", "loadBalancerSourceRanges").Drop("spec", "loadBalancerIP")
	}
	return a.writeService(ctx, blankService(rel.Namespace, c.Service), p, false)
}

// disownFields needs a request of its own, because the API server adds the entry to each request that changes a field.
func (a *Actor) disownFields(ctx context.Context, namespace string, d effect.DisownFields) error {
	op, path, value := servicespec.Disown(d.Entry)
	p := Patch{{"test", path + "/manager", v1alpha2.FieldManager}, {op, path, value}}
	return client.IgnoreNotFound(a.patch(ctx, blankService(namespace, d.Service), p, client.FieldOwner(servicespec.DisownManager)))
}

func (a *Actor) shiftTraffic(ctx context.Context, rel *v1alpha2.Release, s effect.ShiftTraffic) error {
	if s.Policies != nil {
		approved := effect.VerifyGate{Policies: s.Policies, Config: s.Config, ValidUntil: s.ValidUntil}
		if err := a.verifyGate(ctx, rel.Namespace, approved); err != nil {
			return err
		}
	}
	var failed []error
	for _, group := range s.Groups() {
		failed = append(failed, forEach(a, group, func(own *Actor, svc world.Seen) error {
			return own.patchService(ctx, rel.Namespace, svc, changeOfSwitch(rel.Name, s, svc))
		})...)
		// A promotion may be canceled. But one Service, which people can keep changing, does not stop a rollback of the others.
		if err := cmp.Or(failed...); err != nil && s.Policies != nil {
			return err
		}
	}
	return errors.Join(failed...)
}

func changeOfSwitch(release string, s effect.ShiftTraffic, svc world.Seen) serviceChange {
	to := ownershipChange(release, s.Epoch, svc)
	to.ports = s.Ports[svc.Service]
	to.urgent = s.Urgent
	to.selector = selectorOfSlot(release, s.Slots[svc.Service], s.Revision)
	if s.Overlap && svc.Selector[v1alpha2.ColorLabel] == string(s.To.Other()) {
		to.selector = world.SelectorOfBoth(release, s.Slots[svc.Service].Workload)
	}
	to.selector = servicespec.Join(s.Keys[svc.Service], to.selector)
	return to
}

// fenceServices skips the webhook, because a rollback may follow it.
func (a *Actor) fenceServices(ctx context.Context, rel *v1alpha2.Release, f effect.Fence) error {
	return cmp.Or(forEach(a, f.Services, func(own *Actor, svc world.Seen) error {
		return own.patchService(ctx, rel.Namespace, svc, serviceChange{annotations: epochAnnotation(f.Epoch), urgent: true})
	})...)
}

func (a *Actor) routePreview(ctx context.Context, rel *v1alpha2.Release, pv effect.RoutePreview) error {
	svc := blankService(rel.Namespace, pv.Preview)
	selector := servicespec.Join(pv.Keys, pv.Slot.Labels(rel.Name))
	selector[v1alpha2.RevisionLabel] = pv.Revision
	ports := digest.ApprovedPorts(pv.Ports) // only one Service can have a node port
	if pv.TakeOver != "" {
		seen := world.Seen{Service: pv.Preview, Selector: pv.Selector, ResourceVersion: pv.TakeOver}
		own, _ := servicespec.Split(pv.Selector)
		to := ownershipChange(rel.Name, 0, seen)
		to.labels[v1alpha2.RoleLabel] = v1alpha2.RolePreview
		to.annotations[v1alpha2.SelectorAnnotation] = servicespec.EncodeSelector(own)
		to.selector = selector
		return a.patchService(ctx, rel.Namespace, seen, to)
	}
	if pv.Exists {
		p := Patch{}.Test(v1alpha2.RolePreview, "metadata", "labels", v1alpha2.RoleLabel).
			Test(pv.Selector, "spec", "selector").
			Set(selector, "spec", "selector")
		if pv.Ports != nil {
			p = p.Set(ports, "spec", "ports")
		}
		return a.writeService(ctx, svc, p, false)
	}
	svc.Spec = corev1.ServiceSpec{Selector: selector, Ports: ports}
	if pv.Headless {
		svc.Spec.ClusterIP = corev1.ClusterIPNone
	}
	svc.Labels = map[string]string{v1alpha2.ReleaseLabel: rel.Name, v1alpha2.RoleLabel: v1alpha2.RolePreview}
	if err := a.createService(ctx, rel, svc, pv.Service); err != nil {
		return fmt.Errorf("create preview Service %s/%s: %w", rel.Namespace, pv.Preview, err)
	}
	return nil
}

// markService sets or removes the label that allows people to delete a Service.
func (a *Actor) markService(ctx context.Context, rel *v1alpha2.Release, m effect.MarkService) error {
	deletable := ""
	if m.Deletable {
		deletable = "true"
	}
	change := serviceChange{labels: map[string]string{v1alpha2.DeletableLabel: deletable}, annotations: m.Annotations}
	return client.IgnoreNotFound(a.patchService(ctx, rel.Namespace, m.Seen, change))
}

func (a *Actor) orphanService(ctx context.Context, rel *v1alpha2.Release, s effect.OrphanService) error {
	to := serviceChange{
		labels:      map[string]string{v1alpha2.ReleaseLabel: "", v1alpha2.RoleLabel: "", v1alpha2.DeletableLabel: ""},
		annotations: withoutManifestAnnotations(),
		selector:    s.Restore,
		ports:       s.Ports,
	}
	to.annotations[v1alpha2.EpochAnnotation] = ""
	maps.Copy(to.annotations, s.Annotations)
	return client.IgnoreNotFound(a.patchService(ctx, rel.Namespace, s.Seen, to))
}

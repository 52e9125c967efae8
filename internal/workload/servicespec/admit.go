// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package servicespec

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/text/jsonsize"
)

// Admitted is a write of a Service as the API server should store it.
type Admitted struct {
	*corev1.Service
	// OldPortsHash and NewPortsHash are the ManifestHash before and after the write.
	OldPortsHash, NewPortsHash string
}

// Admit restores what the operator wrote to a Service, and saves the values of the manifest in annotations instead.
// manager is the field manager of the request. Admit leaves invalid values and other values for the operator's keys in
// place, so that the API server rejects them with a message.
func Admit(stored, sent *corev1.Service, manager string) Admitted {
	a := Admitted{Service: sent.DeepCopy()}
	a.Labels = Join(nil, sent.Labels)
	a.Annotations = Join(nil, sent.Annotations)

	// Restore the operator's labels that the request removes.
	for key := range stored.Labels {
		if _, kept := a.Labels[key]; !kept && strings.HasPrefix(key, operatorKeyPrefix) {
			a.Labels[key] = stored.Labels[key]
		}
	}

	// The webhook's annotations keep their stored values. The epoch gets its stored value only if the request removes it.
	restored := []string{
		v1alpha2.SelectorAnnotation, v1alpha2.PortsAnnotation, v1alpha2.NodePortsAnnotation, v1alpha2.ConfigAuthorsAnnotation,
	}
	if _, kept := a.Annotations[v1alpha2.EpochAnnotation]; !kept {
		restored = append(restored, v1alpha2.EpochAnnotation)
	}
	for _, key := range restored {
		delete(a.Annotations, key)
		if stored.Annotations[key] != "" {
			a.Annotations[key] = stored.Annotations[key]
		}
	}

	a.keepSelector(stored)
	if stored.Labels[v1alpha2.RoleLabel] == v1alpha2.RoleActive {
		request := writeRequest{stored: stored, sent: sent, manager: manager}
		isValid := a.keepPorts(stored, request.manifestPorts())
		if isValid {
			a.holdNodePorts(request)
		}
	}
	a.OldPortsHash = ManifestHash(stored)
	a.NewPortsHash = ManifestHash(a.Service)
	return a
}

// keepSelector keeps the whole stored selector, because new keys of the manifest may match only the Pods of the next
// revision. It saves the keys of the manifest in an annotation.
func (a *Admitted) keepSelector(stored *corev1.Service) {
	manifestKeys, operatorKeys := Split(a.Spec.Selector)
	if maps.Equal(a.Spec.Selector, stored.Spec.Selector) || !isValidSelector(manifestKeys) {
		return
	}
	for key, value := range operatorKeys {
		if stored.Spec.Selector[key] != value {
			return
		}
	}
	a.Spec.Selector = stored.Spec.Selector
	a.Annotations[v1alpha2.SelectorAnnotation] = EncodeSelector(manifestKeys)
}

// keepPorts keeps the stored ports, except for their node ports. It saves the wanted ports in an annotation. If those are invalid,
// it does nothing.
func (a *Admitted) keepPorts(stored *corev1.Service, wanted []corev1.ServicePort) (isValid bool) {
	saved := savedPortsOf(stored)
	savedHash := Hash(saved.Ports.WithDefaults())
	wantedHash := Hash(wanted)
	if savedHash != wantedHash {
		// A manifest can always return to the stored ports, even if they do not fit into the status.
		if !areValidPorts(wanted) && wantedHash != Hash(stored.Spec.Ports) {
			return false
		}
		saved.Ports = v1alpha2.PortsOf(wanted)
		text, _ := json.Marshal(saved) // ports always have an encoding
		a.Annotations[v1alpha2.PortsAnnotation] = string(text)
	}

	sentPorts := a.Spec.Ports
	a.Spec.Ports = slices.Clone(stored.Spec.Ports)
	for i, p := range a.Spec.Ports {
		if k := indexOfPort(sentPorts, p); k >= 0 {
			a.Spec.Ports[i].NodePort = sentPorts[k].NodePort
		}
	}
	return true
}

// writeRequest is a write of a Service as admission sees it.
type writeRequest struct {
	// stored is the Service before the request.
	stored *corev1.Service
	// sent is the Service after the API server has merged the manifest into it.
	sent *corev1.Service
	// manager is the field manager of the request.
	manager string
}

// manifestPorts returns the ports of the manifest. The merged Service can also have stored ports that an earlier
// version of the manifest has removed, because each tool deletes only the ports that its last apply had.
func (w writeRequest) manifestPorts() []corev1.ServicePort {
	ports := slices.Clone(w.sent.Spec.Ports)
	if w.dropsAnnotation(v1alpha2.EpochAnnotation) || w.dropsAnnotation(v1alpha2.PortsAnnotation) {
		return ports // the request replaces the Service, or discards the saved ports
	}
	if applied, ok := w.serverSideAppliedPorts(); ok {
		return applied
	}
	if applied, ok := w.clientSideAppliedPorts(); ok {
		return slices.DeleteFunc(ports, func(p corev1.ServicePort) bool { return !hasPort(applied, p) && w.isStoredPort(p) })
	}
	return w.inferManifestPorts(ports)
}

// inferManifestPorts finds the ports of the manifest among the merged ports if the request does not list them. Helm 3,
// for example, sends only a patch. inferManifestPorts changes its argument.
//
// For example, the Service has the port http:80, and the saved port http:81 waits for a promotion:
//
//	request                merged ports      result
//	the same manifest      http:81 http:80   http:81
//	a manifest with 82     http:82 http:80   http:82
//	a manifest with 80     http:80           http:80
//	kubectl label          http:80           http:81
func (w writeRequest) inferManifestPorts(merged []corev1.ServicePort) []corev1.ServicePort {
	saved := savedPortsOf(w.stored).Ports.WithDefaults()

	// An apply that returns to the stored ports differs from an unrelated write only by its selector. For that reason,
	// the operator leaves the manifest's keys out of the selector while ports wait.
	keepsPorts := Hash(merged) == Hash(w.stored.Spec.Ports)
	if keepsPorts && !w.isApply() {
		return saved
	}

	// An earlier manifest has removed each port that is stored but not saved. Such a port stays removed if the request
	// still has all saved ports, or if a new port has its name.
	hasAllSaved := !slices.ContainsFunc(saved, func(p corev1.ServicePort) bool { return !hasPort(merged, p) })
	added := slices.DeleteFunc(slices.Clone(merged), w.isStoredPort)
	return slices.DeleteFunc(merged, func(p corev1.ServicePort) bool {
		removedEarlier := w.isStoredPort(p) && !hasPort(saved, p)
		return removedEarlier && (hasAllSaved || hasPortName(added, p))
	})
}

func (w writeRequest) isStoredPort(p corev1.ServicePort) bool {
	return hasPort(w.stored.Spec.Ports, p)
}

func (w writeRequest) dropsAnnotation(key string) bool {
	return w.stored.Annotations[key] != "" && w.sent.Annotations[key] == ""
}

// serverSideAppliedPorts returns the ports that any field manager except the operator owns. ok is true if there are
// such ports, and the manager of the request has applied ports on the server side.
func (w writeRequest) serverSideAppliedPorts() (ports []corev1.ServicePort, ok bool) {
	managerApplies := false
	owned := map[string]map[string]any{}
	for _, entry := range w.sent.ManagedFields {
		if entry.Manager == v1alpha2.FieldManager {
			continue
		}
		for key, fields := range ownedSpecOf(entry).Ports {
			if entry.Manager == w.manager && entry.Operation == metav1.ManagedFieldsOperationApply {
				managerApplies = true
			}
			if owned[key] == nil {
				owned[key] = map[string]any{}
			}
			maps.Copy(owned[key], fields)
		}
	}

	// If no manager owns a field of a port, the manifest lacks that field, so the field gets its default.
	for _, p := range w.sent.Spec.Ports {
		fields := owned[fmt.Sprintf(`k:{"port":%d,"protocol":%q}`, p.Port, p.Protocol)]
		if fields == nil {
			continue
		}
		if fields["f:appProtocol"] == nil {
			p.AppProtocol = nil
		}
		if fields["f:targetPort"] == nil {
			p.TargetPort = intstr.FromInt32(p.Port)
		}
		ports = append(ports, p)
	}
	return ports, managerApplies && len(ports) > 0
}

// ownedSpec has the fields of a Service's spec that an entry of metadata.managedFields owns.
type ownedSpec struct {
	// Ports has a key such as k:{"port":80,"protocol":"TCP"} for each port, and a key such as f:targetPort for each of its fields.
	Ports map[string]map[string]any `json:"f:ports"`
	Type  any                       `json:"f:type"`
}

func ownedSpecOf(entry metav1.ManagedFieldsEntry) ownedSpec {
	var fields struct {
		Spec ownedSpec `json:"f:spec"`
	}
	if entry.FieldsV1 == nil || json.NewDecoder(entry.FieldsV1.GetRawReader()).Decode(&fields) != nil {
		return ownedSpec{}
	}
	return fields.Spec
}

// clientSideAppliedPorts returns the ports of a client-side apply with a new manifest.
func (w writeRequest) clientSideAppliedPorts() (ports []corev1.ServicePort, ok bool) {
	text := w.sent.Annotations[corev1.LastAppliedConfigAnnotation]
	if text == w.stored.Annotations[corev1.LastAppliedConfigAnnotation] {
		return nil, false
	}
	var applied struct {
		Spec struct{ Ports v1alpha2.ServicePorts }
	}
	if jsonsize.Unmarshal([]byte(text), &applied, jsonsize.SmallLimit) != nil {
		return nil, false
	}
	ports = applied.Spec.Ports.WithDefaults()
	return ports, len(ports) > 0
}

// FieldsThatChangeAtOnce names the fields of the spec that a write changes, except the selector and the ports. The API server fills in
// the addresses after admission, so a write that lacks them changes nothing there.
func FieldsThatChangeAtOnce(stored, admitted *corev1.Service) (changed []string) {
	before, _ := runtime.DefaultUnstructuredConverter.ToUnstructured(&stored.Spec) // a spec always has an encoding
	after, _ := runtime.DefaultUnstructuredConverter.ToUnstructured(&admitted.Spec)
	fields := sets.KeySet(before).Delete("clusterIP", "clusterIPs", "ipFamilies", "ipFamilyPolicy", "healthCheckNodePort")
	for _, field := range sets.List(fields.Union(sets.KeySet(after)).Delete("selector", "ports")) {
		if !reflect.DeepEqual(before[field], after[field]) {
			changed = append(changed, field)
		}
	}
	if slices.Contains(changed, "type") {
		return []string{"type"} // The other fields get the defaults of that type.
	}
	return changed
}

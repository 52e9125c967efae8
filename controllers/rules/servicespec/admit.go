// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package servicespec

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// Admitted is a write of a Service as the API server should store it.
type Admitted struct {
	*corev1.Service
	// Was and Now are the hashes of the manifest's ports before and after the write.
	Was, Now string
}

// Admit restores what the operator wrote to a Service, and records what the manifest says instead. manager is the
// field manager of the request. Admit leaves invalid values and other values for the operator's keys in place, so
// that the API server refuses them with a message.
//
//guard:i1
func Admit(was, sent *corev1.Service, manager string) Admitted {
	a := Admitted{Service: sent.DeepCopy()}
	a.Labels, a.Annotations = Join(nil, sent.Labels), Join(nil, sent.Annotations)
	for key := range was.Labels {
		if _, kept := a.Labels[key]; !kept && strings.HasPrefix(key, prefix) {
			a.Labels[key] = was.Labels[key]
		}
	}
	records := []string{v1alpha1.SelectorAnnotation, v1alpha1.PortsAnnotation, v1alpha1.ConfigAuthorsAnnotation}
	if _, kept := a.Annotations[v1alpha1.EpochAnnotation]; !kept {
		records = append(records, v1alpha1.EpochAnnotation)
	}
	for _, key := range records {
		if delete(a.Annotations, key); was.Annotations[key] != "" {
			a.Annotations[key] = was.Annotations[key]
		}
	}
	a.keepSelector(was)
	if was.Labels[v1alpha1.RoleLabel] == v1alpha1.RoleActive {
		a.keepPorts(was, write{was, sent, manager}.ports())
	}
	return a
}

// keepSelector keeps the whole selector. New keys of the manifest may match only the Pods of the next revision.
func (a *Admitted) keepSelector(was *corev1.Service) {
	own, ours := Split(a.Spec.Selector)
	if maps.Equal(a.Spec.Selector, was.Spec.Selector) || !validSelector(own) {
		return
	}
	for key, value := range ours {
		if was.Spec.Selector[key] != value {
			return
		}
	}
	a.Spec.Selector, a.Annotations[v1alpha1.SelectorAnnotation] = was.Spec.Selector, EncodeSelector(own)
}

// keepPorts keeps the ports, except for their node ports.
func (a *Admitted) keepPorts(was *corev1.Service, wanted []corev1.ServicePort) {
	r := recordOf(was)
	if before, now := Hash(r.Ports.Served()), Hash(wanted); before != now {
		if !validPorts(wanted) && now != Hash(was.Spec.Ports) { // a return to the stored ports is possible with any number of them
			return
		}
		r.Ports = v1alpha1.PortsOf(wanted)
		text, _ := json.Marshal(r) // ports always have an encoding
		a.Annotations[v1alpha1.PortsAnnotation], a.Was, a.Now = string(text), before, now
	}
	sent := a.Spec.Ports
	a.Spec.Ports = slices.Clone(was.Spec.Ports)
	for i, p := range a.Spec.Ports {
		if k := index(sent, p); k >= 0 {
			a.Spec.Ports[i].NodePort = sent[k].NodePort
		}
	}
}

// write is a request as admission sees it: the API server has already merged the manifest into the stored Service.
type write struct {
	was, sent *corev1.Service
	manager   string
}

// ports returns the ports of the manifest. The merged Service can also have stored ports that the manifest lost
// earlier, because each tool deletes only what its last apply had.
func (w write) ports() []corev1.ServicePort {
	ports, recorded := slices.Clone(w.sent.Spec.Ports), recordOf(w.was).Ports.Served()
	if w.drops(v1alpha1.EpochAnnotation) || w.drops(v1alpha1.PortsAnnotation) {
		return ports // the request replaces the Service, or discards the record
	}
	if applied, is := w.serverSide(); is {
		return applied
	}
	if applied, is := w.lastApplied(); is {
		return slices.DeleteFunc(ports, func(p corev1.ServicePort) bool { return !has(applied, p) && has(w.was.Spec.Ports, p) })
	}
	// Helm 3 sends only a patch. An apply that returns to the stored ports differs from other writes only by its
	// selector. For that reason, the operator leaves the manifest's keys out while ports wait.
	if Hash(ports) == Hash(w.was.Spec.Ports) && maps.Equal(w.sent.Spec.Selector, w.was.Spec.Selector) && !strings.HasPrefix(w.manager, "helm") {
		return recorded
	}
	continues := !slices.ContainsFunc(recorded, func(p corev1.ServicePort) bool { return !has(ports, p) })
	added := slices.DeleteFunc(slices.Clone(ports), func(p corev1.ServicePort) bool { return has(w.was.Spec.Ports, p) })
	return slices.DeleteFunc(ports, func(p corev1.ServicePort) bool {
		return has(w.was.Spec.Ports, p) && !has(recorded, p) && (continues || hasName(added, p))
	})
}

func (w write) drops(annotation string) bool {
	return w.was.Annotations[annotation] != "" && w.sent.Annotations[annotation] == ""
}

// serverSide returns the ports of a server-side apply, which are those that any manager owns.
func (w write) serverSide() (ports []corev1.ServicePort, is bool) {
	owned := map[string]map[string]any{}
	for _, entry := range w.sent.ManagedFields {
		var fields struct {
			Spec struct {
				Ports map[string]map[string]any `json:"f:ports"`
			} `json:"f:spec"`
		}
		if entry.FieldsV1 == nil || entry.Manager == v1alpha1.FieldManager || json.NewDecoder(entry.FieldsV1.GetRawReader()).Decode(&fields) != nil {
			continue
		}
		for key, parts := range fields.Spec.Ports {
			is = is || entry.Manager == w.manager && entry.Operation == metav1.ManagedFieldsOperationApply
			if owned[key] == nil {
				owned[key] = map[string]any{}
			}
			maps.Copy(owned[key], parts)
		}
	}
	for _, p := range w.sent.Spec.Ports {
		parts := owned[fmt.Sprintf(`k:{"port":%d,"protocol":%q}`, p.Port, p.Protocol)]
		if parts == nil {
			continue
		}
		if parts["f:appProtocol"] == nil {
			p.AppProtocol = nil
		}
		if parts["f:targetPort"] == nil {
			p.TargetPort = intstr.FromInt32(p.Port)
		}
		ports = append(ports, p)
	}
	return ports, is && len(ports) > 0
}

// lastApplied returns the ports of a client-side apply with a new manifest.
func (w write) lastApplied() (ports []corev1.ServicePort, is bool) {
	var applied struct {
		Spec struct{ Ports v1alpha1.ServicePorts }
	}
	text := w.sent.Annotations[corev1.LastAppliedConfigAnnotation]
	if text == w.was.Annotations[corev1.LastAppliedConfigAnnotation] || json.Unmarshal([]byte(text), &applied) != nil {
		return nil, false
	}
	ports = applied.Spec.Ports.Served()
	return ports, len(ports) > 0
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package servicespec

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/text/jsonsize"
)

// Any Service of the cluster can take a free node port, and with it the traffic of an external load balancer. So a write that frees a
// node port waits for a promotion, like a change of the ports. Each other change of the type takes effect immediately:
//
//	stored            manifest          until the promotion
//	NodePort 30080    ClusterIP         NodePort 30080
//	NodePort 30080    NodePort 30081    NodePort 30080
//	NodePort 30080    LoadBalancer      LoadBalancer 30080
//	ClusterIP         NodePort 30080    NodePort 30080

// WaitingNodePorts returns the change of a Service's type or node ports that the webhook has held back, or nil.
func WaitingNodePorts(svc *corev1.Service) *v1alpha2.NodePortChange {
	text := trustedAnnotation(svc, v1alpha2.NodePortsAnnotation)
	var change v1alpha2.NodePortChange
	if len(text) == 0 || jsonsize.Unmarshal(text, &change, jsonsize.SmallLimit) != nil {
		return nil
	}
	change.Service = svc.Name
	change.Annotations = slices.DeleteFunc(change.Annotations, isOwnAnnotation)
	hasKnownType := change.To.Type == "" || change.To.Type == corev1.ServiceTypeClusterIP
	if !hasKnownType || len(change.To.NodePorts)+len(change.From.NodePorts) > 2*v1alpha2.MaxServicePorts {
		return nil
	}
	return &change
}

func isOwnAnnotation(key string) bool { return strings.Contains(key, operatorKeyPrefix) }

// holdNodePorts restores the type and the node ports if the manifest would free one of them, and saves that change in an annotation.
// It runs after keepPorts, so the Service has the stored ports.
func (a *Admitted) holdNodePorts(w writeRequest) {
	stored := w.stored
	saved := WaitingNodePorts(stored)
	change := v1alpha2.NodePortChange{Service: stored.Name, To: w.manifestExposure(saved)}
	delete(a.Annotations, v1alpha2.NodePortsAnnotation)
	if change.To.Type == "" && len(change.To.NodePorts) == 0 {
		return
	}

	for i, port := range stored.Spec.Ports {
		key := v1alpha2.NodePortKey(port)
		_, moves := change.To.NodePorts[key]
		if port.NodePort != 0 && (moves || change.To.Type != "") {
			a.Spec.Ports[i].NodePort = port.NodePort
			change.From.NodePorts = withNodePort(change.From.NodePorts, key, port.NodePort)
		}
	}
	if change.To.Type != "" {
		change.From.Type = stored.Spec.Type
		change.Annotations = a.keepLoadBalancer(stored, saved)
	}

	change.Epoch = v1alpha2.ParseNumber(stored.Annotations[v1alpha2.EpochAnnotation])
	if saved != nil && saved.To.Equal(change.To) {
		change.Epoch = saved.Epoch
		change.From = saved.From
	}
	text, _ := json.Marshal(change) // it has only strings and numbers
	a.Annotations[v1alpha2.NodePortsAnnotation] = string(text)
}

// keepLoadBalancer restores the stored type with its settings. A chart removes those together with the type, and the load balancer
// could otherwise become public until the promotion. Cloud providers read such settings from annotations, so it keeps each removed one,
// and returns their keys.
func (a *Admitted) keepLoadBalancer(stored *corev1.Service, saved *v1alpha2.NodePortChange) (kept []string) {
	a.Spec.Type = stored.Spec.Type
	a.Spec.ExternalTrafficPolicy = stored.Spec.ExternalTrafficPolicy
	if stored.Spec.Type != corev1.ServiceTypeLoadBalancer {
		return nil
	}
	a.Spec.AllocateLoadBalancerNodePorts = stored.Spec.AllocateLoadBalancerNodePorts
	a.Spec.HealthCheckNodePort = stored.Spec.HealthCheckNodePort
	a.Spec.LoadBalancerClass = stored.Spec.LoadBalancerClass
	a.Spec.LoadBalancerIP = stored.Spec.LoadBalancerIP
	a.Spec.LoadBalancerSourceRanges = stored.Spec.LoadBalancerSourceRanges

	keptEarlier := cmp.Or(saved, &v1alpha2.NodePortChange{}).Annotations
	for _, key := range slices.Sorted(maps.Keys(stored.Annotations)) {
		value, stays := a.Annotations[key]
		wasKept := slices.Contains(keptEarlier, key) && value == stored.Annotations[key]
		if !isOwnAnnotation(key) && (!stays || wasKept) {
			a.Annotations[key] = stored.Annotations[key]
			kept = append(kept, key)
		}
	}
	return kept
}

// manifestExposure returns those parts of the manifest that free a node port. saved is what an earlier request has left waiting.
func (w writeRequest) manifestExposure(saved *v1alpha2.NodePortChange) (wanted v1alpha2.Exposure) {
	stored := &w.stored.Spec
	if !slices.ContainsFunc(stored.Ports, func(p corev1.ServicePort) bool { return p.NodePort != 0 }) {
		return wanted
	}
	isReplacement := w.dropsAnnotation(v1alpha2.EpochAnnotation) || w.dropsAnnotation(v1alpha2.NodePortsAnnotation)
	if saved != nil && !isReplacement {
		if saved.To.Type != "" && w.sent.Spec.Type == stored.Type && !w.statesType() {
			return saved.To
		}
		if !w.isApply() {
			wanted.NodePorts = maps.Clone(saved.To.NodePorts)
		}
	}
	if w.sent.Spec.Type == corev1.ServiceTypeClusterIP {
		return v1alpha2.Exposure{Type: corev1.ServiceTypeClusterIP}
	}

	// The API server keeps an omitted node port, unless it allocates none.
	keepsOmitted := ptr.Deref(w.sent.Spec.AllocateLoadBalancerNodePorts, true)
	for _, port := range w.sent.Spec.Ports {
		i := indexOfPort(stored.Ports, port)
		if i < 0 || stored.Ports[i].NodePort == 0 || stored.Ports[i].NodePort == port.NodePort {
			continue
		}
		if port.NodePort != 0 || !keepsOmitted {
			wanted.NodePorts = withNodePort(wanted.NodePorts, v1alpha2.NodePortKey(port), port.NodePort)
		}
	}
	return wanted
}

// isApply reports whether the request writes a whole manifest. While a change waits, the operator leaves the manifest's keys out of the
// selector, so that each apply has to write them.
func (w writeRequest) isApply() bool {
	return !maps.Equal(w.sent.Spec.Selector, w.stored.Spec.Selector) || strings.HasPrefix(w.manager, "helm")
}

// statesType reports whether the type in the request comes from a manifest. An apply leaves the stored type if its manifest has none.
func (w writeRequest) statesType() bool {
	for _, entry := range w.sent.ManagedFields {
		if entry.Manager == w.manager && entry.Operation == metav1.ManagedFieldsOperationApply {
			return ownedSpecOf(entry).Type != nil
		}
	}
	var applied struct{ Spec struct{ Type string } }
	lastApplied := []byte(w.sent.Annotations[corev1.LastAppliedConfigAnnotation])
	omitsType := jsonsize.Unmarshal(lastApplied, &applied, jsonsize.SmallLimit) == nil && applied.Spec.Type == ""
	return w.isApply() && !omitsType
}

func withNodePort(nodePorts map[string]int32, key string, nodePort int32) map[string]int32 {
	if nodePorts == nil {
		nodePorts = map[string]int32{}
	}
	nodePorts[key] = nodePort
	return nodePorts
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package differential

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/utils/ptr"

	"github.com/countersign/countersign/cmd/kubectl-countersign/scaffold"
)

// A routeBackend is the target of a route. Its port is a number or a name.
type routeBackend struct{ service, port string }

// judgeRoutes holds if each Ingress and HTTPRoute leads to existing Service ports. It ignores a backend that is also broken in
// the twin, such as a Service of another chart.
func judgeRoutes(j judge, twin, ours snapshot) (findings []finding) {
	for _, id := range slices.Sorted(maps.Keys(ours)) {
		var details []string
		for _, b := range backendsOf(ours[id]) {
			isBrokenInTwin := slices.Contains(backendsOf(twin[id]), b) && !twin.hasPort(b)
			if !ours.hasPort(b) && !isBrokenInTwin {
				details = append(details, fmt.Sprintf("leads to the missing port %s of Service %s", b.port, b.service))
			}
		}
		if len(details) > 0 {
			findings = append(findings, finding{judge: j, object: id, details: details})
		}
	}
	return findings
}

func (s snapshot) hasPort(b routeBackend) bool {
	service, exists := s["Service "+b.service].(*corev1.Service)
	return exists && slices.ContainsFunc(service.Spec.Ports, func(port corev1.ServicePort) bool {
		return port.Name == b.port || fmt.Sprint(port.Port) == b.port
	})
}

// backendsOf is empty for an object that is not a route.
func backendsOf(object scaffold.Object) []routeBackend {
	switch route := object.(type) {
	case *networkingv1.Ingress:
		return backendsOfIngress(route)
	case *unstructured.Unstructured:
		return backendsOfHTTPRoute(route)
	}
	return nil
}

func backendsOfIngress(ingress *networkingv1.Ingress) (backends []routeBackend) {
	add := func(b *networkingv1.IngressBackend) {
		if b != nil && b.Service != nil {
			backends = append(backends, routeBackend{b.Service.Name, cmp.Or(b.Service.Port.Name, fmt.Sprint(b.Service.Port.Number))})
		}
	}
	add(ingress.Spec.DefaultBackend)
	for _, rule := range ingress.Spec.Rules {
		for _, path := range ptr.Deref(rule.HTTP, networkingv1.HTTPIngressRuleValue{}).Paths {
			add(&path.Backend)
		}
	}
	return backends
}

func backendsOfHTTPRoute(object *unstructured.Unstructured) (backends []routeBackend) {
	var route struct {
		Spec struct {
			Rules []struct {
				BackendRefs []struct {
					Kind, Namespace, Name string
					Port                  json.Number
				}
			}
		}
	}
	text, err := object.MarshalJSON()
	utilruntime.Must(err)
	utilruntime.Must(json.Unmarshal(text, &route))
	for _, rule := range route.Spec.Rules {
		for _, ref := range rule.BackendRefs {
			isService := ref.Kind == "" || ref.Kind == "Service"
			isLocal := ref.Namespace == "" || ref.Namespace == object.GetNamespace()
			if isService && isLocal {
				backends = append(backends, routeBackend{ref.Name, ref.Port.String()})
			}
		}
	}
	return backends
}

func newHTTPRouteList() *unstructured.UnstructuredList {
	return &unstructured.UnstructuredList{Object: map[string]any{"apiVersion": "gateway.networking.k8s.io/v1", "kind": "HTTPRouteList"}}
}

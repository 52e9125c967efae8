// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"cmp"
	"encoding/json"
	"regexp"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/ptr"
)

// ingressRule is a path that an Ingress or an HTTPRoute sends to a Service.
type ingressRule struct {
	// host is empty if the rule has none, or a wildcard.
	host, path string
	service    string
	port       networkingv1.ServiceBackendPort
	// hasOtherProtocol is true if an annotation says that the backend expects something other than plain HTTP.
	hasOtherProtocol bool
}

// literalPath matches the start of a path, up to a wildcard or a regular expression: /api of /api(/|$)(.*).
var literalPath = regexp.MustCompile(`^/(\.?[-/\w~])*`)

func newIngressRule(host, path, service string, port networkingv1.ServiceBackendPort) ingressRule {
	if strings.Contains(host, "*") {
		host = ""
	}
	return ingressRule{host: host, path: cmp.Or(literalPath.FindString(path), "/"), service: service, port: port}
}

func (r ingressRule) leadsTo(port servedPort) bool {
	if r.service != port.service.Name {
		return false
	}
	return r.port.Number == port.Port || (r.port.Name != "" && r.port.Name == port.Name)
}

func readIngressRules(manifests Manifests) (rules []ingressRule) {
	for _, ingress := range All[*networkingv1.Ingress](manifests) {
		rules = append(rules, rulesOfIngress(ingress)...)
	}
	for _, object := range All[*unstructured.Unstructured](manifests) {
		if object.GroupVersionKind().GroupKind() == (schema.GroupKind{Group: "gateway.networking.k8s.io", Kind: "HTTPRoute"}) {
			rules = append(rules, rulesOfHTTPRoute(object)...)
		}
	}
	return rules
}

func rulesOfIngress(ingress *networkingv1.Ingress) (rules []ingressRule) {
	add := func(host, path string, backend *networkingv1.IngressBackend) {
		if backend != nil && backend.Service != nil {
			r := newIngressRule(host, path, backend.Service.Name, backend.Service.Port)
			r.hasOtherProtocol = announcesOtherProtocol(ingress.Annotations)
			rules = append(rules, r)
		}
	}
	for _, r := range ingress.Spec.Rules {
		for _, path := range ptr.Deref(r.HTTP, networkingv1.HTTPIngressRuleValue{}).Paths {
			add(r.Host, path.Path, &path.Backend)
		}
	}
	add("", "/", ingress.Spec.DefaultBackend)
	return rules
}

// announcesOtherProtocol knows the annotations of ingress-nginx, and of the load balancer controllers of AWS and Azure.
func announcesOtherProtocol(annotations map[string]string) bool {
	for key, value := range annotations {
		_, name, _ := strings.Cut(key, "/")
		isOtherProtocol := strings.HasPrefix(name, "backend-protocol") && !strings.EqualFold(value, "HTTP") && value != "HTTP1"
		isPassthrough := name == "ssl-passthrough" && value == "true"
		if isOtherProtocol || isPassthrough {
			return true
		}
	}
	return false
}

// httpRoute has the fields that init needs. The module of the Gateway API would be a large dependency for them.
type httpRoute struct {
	Spec struct {
		Hostnames []string
		Rules     []struct {
			Matches     []struct{ Path struct{ Value string } }
			BackendRefs []struct {
				Name string
				Port int32
			}
		}
	}
}

func rulesOfHTTPRoute(object *unstructured.Unstructured) (rules []ingressRule) {
	var parsed httpRoute
	text, err := object.MarshalJSON()
	if err != nil || json.Unmarshal(text, &parsed) != nil {
		return nil // The API server will say what is wrong with it.
	}
	host := cmp.Or(parsed.Spec.Hostnames...)
	for _, r := range parsed.Spec.Rules {
		for _, backend := range r.BackendRefs {
			port := networkingv1.ServiceBackendPort{Number: backend.Port}
			for _, match := range r.Matches {
				rules = append(rules, newIngressRule(host, match.Path.Value, backend.Name, port))
			}
			if len(r.Matches) == 0 {
				rules = append(rules, newIngressRule(host, "/", backend.Name, port))
			}
		}
	}
	return rules
}

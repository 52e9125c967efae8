// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rulekinds_test

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/internal/workload/rulekinds"
)

func TestBackends(t *testing.T) {
	for _, c := range []struct{ kind, spec, want string }{
		{"Ingress", "{rules: [{host: shop.example.com, http: {paths: [{backend: {service: {name: shop, port: {number: 80}}}}]}}]}", "shop:80"},
		{"Ingress", "{defaultBackend: {service: {name: shop, port: {name: http}}}}", "shop:http"},
		{"HTTPRoute", "{parentRefs: [{name: shop, port: 443}], rules: [{backendRefs: [{name: shop, port: 81}, {name: api, port: 80}]}]}", "api:80 shop:81"},
		{"HTTPRoute", "{rules: [{backendRefs: [{name: shop, namespace: other, port: 80}, {name: shop, kind: Bucket, port: 80}]}]}", ""},
		{"VirtualService", "{http: [{route: [{destination: {host: shop.prod.svc.cluster.local, port: {number: 80}}}]}]}", "shop:80"},
		{"VirtualService", "{http: [{route: [{destination: {host: shop.other, port: {number: 80}}}]}]}", ""},
		{"IngressRoute", "{routes: [{services: [{name: shop, port: 80}, {name: shop, port: 80}]}]}", "shop:80"},
		{"NetworkPolicy", "{ingress: [{ports: [{name: shop, port: 80}]}]}", ""},
	} {
		route := &unstructured.Unstructured{}
		if err := yaml.Unmarshal([]byte("{metadata: {namespace: prod}, kind: "+c.kind+", spec: "+c.spec+"}"), route); err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(rulekinds.Backends(route), " "); got != c.want {
			t.Errorf("%s %s has the backends %q, want %q", c.kind, c.spec, got, c.want)
		}
	}
}

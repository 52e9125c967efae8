// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
)

func describeChecks(checks []v1alpha2.Check) string {
	var lines []string
	for _, check := range checks {
		line := check.Name + " " + check.Workload
		if request := check.HTTP; request != nil {
			line += fmt.Sprintf(":%s%s %s", &request.Port, request.Path, request.Statuses)
			for _, header := range request.HTTPHeaders {
				line += " " + header.Name + "=" + header.Value
			}
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, ", ")
}

func TestRouteChecks(t *testing.T) {
	both := server("web", "") + server("api", "")
	split := both + ingress("", "/", "web") + ingress("shop.example", "/api", "api")
	withPorts := func(ports string) string { return deployment("web") + serviceWith("web", "web", ports) }
	annotated := func(protocol string) string {
		annotation := "annotations: {nginx.ingress.kubernetes.io/backend-protocol: " + protocol + "}"
		return both + strings.Replace(ingress("", "/", "web"), "metadata: {", "metadata: {"+annotation+", ", 1)
	}
	const matches = "hostnames: [shop.example], rules: [{matches: [{path: {value: /items}}], backendRefs: [{name: api, port: 80}]}]"
	for _, row := range []struct{ name, input, routes, want string }{
		{"nothing known", both, "", ""},
		{"flag", both, "/ /items?a=1,b", "route web:http/ [200-299], route-2 web:http/items?a=1,b [200-299]"},
		{"flag with an Ingress", split, "/api/items /apidocs",
			"route api:http/api/items [200-299] Host=shop.example, route-2 web:http/apidocs [200-299]"},
		{"choice of a port", withPorts("{name: smtp, port: 25}, {name: http-metrics, port: 81}, {port: 80, targetPort: 3000}"), "/",
			"route web:3000/ [200-299]"},
		{"Ingress", split, "", "route web:http/ [200-499], route-2 api:http/api [200-499] Host=shop.example"},
		{"root among several paths", both + ingress("", "/static", "web") + ingress("", "/", "web"), "", "route web:http/ [200-499]"},
		{"wildcards", both + ingress("*.example", "/v1.0/shop(/|$)(.*)", "web"), "", "route web:http/v1.0/shop [200-499]"},
		{"HTTPRoute", both + gatewayRoute(matches), "", "route api:http/items [200-499] Host=shop.example"},
		{"Service of others", both + ingress("", "/", "wiki"), "", ""},
		{"HTTP backend", annotated("HTTP"), "", "route web:http/ [200-499]"},
		{"gRPC backend", annotated("GRPC"), "", ""},
		{"TLS port", withPorts("{name: https, port: 80, targetPort: http}") + ingress("", "/", "web"), "", ""},
	} {
		t.Run(row.name, func(t *testing.T) {
			release := parse(t, write(t, row.input, Options{Routes: strings.Fields(row.routes)}))
			checks := cmp.Or(release.Spec.Checks, &v1alpha2.Checks{})
			if got := describeChecks(checks.PostPromotion); got != row.want {
				t.Errorf("postPromotion has %q, want %q", got, row.want)
			}
			if got, want := describeChecks(checks.PrePromotion), strings.ReplaceAll(row.want, "route", "smoke"); got != want {
				t.Errorf("prePromotion has %q, want %q", got, want)
			}
		})
	}
}

func TestInPlaceEntryPointIsCheckedAfterThePromotion(t *testing.T) {
	options := Options{Routes: []string{"/"}, Required: approval.RequiredChecks{PrePromotion: []string{"ready"}}}
	text := write(t, recreated(server("web", ""))+server("api", "")+ingress("", "/", "web"), options)
	checks := parse(t, strings.ReplaceAll(text, "#   ", "  ")).Spec.Checks
	got := describeChecks(checks.PrePromotion) + "; " + describeChecks(checks.PostPromotion)
	if want := "ready api; route web:http/ [200-299], success-rate web, latency web"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestInvalidRoutes(t *testing.T) {
	for _, row := range []struct {
		input  string
		routes []string
		want   string
	}{
		{shop, []string{"items"}, "begin it with a slash"},
		{shop, slices.Repeat([]string{"/"}, maxRoutes+1), "at most 8 routes"},
		{deployment("shop"), []string{"/"}, "no Service has a plain HTTP port"},
		{deployment("shop") + serviceWith("shop", "shop", "{name: grpc, port: 80}"), []string{"/"}, "no Service has a plain HTTP port"},
	} {
		if got := write(t, row.input, Options{Routes: row.routes}); !strings.Contains(got, row.want) {
			t.Errorf("want %q in\n%s", row.want, got)
		}
	}
}

func TestChecksTakeTheProbeTimeout(t *testing.T) {
	for probe, want := range map[string][2]int32{
		"httpGet: {port: http}, timeoutSeconds: 1":    {0, 0},
		"httpGet: {port: http}, timeoutSeconds: 5":    {5, 0},
		"tcpSocket: {port: http}, timeoutSeconds: 10": {10, 10},
		"httpGet: {port: http}, timeoutSeconds: 600":  {300, 300},
		"exec: {command: [ready]}, timeoutSeconds: 5": {0, 0},
	} {
		checks := parse(t, write(t, server("web", "readinessProbe: {"+probe+"}, "), Options{Routes: []string{"/"}})).Spec.Checks
		for _, check := range []v1alpha2.Check{checks.PrePromotion[0], checks.PostPromotion[0]} {
			if got := [2]int32{check.TimeoutSeconds, check.PeriodSeconds}; got != want {
				t.Errorf("%s: check %s has the timeout and period %v, want %v", probe, check.Name, got, want)
			}
		}
	}
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/test/integration/harness"
)

// checkOfKind returns a check of one kind with more fields.
func checkOfKind(how string, more harness.FieldsOf) harness.FieldsOf {
	c := harness.FieldsOf{}
	if how != "prometheus" {
		c["port"] = int64(80)
	}
	for k, v := range more {
		c[k] = v
	}
	return harness.FieldsOf{"name": "smoke", how: c}
}

func authority(more harness.FieldsOf) harness.FieldsOf {
	c := harness.FieldsOf{"kind": "Secret", "name": "ca"}
	for k, v := range more {
		c[k] = v
	}
	return c
}

// metric returns a PrometheusCheck, which has no port.
func metric(more harness.FieldsOf) harness.FieldsOf {
	m := harness.FieldsOf{"address": "http://prometheus.monitoring.svc:9090", "query": "up", "min": "1"}
	for k, v := range more {
		m[k] = v
	}
	return m
}

const (
	clusterOnly = "address must be a Service in the cluster: write http://<service>.<namespace>.svc:<port>"
	withHTTPS   = "address and tls do not match: use https with tls, or http without tls"
	oneWay      = "a check needs exactly one of http, tcp, grpc, readinessProbe, prometheus, templateRef, job and jobRef"
	verified    = "tls needs either ca, or insecureSkipVerify: true to accept any certificate"
	named       = "ca needs serverName: add the name that the certificate is valid for"
	onlyShared  = "only a CheckTemplate can have httpHeaders and secretRef"
	ownHeader   = "the check sets this header itself: remove it"
)

// badCheck is a check that a rule of the schema refuses.
type badCheck struct {
	what  string
	check harness.FieldsOf
	says  string
}

func tlsRules(how string, more harness.FieldsOf) (bad []badCheck) {
	with := func(tls harness.FieldsOf) harness.FieldsOf {
		c := checkOfKind(how, more)
		c[how].(harness.FieldsOf)["tls"] = tls
		return c
	}
	return []badCheck{
		{how + " with TLS that verifies nothing", with(harness.FieldsOf{}), verified},
		{how + " with TLS that verifies both ways", with(harness.FieldsOf{"ca": authority(nil), "serverName": "a", "insecureSkipVerify": true}), verified},
		{how + " with TLS that only says that it verifies", with(harness.FieldsOf{"insecureSkipVerify": false}), verified},
		{how + " with TLS without a name", with(harness.FieldsOf{"ca": authority(nil)}), named},
	}
}

// invalidChecks returns invalid checks for every rule about checks.
func invalidChecks() []badCheck {
	bad := []badCheck{
		{"a check without a kind", harness.FieldsOf{"name": "smoke"}, oneWay},
		{"a check of two kinds", harness.FieldsOf{"name": "smoke", "http": harness.FieldsOf{"port": int64(80)}, "tcp": harness.FieldsOf{"port": int64(80)}}, oneWay},
		{"a timeout longer than the period", harness.FieldsOf{"name": "smoke", "tcp": harness.FieldsOf{"port": int64(80)}, "periodSeconds": int64(1), "timeoutSeconds": int64(2)}, "timeoutSeconds must not be longer than periodSeconds"},
		{"a body with GET", checkOfKind("http", harness.FieldsOf{"body": "x"}), "this method cannot have a body: set method to POST, PUT or PATCH, or remove body"},
		{"a body with DELETE", checkOfKind("http", harness.FieldsOf{"method": "DELETE", "body": "x"}), "this method cannot have a body: set method to POST, PUT or PATCH, or remove body"},
		{"HEAD with a body to contain", checkOfKind("http", harness.FieldsOf{"method": "HEAD", "bodyContains": "x"}), "the response to HEAD has no body: set method to GET, or remove bodyContains and bodyMatches"},
		{"HEAD with a body to match", checkOfKind("http", harness.FieldsOf{"method": "HEAD", "bodyMatches": "x"}), "the response to HEAD has no body: set method to GET, or remove bodyContains and bodyMatches"},
		{"a reversed range", checkOfKind("http", harness.FieldsOf{"statuses": []any{"299-200"}}), "a range must begin with the smaller status, for example 200-299"},
		{"a status without quotes", checkOfKind("http", harness.FieldsOf{"statuses": []any{int64(200)}}), `write the status in quotes, such as "200"`},
		{"a header of the connection", checkOfKind("http", harness.FieldsOf{"httpHeaders": []any{harness.FieldsOf{"name": "Transfer-Encoding", "value": "chunked"}}}), ownHeader},
	}
	bad = append(append(bad, tlsRules("http", nil)...), tlsRules("grpc", nil)...)
	bad = append(bad, tlsRules("prometheus", metric(harness.FieldsOf{"address": "https://prometheus.monitoring.svc"}))...)
	for _, address := range []string{
		"prometheus.monitoring.svc:9090", "http://prometheus:9090", "http://169.254.169.254/latest", "http://prometheus.monitoring:9090",
		"http://user:password@prometheus.monitoring.svc", "ftp://prometheus.monitoring.svc", "http://prometheus.monitoring.svc:0", "http://a.b.svc/x?y=z", "http://metadata.google.internal",
	} {
		bad = append(bad, badCheck{"the address " + address, checkOfKind("prometheus", metric(harness.FieldsOf{"address": address})), clusterOnly})
	}
	return append(bad,
		badCheck{"a query without limits", harness.FieldsOf{"name": "smoke", "prometheus": harness.FieldsOf{"address": "http://a.b.svc", "query": "up"}}, "the check accepts any result: write min, max or both"},
		badCheck{"an API", harness.FieldsOf{"name": "smoke", "templateRef": harness.FieldsOf{"name": "any"}, "api": harness.FieldsOf{"passes": "true"}}, "only a CheckTemplate can have api"},
		badCheck{"a tenant header", checkOfKind("prometheus", metric(harness.FieldsOf{"httpHeaders": []any{harness.FieldsOf{"name": "X-Scope-OrgID", "value": "a"}}})), onlyShared},
		badCheck{"a login", checkOfKind("prometheus", metric(harness.FieldsOf{"secretRef": harness.FieldsOf{"name": "login"}})), onlyShared},
		badCheck{"a query with a header of the connection", checkOfKind("prometheus", metric(harness.FieldsOf{"httpHeaders": []any{harness.FieldsOf{"name": "TE", "value": "a"}}})), ownHeader},
		badCheck{"an own query with the login of a CheckTemplate", harness.FieldsOf{"name": "smoke", "prometheus": metric(nil), "templateRef": harness.FieldsOf{"name": "errors"}}, oneWay},
		badCheck{"TLS with http", checkOfKind("prometheus", metric(harness.FieldsOf{"tls": harness.FieldsOf{"insecureSkipVerify": true}})), withHTTPS},
		badCheck{"https without TLS", checkOfKind("prometheus", metric(harness.FieldsOf{"address": "https://prometheus.monitoring.svc"})), withHTTPS},
	)
}

// checkCases returns cases with invalid checks for each place in the spec.
func checkCases() (cases []schemaCase) {
	for _, stage := range []string{"prePromotion", "postPromotion"} {
		for _, b := range invalidChecks() {
			cases = append(cases, schemaCase{b.what + ", " + stage, harness.Checks(stage, b.check), b.says})
		}
	}
	one := func(what string, c harness.FieldsOf, says string) {
		cases = append(cases, schemaCase{what, harness.Checks("prePromotion", c), says})
	}
	http := func(what, field string, value any, says string) {
		one(what, checkOfKind("http", harness.FieldsOf{field: value}), says)
	}
	header := func(name, value string) []any { return []any{harness.FieldsOf{"name": name, "value": value}} }
	http("an unknown method", "method", "FETCH", "http.method: Unsupported value")
	http("a header with a line break", "httpHeaders", header("X-A", "a\nb"), "http.httpHeaders[0].value")
	http("a header's name with a colon", "httpHeaders", header("X:A", "a"), "http.httpHeaders[0].name")
	http("too many headers", "httpHeaders", many(17, harness.FieldsOf{"name": "a", "value": "b"}), "must have at most 16 items")
	http("too long a body", "body", strings.Repeat("x", 8193), "http.body")
	http("an unknown status", "statuses", []any{"600"}, "http.statuses[0]")
	http("a status that is a class", "statuses", []any{"2xx"}, "http.statuses[0]")
	http("a status twice", "statuses", []any{"200", "200"}, "Duplicate value")
	http("too long a text", "bodyContains", strings.Repeat("x", 1025), "http.bodyContains")
	http("an invalid server name", "tls", harness.FieldsOf{"ca": authority(nil), "serverName": "a b"}, "http.tls.serverName")
	http("a CA of another kind", "tls", harness.FieldsOf{"ca": authority(harness.FieldsOf{"kind": "Pod"}), "serverName": "a"}, "http.tls.ca.kind: Unsupported value")
	http("sec/135 a path with a sentence in it", "path", "/a\u00a0b", "http.path")
	http("a CA's key that is a path", "tls", harness.FieldsOf{"ca": authority(harness.FieldsOf{"key": "../x"}), "serverName": "a"}, "http.tls.ca.key")
	one("a gRPC service with a space", checkOfKind("grpc", harness.FieldsOf{"service": "a b"}), "grpc.service")
	one("a limit with a unit", checkOfKind("prometheus", metric(harness.FieldsOf{"max": "1s"})), "prometheus.max")
	one("a limit that is no number", checkOfKind("prometheus", metric(harness.FieldsOf{"max": "NaN"})), "prometheus.max")
	one("no query", checkOfKind("prometheus", metric(harness.FieldsOf{"query": ""})), "prometheus.query")
	one("too long a query", checkOfKind("prometheus", metric(harness.FieldsOf{"query": strings.Repeat("x", 2049)})), "prometheus.query")
	one("grpc without a port", harness.FieldsOf{"name": "smoke", "grpc": harness.FieldsOf{"service": "a"}}, "grpc.port: Required value")
	one("tcp without a port", harness.FieldsOf{"name": "smoke", "tcp": harness.FieldsOf{}}, "tcp.port: Required value")
	for field, value := range map[string]int64{"timeoutSeconds": 4, "backoffLimit": 11, "ttlSecondsAfterFinished": 59} {
		one("a job with "+field+" out of bounds", harness.Running(harness.FieldsOf{field: value}), "job."+field)
	}
	one("a job without a template", harness.FieldsOf{"name": "e2e", "job": harness.FieldsOf{"backoffLimit": int64(1)}}, "job.template: Required value")
	one("a job with a template that is no object", harness.Running(harness.FieldsOf{"template": "x"}), "job.template")
	one("too late a first run", harness.FieldsOf{"name": "smoke", "tcp": harness.FieldsOf{"port": int64(80)}, "initialDelaySeconds": int64(3601)}, "initialDelaySeconds")
	return cases
}

// goodChecks returns valid checks.
func goodChecks() map[string]func(*unstructured.Unstructured) {
	good := map[string]func(*unstructured.Unstructured){}
	for what, c := range map[string]harness.FieldsOf{
		"tcp":              checkOfKind("tcp", nil),
		"a named tcp port": checkOfKind("tcp", harness.FieldsOf{"port": "http"}),
		"all of http": checkOfKind("http", harness.FieldsOf{
			"method": "POST", "body": "{}", "httpHeaders": []any{harness.FieldsOf{"name": "Host", "value": "shop.example"}, harness.FieldsOf{"name": "X-A", "value": ""}},
			"statuses": []any{"200", "201-299"}, "bodyContains": "UP", "bodyMatches": "^.*UP.*$", "path": "/a?b=c",
			"tls": harness.FieldsOf{"serverName": "shop.internal", "ca": authority(harness.FieldsOf{"key": "tls.crt"})},
		}),
		"grpc":        checkOfKind("grpc", nil),
		"all of grpc": checkOfKind("grpc", harness.FieldsOf{"service": "shop.v1.Shop", "tls": harness.FieldsOf{"serverName": "shop.internal", "ca": authority(nil)}}),
		"prometheus":  checkOfKind("prometheus", metric(nil)),
		"all of prometheus": checkOfKind("prometheus", metric(harness.FieldsOf{
			"address": "https://thanos-query.monitoring.svc.cluster.local:10902/prefix", "query": `sum(rate(errors{pod=~"${pods}"}[1m]))`,
			"max": "-0.01", "tls": harness.FieldsOf{"insecureSkipVerify": true},
		})),
		"a template":      {"name": "errors", "templateRef": harness.FieldsOf{"name": "errors"}},
		"job":             harness.Running(nil),
		"all of job":      harness.Running(harness.FieldsOf{"timeoutSeconds": int64(86400), "backoffLimit": int64(10), "ttlSecondsAfterFinished": int64(604800)}),
		"HEAD":            checkOfKind("http", harness.FieldsOf{"method": "HEAD"}),
		"any certificate": checkOfKind("http", harness.FieldsOf{"tls": harness.FieldsOf{"insecureSkipVerify": true}}),
		"all of the times": {"name": "smoke", "tcp": harness.FieldsOf{"port": int64(80)}, "initialDelaySeconds": int64(1), "periodSeconds": int64(3600),
			"timeoutSeconds": int64(300), "successThreshold": int64(2), "failureThreshold": int64(100)},
	} {
		good["a check: "+what] = harness.Checks("prePromotion", c)
	}
	good["a job after the switch"] = harness.Checks("postPromotion", harness.Running(nil))
	return good
}

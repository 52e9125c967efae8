// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

type fieldsOf = map[string]any

// checkOfKind returns a check of one kind with more fields.
func checkOfKind(how string, more fieldsOf) fieldsOf {
	c := fieldsOf{}
	if how != "prometheus" {
		c["port"] = int64(80)
	}
	for k, v := range more {
		c[k] = v
	}
	return fieldsOf{"name": "smoke", how: c}
}

func authority(more fieldsOf) fieldsOf {
	c := fieldsOf{"kind": "Secret", "name": "ca"}
	for k, v := range more {
		c[k] = v
	}
	return c
}

// metric returns a PrometheusCheck, which has no port.
func metric(more fieldsOf) fieldsOf {
	m := fieldsOf{"address": "http://prometheus.monitoring.svc:9090", "query": "up", "min": "1"}
	for k, v := range more {
		m[k] = v
	}
	return m
}

// running returns a check with a Job, which has no port.
func running(more fieldsOf) fieldsOf {
	j := fieldsOf{"template": fieldsOf{"spec": fieldsOf{"containers": []any{fieldsOf{"name": "test", "image": "registry/test:v1"}}}}}
	for k, v := range more {
		j[k] = v
	}
	return fieldsOf{"name": "e2e", "job": j}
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
	check fieldsOf
	says  string
}

func tlsRules(how string, more fieldsOf) (bad []badCheck) {
	with := func(tls fieldsOf) fieldsOf {
		c := checkOfKind(how, more)
		c[how].(fieldsOf)["tls"] = tls
		return c
	}
	return []badCheck{
		{how + " with TLS that verifies nothing", with(fieldsOf{}), verified},
		{how + " with TLS that verifies both ways", with(fieldsOf{"ca": authority(nil), "serverName": "a", "insecureSkipVerify": true}), verified},
		{how + " with TLS that only says that it verifies", with(fieldsOf{"insecureSkipVerify": false}), verified},
		{how + " with TLS without a name", with(fieldsOf{"ca": authority(nil)}), named},
	}
}

// invalidChecks returns invalid checks for every rule about checks.
func invalidChecks() []badCheck {
	bad := []badCheck{
		{"a check without a kind", fieldsOf{"name": "smoke"}, oneWay},
		{"a check of two kinds", fieldsOf{"name": "smoke", "http": fieldsOf{"port": int64(80)}, "tcp": fieldsOf{"port": int64(80)}}, oneWay},
		{"a timeout longer than the period", fieldsOf{"name": "smoke", "tcp": fieldsOf{"port": int64(80)}, "periodSeconds": int64(1), "timeoutSeconds": int64(2)}, "timeoutSeconds must not be longer than periodSeconds"},
		{"a body with GET", checkOfKind("http", fieldsOf{"body": "x"}), "this method cannot have a body: set method to POST, PUT or PATCH, or remove body"},
		{"a body with DELETE", checkOfKind("http", fieldsOf{"method": "DELETE", "body": "x"}), "this method cannot have a body: set method to POST, PUT or PATCH, or remove body"},
		{"HEAD with a body to contain", checkOfKind("http", fieldsOf{"method": "HEAD", "bodyContains": "x"}), "the response to HEAD has no body: set method to GET, or remove bodyContains and bodyMatches"},
		{"HEAD with a body to match", checkOfKind("http", fieldsOf{"method": "HEAD", "bodyMatches": "x"}), "the response to HEAD has no body: set method to GET, or remove bodyContains and bodyMatches"},
		{"a reversed range", checkOfKind("http", fieldsOf{"statuses": []any{"299-200"}}), "a range must begin with the smaller status, for example 200-299"},
		{"a status without quotes", checkOfKind("http", fieldsOf{"statuses": []any{int64(200)}}), `write the status in quotes, such as "200"`},
		{"a header of the connection", checkOfKind("http", fieldsOf{"httpHeaders": []any{fieldsOf{"name": "Transfer-Encoding", "value": "chunked"}}}), ownHeader},
	}
	bad = append(append(bad, tlsRules("http", nil)...), tlsRules("grpc", nil)...)
	bad = append(bad, tlsRules("prometheus", metric(fieldsOf{"address": "https://prometheus.monitoring.svc"}))...)
	for _, address := range []string{
		"prometheus.monitoring.svc:9090", "http://prometheus:9090", "http://169.254.169.254/latest", "http://prometheus.monitoring:9090",
		"http://user:password@prometheus.monitoring.svc", "ftp://prometheus.monitoring.svc", "http://prometheus.monitoring.svc:0", "http://a.b.svc/x?y=z", "http://metadata.google.internal",
	} {
		bad = append(bad, badCheck{"the address " + address, checkOfKind("prometheus", metric(fieldsOf{"address": address})), clusterOnly})
	}
	return append(bad,
		badCheck{"a query without limits", fieldsOf{"name": "smoke", "prometheus": fieldsOf{"address": "http://a.b.svc", "query": "up"}}, "the check accepts any result: write min, max or both"},
		badCheck{"an API", fieldsOf{"name": "smoke", "templateRef": fieldsOf{"name": "any"}, "api": fieldsOf{"passes": "true"}}, "only a CheckTemplate can have api"},
		badCheck{"a tenant header", checkOfKind("prometheus", metric(fieldsOf{"httpHeaders": []any{fieldsOf{"name": "X-Scope-OrgID", "value": "a"}}})), onlyShared},
		badCheck{"a login", checkOfKind("prometheus", metric(fieldsOf{"secretRef": fieldsOf{"name": "login"}})), onlyShared},
		badCheck{"a query with a header of the connection", checkOfKind("prometheus", metric(fieldsOf{"httpHeaders": []any{fieldsOf{"name": "TE", "value": "a"}}})), ownHeader},
		badCheck{"an own query with the login of a CheckTemplate", fieldsOf{"name": "smoke", "prometheus": metric(nil), "templateRef": fieldsOf{"name": "errors"}}, oneWay},
		badCheck{"TLS with http", checkOfKind("prometheus", metric(fieldsOf{"tls": fieldsOf{"insecureSkipVerify": true}})), withHTTPS},
		badCheck{"https without TLS", checkOfKind("prometheus", metric(fieldsOf{"address": "https://prometheus.monitoring.svc"})), withHTTPS},
	)
}

// checkCases returns cases with invalid checks for each place in the spec.
func checkCases() (cases []schemaCase) {
	for _, stage := range []string{"prePromotion", "postPromotion"} {
		for _, b := range invalidChecks() {
			cases = append(cases, schemaCase{b.what + ", " + stage, checks(stage, b.check), b.says})
		}
	}
	one := func(what string, c fieldsOf, says string) {
		cases = append(cases, schemaCase{what, checks("prePromotion", c), says})
	}
	http := func(what, field string, value any, says string) {
		one(what, checkOfKind("http", fieldsOf{field: value}), says)
	}
	header := func(name, value string) []any { return []any{fieldsOf{"name": name, "value": value}} }
	http("an unknown method", "method", "FETCH", "http.method: Unsupported value")
	http("a header with a line break", "httpHeaders", header("X-A", "a\nb"), "http.httpHeaders[0].value")
	http("a header's name with a colon", "httpHeaders", header("X:A", "a"), "http.httpHeaders[0].name")
	http("too many headers", "httpHeaders", many(17, fieldsOf{"name": "a", "value": "b"}), "must have at most 16 items")
	http("too long a body", "body", strings.Repeat("x", 8193), "http.body")
	http("an unknown status", "statuses", []any{"600"}, "http.statuses[0]")
	http("a status that is a class", "statuses", []any{"2xx"}, "http.statuses[0]")
	http("a status twice", "statuses", []any{"200", "200"}, "Duplicate value")
	http("too long a text", "bodyContains", strings.Repeat("x", 1025), "http.bodyContains")
	http("an invalid server name", "tls", fieldsOf{"ca": authority(nil), "serverName": "a b"}, "http.tls.serverName")
	http("a CA of another kind", "tls", fieldsOf{"ca": authority(fieldsOf{"kind": "Pod"}), "serverName": "a"}, "http.tls.ca.kind: Unsupported value")
	http("sec/135 a path with a sentence in it", "path", "/a\u00a0b", "http.path")
	http("a CA's key that is a path", "tls", fieldsOf{"ca": authority(fieldsOf{"key": "../x"}), "serverName": "a"}, "http.tls.ca.key")
	one("a gRPC service with a space", checkOfKind("grpc", fieldsOf{"service": "a b"}), "grpc.service")
	one("a limit with a unit", checkOfKind("prometheus", metric(fieldsOf{"max": "1s"})), "prometheus.max")
	one("a limit that is no number", checkOfKind("prometheus", metric(fieldsOf{"max": "NaN"})), "prometheus.max")
	one("no query", checkOfKind("prometheus", metric(fieldsOf{"query": ""})), "prometheus.query")
	one("too long a query", checkOfKind("prometheus", metric(fieldsOf{"query": strings.Repeat("x", 2049)})), "prometheus.query")
	one("grpc without a port", fieldsOf{"name": "smoke", "grpc": fieldsOf{"service": "a"}}, "grpc.port: Required value")
	one("tcp without a port", fieldsOf{"name": "smoke", "tcp": fieldsOf{}}, "tcp.port: Required value")
	for field, value := range map[string]int64{"timeoutSeconds": 4, "backoffLimit": 11, "ttlSecondsAfterFinished": 59} {
		one("a job with "+field+" out of bounds", running(fieldsOf{field: value}), "job."+field)
	}
	one("a job without a template", fieldsOf{"name": "e2e", "job": fieldsOf{"backoffLimit": int64(1)}}, "job.template: Required value")
	one("a job with a template that is no object", running(fieldsOf{"template": "x"}), "job.template")
	one("too late a first run", fieldsOf{"name": "smoke", "tcp": fieldsOf{"port": int64(80)}, "initialDelaySeconds": int64(3601)}, "initialDelaySeconds")
	return cases
}

// goodChecks returns valid checks.
func goodChecks() map[string]func(*unstructured.Unstructured) {
	good := map[string]func(*unstructured.Unstructured){}
	for what, c := range map[string]fieldsOf{
		"tcp":              checkOfKind("tcp", nil),
		"a named tcp port": checkOfKind("tcp", fieldsOf{"port": "http"}),
		"all of http": checkOfKind("http", fieldsOf{
			"method": "POST", "body": "{}", "httpHeaders": []any{fieldsOf{"name": "Host", "value": "shop.example"}, fieldsOf{"name": "X-A", "value": ""}},
			"statuses": []any{"200", "201-299"}, "bodyContains": "UP", "bodyMatches": "^.*UP.*$", "path": "/a?b=c",
			"tls": fieldsOf{"serverName": "shop.internal", "ca": authority(fieldsOf{"key": "tls.crt"})},
		}),
		"grpc":        checkOfKind("grpc", nil),
		"all of grpc": checkOfKind("grpc", fieldsOf{"service": "shop.v1.Shop", "tls": fieldsOf{"serverName": "shop.internal", "ca": authority(nil)}}),
		"prometheus":  checkOfKind("prometheus", metric(nil)),
		"all of prometheus": checkOfKind("prometheus", metric(fieldsOf{
			"address": "https://thanos-query.monitoring.svc.cluster.local:10902/prefix", "query": `sum(rate(errors{pod=~"${pods}"}[1m]))`,
			"max": "-0.01", "tls": fieldsOf{"insecureSkipVerify": true},
		})),
		"a template":      {"name": "errors", "templateRef": fieldsOf{"name": "errors"}},
		"job":             running(nil),
		"all of job":      running(fieldsOf{"timeoutSeconds": int64(86400), "backoffLimit": int64(10), "ttlSecondsAfterFinished": int64(604800)}),
		"HEAD":            checkOfKind("http", fieldsOf{"method": "HEAD"}),
		"any certificate": checkOfKind("http", fieldsOf{"tls": fieldsOf{"insecureSkipVerify": true}}),
		"all of the times": {"name": "smoke", "tcp": fieldsOf{"port": int64(80)}, "initialDelaySeconds": int64(1), "periodSeconds": int64(3600),
			"timeoutSeconds": int64(300), "successThreshold": int64(2), "failureThreshold": int64(100)},
	} {
		good["a check: "+what] = checks("prePromotion", c)
	}
	good["a job after the switch"] = checks("postPromotion", running(nil))
	return good
}

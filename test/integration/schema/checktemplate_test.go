// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"maps"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/test/integration/harness"
)

func TestCheckTemplateSchema(t *testing.T) {
	plane := harness.PolicyPool.Join(t)
	query := func(more harness.FieldsOf) func(*unstructured.Unstructured) {
		return harness.Set("spec.prometheus", metric(more))
	}
	header := func(name string) harness.FieldsOf {
		return harness.FieldsOf{"httpHeaders": []any{harness.FieldsOf{"name": name, "value": "a"}}}
	}
	only := func(kind string, fields harness.FieldsOf) func(*unstructured.Unstructured) {
		fields["port"] = "http"
		return harness.Set("spec", harness.FieldsOf{kind: fields})
	}
	api := func(more harness.FieldsOf) func(*unstructured.Unstructured) {
		fields := harness.FieldsOf{"url": "https://tickets.example.com/${ticket}", "passes": "answer.approved"}
		maps.Copy(fields, more)
		return harness.Set("spec", harness.FieldsOf{"api": fields})
	}
	const outside = "an address outside the cluster needs a verified certificate"
	refusals := tryCases(t, plane, harness.Object(t, harness.TemplateText), []schemaCase{
		{"no test", harness.Set("spec", harness.FieldsOf{}), "a CheckTemplate needs exactly one of"},
		{"two tests", harness.Set("spec.tcp", harness.FieldsOf{"port": "http"}), "a CheckTemplate needs exactly one of"},
		{"a timeout beyond the period", harness.Set("spec.timeoutSeconds", int64(6)), "timeoutSeconds must not be longer than periodSeconds"},
		{"a Job with a threshold", harness.Set("spec", harness.FieldsOf{"job": harness.Running(nil)["job"], "failureThreshold": int64(2)}), "a job runs once"},
		{"a body with GET", only("http", harness.FieldsOf{"body": "x"}), "this method cannot have a body"},
		{"HEAD with a body", only("http", harness.FieldsOf{"method": "HEAD", "bodyContains": "x"}), "the response to HEAD has no body"},
		{"a reversed range", only("http", harness.FieldsOf{"statuses": []any{"299-200"}}), "a range must begin with the smaller status"},
		{"a status without quotes", only("http", harness.FieldsOf{"statuses": []any{int64(200)}}), `write the status in quotes, such as "200"`},
		{"HTTP with a header of the connection", only("http", header("TE")), ownHeader},
		{"HTTPS without a way to verify", only("http", harness.FieldsOf{"tls": harness.FieldsOf{}}), verified},
		{"HTTPS with a CA without a name", only("http", harness.FieldsOf{"tls": harness.FieldsOf{"ca": authority(nil)}}), named},
		{"gRPC without a way to verify", only("grpc", harness.FieldsOf{"tls": harness.FieldsOf{}}), verified},
		{"gRPC with a CA without a name", only("grpc", harness.FieldsOf{"tls": harness.FieldsOf{"ca": authority(nil)}}), named},
		{"an address outside the cluster with http", query(harness.FieldsOf{"address": "http://example.com"}), outside},
		{"an address outside the cluster with any certificate", query(harness.FieldsOf{"address": "https://example.com", "tls": harness.FieldsOf{"insecureSkipVerify": true}}), outside},
		{"a login in the address", query(harness.FieldsOf{"address": "https://me:secret@example.com"}), "put credentials in secretRef"},
		{"a login in a header", query(header("Authorization")), "all teams can read a CheckTemplate"},
		{"a header of the connection", query(header("TE")), ownHeader},
		{"TLS with http", query(harness.FieldsOf{"tls": harness.FieldsOf{"insecureSkipVerify": true}}), withHTTPS},
		{"an API with a short period", harness.All(api(nil), harness.Set("spec.periodSeconds", int64(9))), "vendor APIs are rate-limited"},
		{"an API with a placeholder in the host", api(harness.FieldsOf{"url": "https://${namespace}.example.com"}), "with placeholders only in the path"},
		{"an API outside the cluster with http", api(harness.FieldsOf{"url": "http://example.com"}), "a url outside the cluster needs a verified certificate"},
		{"an API with TLS and http", api(harness.FieldsOf{"url": "http://a.b.svc", "tls": harness.FieldsOf{"insecureSkipVerify": true}}), "url and tls do not match"},
		{"an API with a login in a header", api(header("Authorization")), "name it in headersFrom"},
		{"an API with a header of the connection", api(header("TE")), ownHeader},
		{"an API without a way to verify", api(harness.FieldsOf{"tls": harness.FieldsOf{}}), verified},
		{"an API with a CA without a name", api(harness.FieldsOf{"tls": harness.FieldsOf{"ca": authority(nil)}}), named},
		{"no limit", harness.Drop("spec.prometheus.min"), "the check accepts any result: write min, max or both"},
		{"TLS without a way to verify", query(harness.FieldsOf{"address": "https://prometheus.monitoring.svc", "tls": harness.FieldsOf{}}), verified},
		{"a CA without a name", query(harness.FieldsOf{"address": "https://prometheus.monitoring.svc", "tls": harness.FieldsOf{"ca": authority(nil)}}), named},
	}, map[string]func(*unstructured.Unstructured){
		"as it is": func(*unstructured.Unstructured) {}, "a tenant header": query(header("X-Scope-OrgID")),
		"api": api(nil), "http": only("http", harness.FieldsOf{}), "tcp": only("tcp", harness.FieldsOf{}), "grpc": only("grpc", harness.FieldsOf{}),
		"a login outside the cluster": query(harness.FieldsOf{"address": "https://metrics.example.com/prometheus", "secretRef": harness.FieldsOf{"name": "login"}}),
	})
	wantsEveryRuleTested(t, "checktemplates", refusals)
}

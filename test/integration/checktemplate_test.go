// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"encoding/pem"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

const templateText = `
apiVersion: countersign.dev/v1alpha2
kind: CheckTemplate
metadata: {name: checked}
spec: {prometheus: {address: "http://prometheus.monitoring.svc:9090", query: up, min: "1"}}
`

func TestCheckTemplateSchema(t *testing.T) {
	plane := policyPool.join(t)
	query := func(more fieldsOf) func(*unstructured.Unstructured) { return set("spec.prometheus", metric(more)) }
	header := func(name string) fieldsOf {
		return fieldsOf{"httpHeaders": []any{fieldsOf{"name": name, "value": "a"}}}
	}
	only := func(kind string, fields fieldsOf) func(*unstructured.Unstructured) {
		fields["port"] = "http"
		return set("spec", fieldsOf{kind: fields})
	}
	api := func(more fieldsOf) func(*unstructured.Unstructured) {
		fields := fieldsOf{"url": "https://tickets.example.com/${ticket}", "passes": "answer.approved"}
		maps.Copy(fields, more)
		return set("spec", fieldsOf{"api": fields})
	}
	const outside = "an address outside the cluster needs a verified certificate"
	refusals := tryCases(t, plane, object(t, templateText), []schemaCase{
		{"no test", set("spec", fieldsOf{}), "a CheckTemplate needs exactly one of"},
		{"two tests", set("spec.tcp", fieldsOf{"port": "http"}), "a CheckTemplate needs exactly one of"},
		{"a timeout beyond the period", set("spec.timeoutSeconds", int64(6)), "timeoutSeconds must not be longer than periodSeconds"},
		{"a Job with a threshold", set("spec", fieldsOf{"job": running(nil)["job"], "failureThreshold": int64(2)}), "a job runs once"},
		{"a body with GET", only("http", fieldsOf{"body": "x"}), "this method cannot have a body"},
		{"HEAD with a body", only("http", fieldsOf{"method": "HEAD", "bodyContains": "x"}), "the response to HEAD has no body"},
		{"a reversed range", only("http", fieldsOf{"statuses": []any{"299-200"}}), "a range must begin with the smaller status"},
		{"a status without quotes", only("http", fieldsOf{"statuses": []any{int64(200)}}), `write the status in quotes, such as "200"`},
		{"HTTP with a header of the connection", only("http", header("TE")), ownHeader},
		{"HTTPS without a way to verify", only("http", fieldsOf{"tls": fieldsOf{}}), verified},
		{"HTTPS with a CA without a name", only("http", fieldsOf{"tls": fieldsOf{"ca": authority(nil)}}), named},
		{"gRPC without a way to verify", only("grpc", fieldsOf{"tls": fieldsOf{}}), verified},
		{"gRPC with a CA without a name", only("grpc", fieldsOf{"tls": fieldsOf{"ca": authority(nil)}}), named},
		{"an address outside the cluster with http", query(fieldsOf{"address": "http://example.com"}), outside},
		{"an address outside the cluster with any certificate", query(fieldsOf{"address": "https://example.com", "tls": fieldsOf{"insecureSkipVerify": true}}), outside},
		{"a login in the address", query(fieldsOf{"address": "https://me:secret@example.com"}), "put credentials in secretRef"},
		{"a login in a header", query(header("Authorization")), "all teams can read a CheckTemplate"},
		{"a header of the connection", query(header("TE")), ownHeader},
		{"TLS with http", query(fieldsOf{"tls": fieldsOf{"insecureSkipVerify": true}}), withHTTPS},
		{"an API with a short period", all(api(nil), set("spec.periodSeconds", int64(9))), "vendor APIs are rate-limited"},
		{"an API with a placeholder in the host", api(fieldsOf{"url": "https://${namespace}.example.com"}), "with placeholders only in the path"},
		{"an API outside the cluster with http", api(fieldsOf{"url": "http://example.com"}), "a url outside the cluster needs a verified certificate"},
		{"an API with TLS and http", api(fieldsOf{"url": "http://a.b.svc", "tls": fieldsOf{"insecureSkipVerify": true}}), "url and tls do not match"},
		{"an API with a login in a header", api(header("Authorization")), "name it in headersFrom"},
		{"an API with a header of the connection", api(header("TE")), ownHeader},
		{"an API without a way to verify", api(fieldsOf{"tls": fieldsOf{}}), verified},
		{"an API with a CA without a name", api(fieldsOf{"tls": fieldsOf{"ca": authority(nil)}}), named},
		{"no limit", drop("spec.prometheus.min"), "the check accepts any result: write min, max or both"},
		{"TLS without a way to verify", query(fieldsOf{"address": "https://prometheus.monitoring.svc", "tls": fieldsOf{}}), verified},
		{"a CA without a name", query(fieldsOf{"address": "https://prometheus.monitoring.svc", "tls": fieldsOf{"ca": authority(nil)}}), named},
	}, map[string]func(*unstructured.Unstructured){
		"as it is": func(*unstructured.Unstructured) {}, "a tenant header": query(header("X-Scope-OrgID")),
		"api": api(nil), "http": only("http", fieldsOf{}), "tcp": only("tcp", fieldsOf{}), "grpc": only("grpc", fieldsOf{}),
		"a login outside the cluster": query(fieldsOf{"address": "https://metrics.example.com/prometheus", "secretRef": fieldsOf{"name": "login"}}),
	})
	wantsEveryRuleTested(t, "checktemplates", refusals)
}

// TestCheckTemplate checks that people approve the query of a CheckTemplate, and that the active
// revision keeps it.
func TestCheckTemplate(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	template := object(t, templateText)
	template.SetName(s.Namespace)
	s.Apply(t, "dev", s.manifest(t, "v1", set("spec.checks", fieldsOf{
		"postPromotion": []any{fieldsOf{"name": "errors", "templateRef": fieldsOf{"name": s.Namespace}}},
	})))
	s.Await(t, "the status says what is missing", func(r *v1alpha2.Release) bool {
		return strings.Contains(r.Status.WaitingFor, "CheckTemplate "+s.Namespace+" does not exist")
	})
	s.install(t, template)
	first := s.AwaitTested(t)
	s.Approve(t, "alice", first)
	if _, err := s.admin.of(template).Patch(framework.Context(), s.Namespace, types.MergePatchType, []byte(`{"spec":{"prometheus":{"query":"vector(1)"}}}`), metav1.PatchOptions{}); err != nil {
		t.Fatal(err)
	}
	second := s.awaitNewDigest(t, first)
	framework.ExpectDenied(t, "a vote for the earlier query", s.TryApprove(t, "bob", first), "which is not the current candidate")
	active := s.PromoteCandidate(t, second).Status.Active
	if c := active.PostPromotion; len(c) != 1 || c[0].Prometheus == nil || c[0].Prometheus.Query != "vector(1)" {
		t.Errorf("the active revision has the checks %+v", c)
	}
}

// TestPrometheusWithLogin queries a server outside the cluster, with a login and a tenant header. It answers like a
// Prometheus that scrapes only some Pods, and for which "or vector(0)" always has a result.
func TestPrometheusWithLogin(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	var scraped, failing atomic.Bool
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		result := `{"value":[1,"0"]}`
		switch own := strings.HasSuffix(r.FormValue("query"), "or vector(0)"); {
		case r.Header.Get("Authorization") != "Bearer hidden" || r.Header.Get("X-Scope-OrgID") != s.Namespace:
			w.WriteHeader(http.StatusUnauthorized)
		case !own && !scraped.Load():
			result = ""
		case !own || failing.Load():
			result = `{"value":[1,"2"]}`
		}
		_, _ = io.WriteString(w, `{"status":"success","data":{"resultType":"vector","result":[`+result+`]}}`)
	}))
	t.Cleanup(server.Close)
	login := object(t, "apiVersion: v1\nkind: Secret\nmetadata: {namespace: countersign-system, name: "+s.Namespace+"}")
	set("stringData", fieldsOf{"token": "hidden", "ca.crt": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))})(login)
	template := object(t, templateText)
	template.SetName(s.Namespace)
	set("spec.prometheus", fieldsOf{
		"address": server.URL, "query": `sum(rate(errors_total{pod=~"${pods}"}[1m])) or vector(0)`, "max": "0.1",
		"httpHeaders": []any{fieldsOf{"name": "X-Scope-OrgID", "value": "${namespace}"}}, "secretRef": fieldsOf{"name": s.Namespace},
		"tls": fieldsOf{"serverName": "example.com", "ca": fieldsOf{"kind": "Secret", "name": s.Namespace}},
	})(template)
	s.install(t, login, template)
	check := fieldsOf{"name": "e2e", "templateRef": fieldsOf{"name": s.Namespace}, "periodSeconds": int64(2), "timeoutSeconds": int64(2),
		"failureThreshold": int64(1)}
	unscraped := func(r *v1alpha2.Release) bool {
		c := checkOf(r)
		return c != nil && c.State == v1alpha2.CheckInconclusive && strings.Contains(c.Message, "no data about the tested Pods")
	}

	s.Apply(t, "dev", s.manifest(t, "v1", checks("prePromotion", check)))
	s.Await(t, "the query does not pass without data", unscraped)
	scraped.Store(true)
	first := s.AwaitTested(t)
	s.PromoteCandidate(t, first)

	scraped.Store(false)
	failing.Store(true)
	s.Promote(t, "v2", withEdits(checks("postPromotion", check)))
	rel := s.Await(t, "the query does not fail without data", func(r *v1alpha2.Release) bool {
		return unscraped(r) && checkOf(r).Stage == v1alpha2.StagePostPromotion
	})
	if a := rel.Status.Active; a.Digest == first || a.ObservedSeconds > 0 || a.ObservedTime != nil {
		t.Errorf("without data, the active revision is %+v", a)
	}
	scraped.Store(true)
	s.AwaitActive(t, first)
}

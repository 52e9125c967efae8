// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package workloads

import (
	"encoding/pem"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestCheckTemplate checks that people approve the query of a CheckTemplate, and that the active
// revision keeps it.
func TestCheckTemplate(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	template := harness.Object(t, harness.TemplateText)
	template.SetName(s.Namespace)
	s.Apply(t, "dev", s.ManifestInGit(t, "v1", harness.Set("spec.checks", harness.FieldsOf{
		"postPromotion": []any{harness.FieldsOf{"name": "errors", "templateRef": harness.FieldsOf{"name": s.Namespace}}},
	})))
	s.Await(t, "the status says what is missing", func(r *v1alpha2.Release) bool {
		return strings.Contains(r.Status.WaitingFor, "CheckTemplate "+s.Namespace+" does not exist")
	})
	s.InstallObjects(t, template)
	first := s.AwaitTested(t)
	s.Approve(t, "alice", first)
	if _, err := s.Admin.Of(template).Patch(framework.Context(), s.Namespace, types.MergePatchType, []byte(`{"spec":{"prometheus":{"query":"vector(1)"}}}`), metav1.PatchOptions{}); err != nil {
		t.Fatal(err)
	}
	second := s.AwaitNewDigest(t, first)
	framework.ExpectDenied(t, "a vote for the earlier query", s.TryApprove(t, "bob", first), "which is not the current candidate")
	active := s.PromoteCandidate(t, second).Status.Active
	if c := active.PostPromotion; len(c) != 1 || c[0].Prometheus == nil || c[0].Prometheus.Query != "vector(1)" {
		t.Errorf("the active revision has the checks %+v", c)
	}
}

// TestPrometheusWithLogin queries a server outside the cluster, with a login and a tenant header. It answers like a
// Prometheus that scrapes only some Pods, and for which "or vector(0)" always has a result.
func TestPrometheusWithLogin(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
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
	login := harness.Object(t, "apiVersion: v1\nkind: Secret\nmetadata: {namespace: countersign-system, name: "+s.Namespace+"}")
	harness.Set("stringData", harness.FieldsOf{"token": "hidden", "ca.crt": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))})(login)
	template := harness.Object(t, harness.TemplateText)
	template.SetName(s.Namespace)
	harness.Set("spec.prometheus", harness.FieldsOf{
		"address": server.URL, "query": `sum(rate(errors_total{pod=~"${pods}"}[1m])) or vector(0)`, "max": "0.1",
		"httpHeaders": []any{harness.FieldsOf{"name": "X-Scope-OrgID", "value": "${namespace}"}}, "secretRef": harness.FieldsOf{"name": s.Namespace},
		"tls": harness.FieldsOf{"serverName": "example.com", "ca": harness.FieldsOf{"kind": "Secret", "name": s.Namespace}},
	})(template)
	s.InstallObjects(t, login, template)
	check := harness.FieldsOf{"name": "e2e", "templateRef": harness.FieldsOf{"name": s.Namespace}, "periodSeconds": int64(2), "timeoutSeconds": int64(2),
		"failureThreshold": int64(1)}
	unscraped := func(r *v1alpha2.Release) bool {
		c := harness.CheckOf(r)
		return c != nil && c.State == v1alpha2.CheckInconclusive && strings.Contains(c.Message, "no data about the tested Pods")
	}

	s.Apply(t, "dev", s.ManifestInGit(t, "v1", harness.Checks("prePromotion", check)))
	s.Await(t, "the query does not pass without data", unscraped)
	scraped.Store(true)
	first := s.AwaitTested(t)
	s.PromoteCandidate(t, first)

	scraped.Store(false)
	failing.Store(true)
	s.Promote(t, "v2", harness.WithEdits(harness.Checks("postPromotion", check)))
	rel := s.Await(t, "the query does not fail without data", func(r *v1alpha2.Release) bool {
		return unscraped(r) && harness.CheckOf(r).Stage == v1alpha2.StagePostPromotion
	})
	if a := rel.Status.Active; a.Digest == first || a.ObservedSeconds > 0 || a.ObservedTime != nil {
		t.Errorf("without data, the active revision is %+v", a)
	}
	scraped.Store(true)
	s.AwaitActive(t, first)
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package web

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/countersign/countersign/test/framework"
)

// pageOfTerm has the terms that a Kubernetes engineer searches for, each with the page that must come first.
var pageOfTerm = map[string]string{
	"air-gapped":           "getting-started/installation",
	"audit trail":          "security/audit-trail",
	"bake time":            "concepts/rollback-policy",
	"CNI":                  "getting-started/installation",
	"CRD":                  "getting-started/installation",
	"disaster recovery":    "operations/recovery",
	"DORA metrics":         "security/audit-trail",
	"high availability":    "getting-started/installation",
	"hotfix":               "operations/rollbacks",
	"HPA":                  "user-guide/scaling",
	"mTLS":                 "user-guide/checks",
	"OIDC":                 "security/authentication",
	"PDB":                  "user-guide/releases",
	"prerequisites":        "getting-started/installation",
	"RBAC":                 "security/permissions",
	"SBOM":                 "getting-started/installation",
	"separation of duties": "security/threat-model",
	"SSO":                  "security/authentication",
	"troubleshooting":      "operations/troubleshooting",
}

// TestDocsSite uses the search of the built documentation site. The browser resolves no host, so this also works offline.
func TestDocsSite(t *testing.T) {
	root := framework.Root(t)
	if output, err := exec.CommandContext(t.Context(), "make", "-C", root, "site").CombinedOutput(); err != nil {
		t.Fatalf("make site: %v\n%s", err, output)
	}
	site := httptest.NewServer(http.FileServer(http.Dir(filepath.Join(root, "dist", "site"))))
	t.Cleanup(site.Close)
	b := newBrowser(t)
	b.emulate(1280, "prefers-color-scheme", "light")

	const firstResult = ".md-search-result__link"
	for term, page := range pageOfTerm {
		run(b, chromedp.Navigate(site.URL+"/contents.html?q="+url.QueryEscape(term)))
		run(b, chromedp.WaitReady(chromedp.CSS(firstResult)))
		got := evaluate[string](b, `document.querySelector("`+firstResult+`").pathname`)
		if got != "/"+page+".html" {
			t.Errorf("a search for %s finds %s first, want %s", term, got, page)
		}
	}

	run(b, chromedp.Navigate(site.URL+"/concepts/how-it-works.html"))
	if !evaluate[bool](b, `document.images.length > 0 && [...document.images].every(image => image.naturalWidth > 0)`) {
		t.Error("a diagram does not render")
	}
	b.screenshot("docs-site")

	schema := evaluate[string](b, `fetch("/schemas/countersign.dev/release_v1alpha2.json").then(response => response.text())`)
	if !strings.Contains(schema, "prePromotionJobs") {
		t.Error("the site lacks the JSON schema of a Release")
	}
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/api/v1alpha2"
)

// These expressions find the content of the field http: on one line of a page, outside comments, and as a block in a sample.
var (
	httpInPage   = regexp.MustCompile(`(?m)^[^#\n]*\bhttp: (\{.*?\})`)
	httpInSample = regexp.MustCompile(`(?m)^ {6}http:\n((?: {8}.*\n)+)`)
)

func TestRecommendedHTTPChecksFailARedirectLoop(t *testing.T) {
	redirectsToItself := func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, r.URL.Path, http.StatusFound) }
	for file, pattern := range map[string]*regexp.Regexp{
		"docs/user-guide/checks.md":        httpInPage,
		"docs/getting-started/tutorial.md": httpInPage,
		"config/samples/release.yaml":      httpInSample,
		"config/samples/nginx.yaml":        httpInSample,
	} {
		t.Run(file, func(t *testing.T) {
			text, err := os.ReadFile(filepath.Join("../../..", file))
			if err != nil {
				t.Fatal(err)
			}
			matches := pattern.FindAllSubmatch(text, -1)
			if len(matches) < 2 {
				t.Fatalf("found %d http checks, want one before and one after the promotion", len(matches))
			}
			for _, match := range matches {
				var check v1alpha2.Check
				if err := yaml.UnmarshalStrict(match[1], &check.HTTP); err != nil {
					t.Fatal(err)
				}
				answers(t, put(t, check, target(t, replies(http.StatusOK))), "")
				answers(t, put(t, check, target(t, replies(http.StatusNoContent))), "")
				answers(t, put(t, check, target(t, redirectsToItself)), "returned 302 Found")
			}
		})
	}
}

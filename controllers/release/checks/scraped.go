// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
)

// quoted matches a string of PromQL.
const quoted = `"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|` + "`[^`]*`"

// These expressions find the selectors of a query, and the label matchers of a selector. The parser of Prometheus would
// bring hundreds of packages into the operator.
var (
	selectors = regexp.MustCompile(`([a-zA-Z_:][\w:]*)?\s*\{((?:` + quoted + `|[^{}"'` + "`" + `])*)\}|` + quoted + `|#.*`)
	matchers  = regexp.MustCompile(`(\w+|` + quoted + `)\s*(=~|!~|!=|=)\s*(` + quoted + `)`)
)

// dataQuery returns a query that has a result only if Prometheus has data about the tested Pods. Without such data,
// "or vector(0)" gives a number too.
//
// Each selector with ${pods} needs its metric with any other labels, or a successful scrape: a counter of errors can be
// missing until the first error. Both need two samples, because rate has no result with one.
//
//guard:i8
func dataQuery(c v1alpha1.PrometheusCheck) string {
	if c.DataQuery != "" {
		return "count(" + c.DataQuery + "\n)" // the query can end with a comment
	}
	var needs []string
	for _, selector := range selectors.FindAllStringSubmatch(c.Query, -1) {
		if target := targetOf(selector[2]); target != "" && !slices.Contains(needs, scraped(selector[1], target)) {
			needs = append(needs, scraped(selector[1], target))
		}
	}
	if len(needs) == 0 {
		return scraped("", `namespace="`+v1alpha1.QueryNamespace+`",pod=~"`+v1alpha1.QueryPods+`"`)
	}
	return strings.Join(needs, " and ")
}

// targetOf returns the matchers of a selector that say where its series come from. It is empty if they select no tested Pods.
func targetOf(selector string) string {
	var kept []string
	ofPods := false
	for _, m := range matchers.FindAllStringSubmatch(selector, -1) {
		pods := strings.Contains(m[3], v1alpha1.QueryPods)
		if m[2][0] == '=' && (pods || m[1] == "job" || strings.Contains(m[3], v1alpha1.QueryNamespace)) {
			kept, ofPods = append(kept, m[0]), ofPods || pods
		}
	}
	if !ofPods {
		return ""
	}
	return strings.Join(kept, ",")
}

func scraped(metric, target string) string {
	query := fmt.Sprintf("up{%s} == 1 and sum_over_time(up{%[1]s}[10m]) > 1", target)
	if metric != "" {
		query += fmt.Sprintf(" or %s{%s} and count_over_time(%[1]s{%[2]s}[10m]) > 1", metric, target)
	}
	return "count(" + query + ")"
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
)

// stringPattern matches a string of PromQL.
const stringPattern = `"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|` + "`[^`]*`"

// These expressions find the selectors of a query, and the label matchers of a selector. The parser of Prometheus would
// bring hundreds of packages into the operator.
var (
	selectorPattern = regexp.MustCompile(
		`(\w+_over_time\s*\(\s*)?([a-zA-Z_:][\w:]*)?\s*\{((?:` + stringPattern + `|[^{}"'` + "`" + `])*)\}(?:\s*\[\s*([\w.]+)\s*\])?|` +
			stringPattern + `|#.*`,
	)
	matcherPattern = regexp.MustCompile(`(\w+|` + stringPattern + `)\s*(=~|!~|!=|=)\s*(` + stringPattern + `)`)
)

// dataQuery returns a query that has a result only if Prometheus has data about the tested Pods. Without such data,
// "or vector(0)" gives a number too.
//
// A counter of errors can be missing until the first error. So for each selector with ${pods}, it is enough that
// Prometheus has scraped the Pods, or that it has the metric with any other labels. For example, the selector
// errors_total{pod=~"${pods}",code="500"} needs up{pod=~"${pods}"} == 1, or errors_total{pod=~"${pods}"}.
//
// The samples have to be in the range of that selector. With one scrape a minute, rate(errors_total{…}[1m]) never has the two
// samples that it needs. If useOwnRanges is false, the query looks at the last ten minutes instead.
func dataQuery(c v1alpha2.PrometheusCheck, useOwnRanges bool) string {
	if c.DataQuery != "" {
		return "count(" + c.DataQuery + "\n)" // the query can end with a comment
	}
	var requirements []string
	for _, selector := range selectorPattern.FindAllStringSubmatch(c.Query, -1) {
		overTimeFunction := selector[1]
		metric := selector[2]
		target := targetMatchers(selector[3])
		ownRange := selector[4]

		needed := usualSamples
		if ownRange != "" && useOwnRanges {
			needed.within = ownRange
			if overTimeFunction != "" {
				needed.count = 1
			}
		}
		if query := scrapedQuery(metric, target, needed); target != "" && !slices.Contains(requirements, query) {
			requirements = append(requirements, query)
		}
	}
	if len(requirements) == 0 {
		return scrapedQuery("", `namespace="`+v1alpha2.QueryNamespace+`",pod=~"`+v1alpha2.QueryPods+`"`, usualSamples)
	}
	return strings.Join(requirements, " and ")
}

// samples is how much data a selector needs.
type samples struct {
	count int
	// within is a duration of PromQL, such as 5m.
	within string
}

var usualSamples = samples{count: 2, within: "10m"}

// targetMatchers returns the matchers of a selector that say where its series come from. It is empty if they select no tested Pods.
func targetMatchers(selector string) string {
	var kept []string
	selectsPods := false
	for _, match := range matcherPattern.FindAllStringSubmatch(selector, -1) {
		label := match[1]
		operator := match[2]
		value := match[3]
		namesPods := strings.Contains(value, v1alpha2.QueryPods)
		namesOrigin := namesPods || label == "job" || strings.Contains(value, v1alpha2.QueryNamespace)
		if operator[0] == '=' && namesOrigin {
			kept = append(kept, match[0])
			selectsPods = selectsPods || namesPods
		}
	}
	if !selectsPods {
		return ""
	}
	return strings.Join(kept, ",")
}

// scrapedQuery returns a query that has a result if Prometheus has enough samples of up, or of the metric, for a target.
func scrapedQuery(metric, target string, needed samples) string {
	enough := fmt.Sprintf("[%s]) > %d", needed.within, needed.count-1)
	query := fmt.Sprintf("up{%s} == 1 and sum_over_time(up{%[1]s}%s", target, enough)
	if metric != "" {
		query += fmt.Sprintf(" or %s{%s} and count_over_time(%[1]s{%[2]s}%[3]s", metric, target, enough)
	}
	return "count(" + query + ")"
}

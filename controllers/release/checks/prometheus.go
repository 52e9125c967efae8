// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
	"k8s.io/apimachinery/pkg/types"
)

// prometheusRequester sends the queries of a PrometheusCheck.
type prometheusRequester struct {
	prometheusServer
	check    v1alpha2.PrometheusCheck
	min, max float64
	// dataQuery asks whether Prometheus has data about the tested Pods. It has no placeholders.
	dataQuery string
	// anyDataQuery asks the same about the last minutes, whatever the ranges of the query are.
	anyDataQuery string
	// query is the query of the check, without placeholders.
	query string
	// timeout is the time limit of a query, such as "5s".
	timeout string
}

// prometheusQuestion returns a question that covers all Pods of a run.
func (a *asker) prometheusQuestion(
	ctx context.Context, release types.NamespacedName, c v1alpha2.PrometheusCheck, run Run,
) (question, error) {
	lowest, err := parseLimit(c.Min, math.Inf(-1))
	if err != nil {
		return nil, unclearErrorf("min is not a decimal number")
	}
	highest, err := parseLimit(c.Max, math.Inf(1))
	if err != nil {
		return nil, unclearErrorf("max is not a decimal number")
	}
	server, err := a.findPrometheus(ctx, release.Namespace, run.Check)
	if err != nil {
		return nil, err
	}
	m := prometheusRequester{
		prometheusServer: server,
		check:            c,
		min:              lowest,
		max:              highest,
		timeout:          strconv.Itoa(int(max(run.Check.TimeoutSeconds, 1))) + "s",
		dataQuery:        fillPlaceholders(dataQuery(c, true), release.Namespace, run.Targets),
		anyDataQuery:     fillPlaceholders(dataQuery(c, false), release.Namespace, run.Targets),
		query:            fillPlaceholders(c.Query, release.Namespace, run.Targets),
	}
	return m.ask, nil
}

// fillPlaceholders replaces the placeholders of a query.
func fillPlaceholders(query, namespace string, pods []Target) string {
	return strings.NewReplacer(v1alpha2.QueryNamespace, namespace, v1alpha2.QueryPods, podsPattern(pods)).Replace(query)
}

// suffixLength is the length of the random suffix that a ReplicaSet adds to the names of its
// Pods.
const suffixLength = 5

// podsPattern returns a regular expression for the names of Pods. It has one alternative for each
// ReplicaSet, so it also matches later Pods, and does not grow with their number. PromQL would
// require escapes for backslashes, so the expression contains no backslash.
//
// For example, shop-blue-7d4b9-x2k8p and shop-blue-7d4b9-m5qzt give shop-blue-7d4b9-[a-z0-9]{5}.
func podsPattern(pods []Target) string {
	var patterns []string
	for _, t := range pods {
		pattern := strings.ReplaceAll(t.Pod, ".", "[.]")
		prefixLength := len(t.Pod) - suffixLength
		if prefixLength > 0 && strings.HasSuffix(t.Pod[:prefixLength], "-") {
			pattern = strings.ReplaceAll(t.Pod[:prefixLength], ".", "[.]") + "[a-z0-9]{5}"
		}
		patterns = append(patterns, pattern)
	}
	slices.Sort(patterns)
	return strings.Join(slices.Compact(patterns), "|")
}

// ask sends the query, and compares the result with the limits. Any other problem is unclear,
// because it says nothing about the Pods. That includes a result without data about them.
func (m prometheusRequester) ask(ctx context.Context, _ Target) error {
	if _, err := m.runQuery(ctx, m.dataQuery); errors.Is(err, errNoResult) {
		return m.explainMissingData(ctx)
	} else if err != nil {
		return err
	}
	value, err := m.runQuery(ctx, m.query)
	if err != nil {
		return err
	}
	result := strconv.FormatFloat(value, 'g', 6, 64)
	switch {
	case value >= m.min && value <= m.max:
		return nil
	case value < m.min:
		return fmt.Errorf("the result is %s, but min is %s", result, m.check.Min)
	}
	return fmt.Errorf("the result is %s, but max is %s", result, m.check.Max)
}

// explainMissingData tells a range that is too short from Pods that Prometheus does not scrape.
func (m prometheusRequester) explainMissingData(ctx context.Context) error {
	if m.anyDataQuery != m.dataQuery {
		if _, err := m.runQuery(ctx, m.anyDataQuery); err == nil {
			return unclearErrorf("Prometheus scrapes the tested Pods too rarely for a range in the query; " +
				"use a range of at least four scrape intervals, such as [5m]")
		}
	}
	return unclearErrorf("Prometheus has no data about the tested Pods yet; scrape them with a PodMonitor, or set dataQuery")
}

// runQuery returns the result of a query. Its errors are unclear, and repeat nothing from the request or the answer.
func (m prometheusRequester) runQuery(ctx context.Context, query string) (float64, error) {
	endpoint := m.url.JoinPath("api", "v1", "query")
	endpoint.RawQuery = url.Values{"query": {query}, "timeout": {m.timeout}}.Encode()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, endpoint.String(), nil)
	if err != nil {
		return 0, unclearErrorf("the query is invalid; check address")
	}
	setHeaders(req, m.headers)
	status, body, err := m.fetch(req)
	if err != nil {
		return 0, err
	}
	return parseResponse(status, body)
}

// parseLimit parses the min or max of a check. It returns unlimited for an empty text.
func parseLimit(text string, unlimited float64) (float64, error) {
	if text == "" {
		return unlimited, nil
	}
	return strconv.ParseFloat(text, 64)
}

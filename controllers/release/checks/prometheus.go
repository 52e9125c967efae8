// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	"k8s.io/apimachinery/pkg/types"
)

// measure sends the queries of a PrometheusCheck.
type measure struct {
	source
	check    v1alpha1.PrometheusCheck
	min, max float64
	// data and query have no placeholders.
	data, query, timeout string
}

// prometheusQuestion returns a question that covers all Pods of a run.
func (a *asker) prometheusQuestion(ctx context.Context, release types.NamespacedName, c v1alpha1.PrometheusCheck, run Run) (question, error) {
	lowest, err := limit(c.Min, math.Inf(-1))
	if err != nil {
		return nil, unclearf("min is not a decimal number")
	}
	highest, err := limit(c.Max, math.Inf(1))
	if err != nil {
		return nil, unclearf("max is not a decimal number")
	}
	from, err := a.source(ctx, release.Namespace, run.Check)
	if err != nil {
		return nil, err
	}
	return measure{
		source: from, check: c, min: lowest, max: highest, timeout: strconv.Itoa(int(max(run.Check.TimeoutSeconds, 1))) + "s",
		data: fill(dataQuery(c), release.Namespace, run.Targets), query: fill(c.Query, release.Namespace, run.Targets),
	}.ask, nil
}

// fill replaces the placeholders of a query.
func fill(query, namespace string, pods []Target) string {
	return strings.NewReplacer(v1alpha1.QueryNamespace, namespace, v1alpha1.QueryPods, podsPattern(pods)).Replace(query)
}

// suffixLength is the length of the random suffix that a ReplicaSet adds to the names of its
// Pods.
const suffixLength = 5

// podsPattern returns a regular expression for the names of Pods. It has one part for each
// ReplicaSet, so it also matches later Pods, and does not grow with their number. PromQL would
// require escapes for backslashes, so it has none.
func podsPattern(pods []Target) string {
	var patterns []string
	for _, t := range pods {
		quoted := strings.ReplaceAll(t.Pod, ".", "[.]")
		if set := len(t.Pod) - suffixLength; set > 0 && strings.HasSuffix(t.Pod[:set], "-") {
			quoted = strings.ReplaceAll(t.Pod[:set], ".", "[.]") + "[a-z0-9]{5}"
		}
		patterns = append(patterns, quoted)
	}
	slices.Sort(patterns)
	return strings.Join(slices.Compact(patterns), "|")
}

// ask sends the query, and compares the result with the limits. Any other problem is unclear,
// because it says nothing about the Pods. That includes a result without data about them.
//
//guard:i8
func (m measure) ask(ctx context.Context, _ Target) error {
	if _, err := m.get(ctx, m.data); errors.Is(err, errNoResult) {
		return unclearf("Prometheus has no data about the tested Pods yet; scrape them with a PodMonitor, or set dataQuery")
	} else if err != nil {
		return err
	}
	value, err := m.get(ctx, m.query)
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

// get returns the result of a query. Its errors are unclear, and repeat nothing from the request or the answer.
func (m measure) get(ctx context.Context, query string) (float64, error) {
	at := m.url.JoinPath("api", "v1", "query")
	at.RawQuery = url.Values{"query": {query}, "timeout": {m.timeout}}.Encode()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, at.String(), nil)
	if err != nil {
		return 0, unclearf("the query is invalid; check address")
	}
	setHeaders(req, m.headers)
	resp, err := send(m.client, req)
	if err != nil {
		what, fault := complaint(err)
		if fault == world.NoAnswer {
			what += "; check timeoutSeconds, and that NetworkPolicies allow the operator to connect to it"
		}
		return 0, unclearf("Prometheus %s", what)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, bodyLimit+1))
	switch {
	case err != nil:
		return 0, unclearf("Prometheus closed the connection before the end of its answer")
	case len(body) > bodyLimit:
		return 0, unclearf("the answer of Prometheus is larger than %d KiB; use a query that returns one number", bodyLimit>>10)
	}
	return number(resp.StatusCode, body)
}

// limit parses a limit. An empty text means none.
func limit(text string, none float64) (float64, error) {
	if text == "" {
		return none, nil
	}
	return strconv.ParseFloat(text, 64)
}

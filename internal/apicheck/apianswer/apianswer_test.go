// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package apianswer_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/apicheck/apianswer"
	"github.com/countersign/countersign/internal/apicheck/apirequest"
)

var (
	digest = "sha256:" + strings.Repeat("a", 64)
	noon   = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	shop   = apirequest.AskedRevision{
		Namespace: "shop", Release: "shop", Deployment: "shop-blue", Digest: digest, Start: noon,
		Images: apirequest.Values{List: []string{"example.com/shop@" + digest}}, ServingImages: []string{"example.com/shop@" + digest},
	}
)

// judge returns yes, no or the error, and what the answer shows.
func judge(t *testing.T, api *v1alpha2.APICheck, answer string) (result, shows string) {
	t.Helper()
	compiled, err := apianswer.Compile(api)
	if err != nil {
		return err.Error(), ""
	}
	verdict, err := compiled.Evaluate([]byte(answer), apirequest.Request{}, shop, noon)
	switch {
	case err != nil && strings.Contains(err.Error(), "hidden"):
		t.Errorf("the error repeats the answer: %v", err)
	case err != nil:
		return "unclear: " + err.Error(), ""
	case verdict.Yes:
		return "yes", verdict.Shows
	}
	return "no", verdict.Shows
}

func TestOnlyTrueAndFalseAreClear(t *testing.T) {
	manyNumbers := "[" + strings.Repeat("1,", 2000) + "1]"
	for _, tc := range []struct{ passes, answer, want string }{
		{"answer.rate <= 1", `{"rate": 0.5}`, "yes"},
		{"answer.rate <= 0.1", `{"rate": 1}`, "no"},
		{"answer.rate <= 1", `{"hidden": 0}`, `unclear: the response lacks the field "rate"`},
		{"answer.rate <= 1", `{"rate": null}`, "unclear: a value in the response has a type"},
		{"answer[0] == 1", `[]`, "unclear: the response lacks an element"},
		{"answer[answer.key]", `{"key": "hidden"}`, "unclear: the response lacks an element"},
		{"timestamp(answer) > start", `"hidden"`, "unclear: a value in the response has a type"},
		{"answer", `"true"`, "unclear: the result of passes is neither true nor false"},
		{"true", `<html>hidden`, "unclear: the response is not JSON"},
		{"true", `{} {}`, "unclear: the response is not JSON"},
		{"required(answer).all(a, a)", `[]`, "unclear: the response lacks the data"},
		{"required(answer) != 1", `null`, "unclear: the response lacks the data"},
		{"tickets.all(t, t in answer)", `[]`, "unclear: the revision has no ticket"},
		{"answer.contains(ticket)", `"any"`, "unclear: the variable ticket needs ${ticket}"},
		{"answer.all(a, answer.all(b, a == b))", manyNumbers, "unclear: passes exceeds the CEL cost limit"},
		{"answer.", ``, "spec.api.passes is not valid CEL (line 1, column 8)"},
		{"anwser.ok", ``, "spec.api.passes is not valid CEL"},
		{"size(answer)", ``, "spec.api.passes has the type int"},
		{"answer.name == '${release}'", ``, "spec.api.passes has a placeholder"},
	} {
		if got, _ := judge(t, &v1alpha2.APICheck{Passes: tc.passes}, tc.answer); !strings.HasPrefix(got, tc.want) {
			t.Errorf("%s for %.40s: got %q, want %q", tc.passes, tc.answer, got, tc.want)
		}
	}
}

func TestShowsNeverChangesTheVerdict(t *testing.T) {
	api := &v1alpha2.APICheck{Passes: "true", Shows: "answer.id"}
	for answer, want := range map[string]string{`{"id": "CHG-1"}`: "CHG-1", `{"id": 12}`: "12", `{"id": ["hidden"]}`: "", `{}`: ""} {
		if result, shows := judge(t, api, answer); result != "yes" || shows != want {
			t.Errorf("%s: got %s and %q, want yes and %q", answer, result, shows, want)
		}
	}
}

const samples = "../../../config/samples/checktemplates/"

func readSample(t *testing.T, name string) *v1alpha2.APICheck {
	t.Helper()
	text, err := os.ReadFile(samples + name + ".yaml")
	var template v1alpha2.CheckTemplate
	if err == nil {
		err = yaml.UnmarshalStrict(text, &template)
	}
	if err != nil {
		t.Fatal(err)
	}
	return template.Spec.API
}

func TestEverySampleNeedsItsData(t *testing.T) {
	files, _ := filepath.Glob(samples + "*.yaml")
	if len(files) == 0 {
		t.Fatal("there are no samples")
	}
	withTicket := shop
	withTicket.Tickets.List = []string{"SHOP-42"}
	for _, file := range files {
		api := readSample(t, strings.TrimSuffix(filepath.Base(file), ".yaml"))
		if api == nil { // a Prometheus query, which test/samples tests
			continue
		}
		requests, err := apirequest.Build(api, withTicket, noon)
		if problems := apirequest.Problems(api); err != nil || len(problems) > 0 {
			t.Fatalf("%s: %v %v", file, err, problems)
		}
		if body := requests[0].Body; body != "" && !json.Valid([]byte(body)) {
			t.Errorf("%s: the body is not JSON: %s", file, body)
		}
		for _, empty := range []string{"{}", "[]", "null"} {
			if got, _ := judge(t, api, empty); !strings.HasPrefix(got, "unclear") {
				t.Errorf("%s for the answer %s: %s", file, empty, got)
			}
		}
	}
}

// We wrote these answers after the vendors' documentation. They do not come from the vendors' servers.
func TestSamplesForVendors(t *testing.T) {
	for _, vendor := range []string{"datadog", "dynatrace", "new-relic", "servicenow", "jira"} {
		for kind, want := range map[string]string{"passes": "yes", "fails": "no", "no-data": "unclear"} {
			answer, err := os.ReadFile("testdata/" + vendor + "." + kind + ".json")
			if got, _ := judge(t, readSample(t, vendor), string(answer)); err != nil || !strings.HasPrefix(got, want) {
				t.Errorf("%s, %s: got %q and %v, want %s", vendor, kind, got, err, want)
			}
		}
	}
}

func TestWhichAlertsCount(t *testing.T) {
	alert := func(name, service, state, hour string) string {
		return fmt.Sprintf(`{"labels": {"alertname": %q, "service": %q}, "status": {"state": %q}, "startsAt": "2026-01-01T%s:00:00.000Z"}`,
			name, service, state, hour)
	}
	watchdog := alert("Watchdog", "shop", "active", "01")
	for name, tc := range map[string]struct{ alerts, want string }{
		"a new alert":           {watchdog + "," + alert("Errors", "shop", "active", "13"), "no"},
		"one before the switch": {watchdog + "," + alert("Errors", "shop", "active", "11"), "yes"},
		"a silenced one":        {watchdog + "," + alert("Errors", "shop", "suppressed", "13"), "yes"},
		"another service":       {watchdog + "," + alert("Errors", "cart", "active", "13"), "yes"},
		"a misspelled service":  {alert("Watchdog", "shpo", "active", "01"), "unclear"},
	} {
		if got, _ := judge(t, readSample(t, "alertmanager"), "["+tc.alerts+"]"); !strings.HasPrefix(got, tc.want) {
			t.Errorf("%s: got %q, want %s", name, got, tc.want)
		}
	}
}

func TestAnImageThatServesHasServedInStaging(t *testing.T) {
	for entry, want := range map[string]string{
		fmt.Sprintf(`%q: {"served": true}`, digest):  "yes ",
		fmt.Sprintf(`%q: {"served": false}`, digest): "no example.com/shop has not passed",
		`"sha256:other": {"served": true}`:           "no example.com/shop has not passed",
	} {
		if result, shows := judge(t, readSample(t, "staging"), `{"status": {"passedImages": {`+entry+`}}}`); result+" "+shows != want {
			t.Errorf("%s: got %q and %q, want %q", entry, result, shows, want)
		}
	}
}

func TestAClosedTicketIsANo(t *testing.T) {
	for state, want := range map[string]string{"open": "yes", "closed": "no"} {
		answer := fmt.Sprintf(`[{"number": 1, "title": %q, "state": %q, "labels": [{"name": "approved"}]}]`, digest, state)
		if got, _ := judge(t, readSample(t, "gitea"), answer); got != want {
			t.Errorf("%s: got %q, want %s", state, got, want)
		}
	}
}

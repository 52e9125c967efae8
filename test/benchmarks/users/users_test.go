// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package users

import (
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/hack/cluster/load"
	"github.com/countersign/countersign/test/framework"
)

func second(s float64) time.Time {
	return time.Unix(0, 0).Add(time.Duration(s * float64(time.Second)))
}

// asked has one request for each second and letter. Its answer takes 0.1 seconds:
// 1 and 2 are good answers of v1 and v2, e is an error of v2, x is a refused connection, and t is a timeout.
func asked(letters string) (a answers) {
	var trace []load.Record
	for i, letter := range letters {
		r := map[rune]load.Record{
			'1': {Status: 200, Version: "v1"}, '2': {Status: 200, Version: "v2"}, 'e': {Status: 503, Version: "v2"},
			'x': {Cause: "connection refused"}, 't': {Cause: "timeout", Took: 5 * time.Second},
		}[letter]
		r.At, r.Took = second(float64(i)), max(r.Took, 100*time.Millisecond)
		trace = append(trace, r)
	}
	slices.SortFunc(trace, func(x, y load.Record) int { return x.Done().Compare(y.Done()) })
	return a.with(trace)
}

// The request of second 6 was sent just before the fault, and counts for the fault.
var (
	crash = scenario{gate: gateByDigest, recovery: afterCrash, lost: lostInCrash}
	steps = moments{applied: second(0.5), gate: second(2), promoted: second(2.5), broken: second(6.2)}
)

func TestFigures(t *testing.T) {
	for name, c := range map[string]struct {
		answers string
		want    map[row]float64
	}{
		"a clean release and a rollback": {"111122ee111", map[row]float64{
			gateByDigest: 1.5, lostUntilVote: 0, afterVote: 1.6, lostInSwitch: 0, afterCrash: 1.9, lostInCrash: 2,
		}},
		"each lost request counts for its own step":     {"x1xxx2xex111", map[row]float64{lostUntilVote: 1, lostInSwitch: 2, lostInCrash: 3}},
		"an error of v2 is not its first answer":        {"111ee2x111", map[row]float64{afterVote: 2.6}},
		"a good answer between errors is no recovery":   {"111122x1x111", map[row]float64{afterCrash: 2.9, lostInCrash: 2}},
		"a timeout counts from when it was sent":        {"111122xt111", map[row]float64{afterCrash: 1.9, lostInCrash: 2}},
		"errors until the end are no recovery":          {"111122xxxx", map[row]float64{afterCrash: never, lostInCrash: never}},
		"a moment of good answers is no recovery":       {"111122xx11", map[row]float64{afterCrash: never}},
		"good answers of the broken v2 are no recovery": {"1111222222", map[row]float64{afterCrash: never}},
	} {
		got, err := asked(c.answers).figures(crash, steps)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		for r, want := range c.want {
			if value, has := got[r]; !has || value != want && math.Abs(value-want) > 1e-6 {
				t.Errorf("%s: %q is %v, want %v", name, r.title, value, want)
			}
		}
	}
}

func TestFiguresNeedASwitchAfterThePromotion(t *testing.T) {
	for _, letters := range []string{"121122x111", "1111111111"} {
		if got, err := asked(letters).figures(crash, steps); err == nil {
			t.Errorf("the answers %s give %v, want an error", letters, got)
		}
	}
}

func TestTable(t *testing.T) {
	all := results{}
	for _, r := range rows {
		for _, value := range []float64{9, 1, 2, 4} {
			all.add(rollouts.name, r, value)
			all.add(countersign.name, r, 6)
		}
	}
	all[cell{rollouts.name, afterCrash}] = []float64{12, never, never}
	all[cell{rollouts.name, lostInCrash}] = []float64{never, never}
	for _, want := range []string{
		"| | Argo Rollouts | Countersign | ratio |",
		"| " + afterVote.title + " | 3.00 (1.00–9.00) | 6.00 | 2.00 |",
		"| " + lostInSwitch.title + " | 3 (1–9) | 6 | |",
		"| " + afterCrash.title + " | over 60 (12.0–over 60) | 6.0 | |",
		"| " + lostInCrash.title + " | all | 6 | |",
	} {
		if !strings.Contains(all.table(), want+"\n") {
			t.Errorf("the table lacks %q:\n%s", want, all.table())
		}
	}
}

func TestManifestsUseThePodTemplateOfTheRelease(t *testing.T) {
	v := values{App: &framework.App{Namespace: "test", Name: "shop"}, Image: "shop:v2", IsChart: true}
	var deployment appsv1.Deployment
	framework.Must(t, yaml.UnmarshalStrict([]byte(v.render(t, "Deployment")), &deployment))
	want := v.release().Spec.Template
	if !reflect.DeepEqual(deployment.Spec.Template, want) {
		t.Errorf("the Deployment has the template %+v, want %+v", deployment.Spec.Template, want)
	}
}

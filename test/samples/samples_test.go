// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package samples

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/release/checks"
	"github.com/countersign/countersign/test/framework"
)

func TestMain(m *testing.M) { framework.Main(m) }

const (
	passes       = v1alpha2.CheckPassed
	fails        = v1alpha2.CheckFailed
	inconclusive = v1alpha2.CheckInconclusive
)

// scenario is the traffic of one observation period, and what a sample must make of it.
type scenario struct {
	sample, name string
	want         v1alpha2.CheckState
	flows        []flow
}

var (
	quietUsers = flow{code: 200, perSecond: 1}
	busyUsers  = flow{code: 200, perSecond: 50}
	crawler    = flow{code: 429, perSecond: 1, start: 30, seconds: 15}
	// deadLinks creates the series for 404 early. Prometheus would not count a burst that comes before the first scrape of a series.
	deadLinks = flow{code: 404, perSecond: 0.1, start: -100}
)

func burst(start int) flow { return flow{code: 404, perSecond: 500, start: start, seconds: 10} }

var scenarios = []scenario{
	{"success-rate", "no 5xx series", passes, []flow{quietUsers}},
	{"success-rate", "no traffic", inconclusive, nil},
	{"success-rate", "traffic only before the switch", inconclusive, []flow{{code: 200, perSecond: 1, start: -300, seconds: 10}}},
	{"success-rate", "a crawler gets fifteen 429s", passes, []flow{quietUsers, crawler}},
	{"success-rate", "a flood of 4xx", passes, []flow{quietUsers, {code: 404, perSecond: 100}, {code: 429, perSecond: 100}}},
	{"success-rate", "one error a minute with few requests", passes, []flow{{code: 200, perSecond: 0.1}, {code: 500, perSecond: 1.0 / 60}}},
	{"success-rate", "one in 200 requests fails", passes, []flow{busyUsers, {code: 500, perSecond: 0.25}}},
	{"success-rate", "one in 20 requests fails", fails, []flow{{code: 200, perSecond: 1.9}, {code: 500, perSecond: 0.1}}},
	{"success-rate", "no 2xx series", fails, []flow{{code: 503, perSecond: 1}}},
	{"success-rate", "the 5xx series appears late", fails, []flow{busyUsers, {code: 502, perSecond: 5, start: 300}}},
	{"success-rate", "the 5xx series appears, then stays", passes, []flow{quietUsers, {code: 500, perSecond: 50, start: 300, seconds: 5}}},
	{"success-rate", "the previous revision fails", passes, []flow{quietUsers, {code: 500, perSecond: 50, pod: previousPod}}},
	{"success-rate", "only the previous revision has traffic", inconclusive, []flow{{code: 200, perSecond: 50, pod: previousPod}}},

	{"client-errors", "no 4xx series", passes, []flow{busyUsers}},
	{"client-errors", "no traffic", inconclusive, nil},
	{"client-errors", "a crawler gets fifteen 429s", passes, []flow{quietUsers, crawler}},
	{"client-errors", "a steady crawler is the only client", passes, []flow{{code: 404, perSecond: 4}}},
	{"client-errors", "a scanner sends one burst", passes, []flow{quietUsers, deadLinks, burst(55)}},
	{"client-errors", "a third of the responses are 404", passes, []flow{busyUsers, {code: 404, perSecond: 25}}},
	{"client-errors", "nearly all requests get 429", fails, []flow{quietUsers, {code: 429, perSecond: 30}}},
	{"client-errors", "no 2xx series", fails, []flow{{code: 401, perSecond: 4}, {code: 403, perSecond: 4}}},
	{"client-errors", "the 4xx series appears late", fails,
		[]flow{{code: 200, perSecond: 50, seconds: 200}, {code: 401, perSecond: 50, start: 200}}},
	{"client-errors", "the previous revision has a flood", passes, []flow{quietUsers, {code: 404, perSecond: 50, pod: previousPod}}},
	// The sample's comment admits these three.
	{"client-errors", "a flood on a quiet service", passes, []flow{{code: 429, perSecond: 2}}},
	{"client-errors", "a heavy anonymous client", fails, []flow{quietUsers, {code: 404, perSecond: 6}}},
	{"client-errors", "a scanner sends two bursts", fails, []flow{quietUsers, deadLinks, burst(55), burst(145)}},

	{"latency", "fast responses", passes, []flow{quietUsers}},
	{"latency", "no traffic", inconclusive, nil},
	{"latency", "slow responses", fails, []flow{{code: 200, perSecond: 1, latency: 2}}},
	{"latency", "a cold cache", passes, []flow{{code: 200, perSecond: 5, latency: 2, seconds: 45}, {code: 200, perSecond: 5, start: 45}}},
	{"latency", "the previous revision is slow", passes, []flow{quietUsers, {code: 200, perSecond: 50, latency: 2, pod: previousPod}}},
}

// scrapeIntervals are in seconds. The samples promise to work with up to 30.
var scrapeIntervals = []int{15, 30}

func TestPrometheusSamples(t *testing.T) {
	framework.RequirePackages(t, "prometheus")
	server := startPrometheus(t)
	for i, s := range scenarios {
		for _, interval := range scrapeIntervals {
			t.Run(fmt.Sprintf("%s/%s/%ds", s.sample, s.name, interval), func(t *testing.T) {
				namespace := fmt.Sprintf("scenario-%d-%d", i, interval)
				framework.Must(t, server.write(encodeScrapes(namespace, interval, s.flows)))
				result := observe(t, server, readSample(t, s.sample), namespace)
				lacksData := strings.Contains(result.Message, "the query has no result")
				if result.State == inconclusive && !lacksData {
					t.Fatalf("the query did not run: %s", result.Message)
				}
				if result.State != s.want {
					t.Errorf("the check is %s, want %s: %s", result.State, s.want, result.Message)
				}
			})
		}
	}
}

func readSample(t *testing.T, name string) *v1alpha2.CheckTemplate {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(framework.Root(t), "config/samples/checktemplates", name+".yaml"))
	framework.Must(t, err)
	template := &v1alpha2.CheckTemplate{}
	framework.Must(t, yaml.UnmarshalStrict(text, template))
	return template
}

// observe runs each round of an observation period. It returns the first result that would cause a rollback, or else the last one.
func observe(t *testing.T, server *prometheus, template *v1alpha2.CheckTemplate, namespace string) (result checks.Result) {
	template.Spec.Prometheus.Address = server.url
	template.Spec.TimeoutSeconds = int32(framework.Timeout.Seconds())
	scheme := runtime.NewScheme()
	framework.Must(t, v1alpha2.AddToScheme(scheme))
	reader := fake.NewClientBuilder().WithScheme(scheme).WithObjects(template).Build()

	run := checks.Run{
		Stage:   v1alpha2.StagePostPromotion,
		Check:   template.Spec.Fill(v1alpha2.Check{Name: template.Name, TemplateRef: &v1alpha2.CheckTemplateRef{Name: template.Name}}),
		Targets: []checks.Target{{Pod: activePod}},
	}
	for second := 0; second <= observationSeconds; second += int(run.Check.PeriodSeconds) {
		server.second.Store(int64(second))
		result = runRound(t, reader, types.NamespacedName{Namespace: namespace, Name: "shop"}, run)
		if result.State == fails {
			t.Logf("failed after %d s: %s", second, result.Message)
			break
		}
		run.Failures = result.Failures
	}
	return result
}

// runRound uses a new Prober, whose first round starts immediately. It continues from run.Failures, as after a restart of the operator.
func runRound(t *testing.T, reader client.Reader, release types.NamespacedName, run checks.Run) checks.Result {
	ctx, stop := context.WithTimeout(t.Context(), framework.Timeout+time.Minute)
	defer stop()
	prober := checks.NewProber(reader, framework.SystemNamespace, func(types.NamespacedName) { stop() })
	prober.Sync(release, []checks.Run{run})
	framework.Must(t, prober.Start(ctx))
	return prober.Results(release)[0]
}

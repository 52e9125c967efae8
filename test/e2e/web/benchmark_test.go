// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package web

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/test/framework"
)

// BenchmarkPages stops the operator, and copies the status of real Releases to 1,000 others. 50 of them wait for bob.
// It prints the medians of 21 requests.
func BenchmarkPages(b *testing.B) {
	bob := newBrowser(b)
	s := newShop(b, "speed")
	s.PromoteCandidate(b, s.AwaitCandidate(b))
	stable := s.AwaitStable(b)
	s.Deploy(b, "v2")
	waiting := s.Release(b)

	s.Operator.Stop(framework.ShutdownGracePeriod)
	config, err := s.Plane.ServiceAccountConfig(b.Context(), framework.SystemNamespace, framework.OperatorName)
	framework.Must(b, err)
	operator := s.AddUser(b, framework.OperatorUser, config)
	developer := s.Client(b, framework.Developer)
	var creating errgroup.Group
	creating.SetLimit(4)
	for i := range 999 {
		creating.Go(func() error {
			release := framework.NewRelease(s.Namespace, fmt.Sprint("app-", i), "v2")
			release.Spec = *waiting.Spec.DeepCopy()
			if err := developer.Create(b.Context(), release); err != nil {
				return err
			}
			release.Status = *stable.Status.DeepCopy()
			if i%20 == 19 {
				release.Status = *waiting.Status.DeepCopy()
			}
			return operator.Status().Patch(b.Context(), release, client.Merge)
		})
	}
	framework.Must(b, creating.Wait())

	median := func(unit string, measure func() float64) {
		var all []float64
		for range 21 {
			all = append(all, measure())
		}
		slices.Sort(all)
		b.ReportMetric(all[len(all)/2], unit)
	}
	a := newAgent(b, webUI(b).URL)
	a.signIn("bob", "/?namespace=speed").has("50 releases wait for you", "950 other releases")
	median("inbox_ms", func() float64 {
		began := time.Now()
		a.get("/").has("wait for you")
		return time.Since(began).Seconds() * 1000
	})
	bob.signIn("bob", s.path)
	median("first_paint_ms", func() float64 {
		bob.open(s.path)
		return evaluate[float64](bob, `new Promise(done =>
			new PerformanceObserver(l => done(l.getEntries().at(-1).startTime)).observe({type: "paint", buffered: true}))`)
	})
	b.ReportMetric(float64(bob.weight()), "release_page_bytes")
	b.ReportMetric(0, "ns/op")
}

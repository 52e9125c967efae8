// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package web

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/test/benchmarks/stand"
	"github.com/countersign/countersign/test/framework"
	"k8s.io/client-go/util/workqueue"
)

// BenchmarkPages stops the operator, and copies the status of real Releases to 1,000 others. 50 of them wait for bob.
// It prints the medians of 21 requests.
func BenchmarkPages(b *testing.B) {
	bob, s := newBrowser(b), newShop(b, "speed")
	stable := s.promote()
	s.update("v2")
	waiting := s.phase(v1alpha1.PhaseAwaitingApproval)
	must(cluster.Operator.Stop())
	cluster.Operator = nil
	dev, writer := as("dev"), check(cluster.ClientFor(check(cluster.Plane.ServiceAccountConfig(b.Context(), framework.Namespace, framework.Account))))
	workqueue.ParallelizeUntil(b.Context(), 4, 999, func(i int) {
		rel := stand.Release(s.namespace, fmt.Sprint("app-", i), "v2")
		rel.Spec = *waiting.Spec.DeepCopy()
		must(dev.Create(b.Context(), rel))
		if rel.Status = *stable.Status.DeepCopy(); i%20 == 19 {
			rel.Status = *waiting.Status.DeepCopy()
		}
		must(writer.Status().Update(b.Context(), rel))
	})
	median := func(unit string, measure func() float64) {
		var all []float64
		for range 21 {
			all = append(all, measure())
		}
		slices.Sort(all)
		b.ReportMetric(all[len(all)/2], unit)
	}
	a := newAgent(b, front.URL)
	a.signIn("bob", "/?namespace=speed").has("50 releases wait for you", "950 other releases")
	median("inbox_ms", func() float64 {
		began := time.Now()
		a.get("/").has("wait for you")
		return time.Since(began).Seconds() * 1000
	})
	bob.signIn("bob", s.path)
	median("first_paint_ms", func() float64 {
		bob.open(s.path)
		return evaluate[float64](bob, `new Promise(done => new PerformanceObserver(l => done(l.getEntries().at(-1).startTime)).observe({type: "paint", buffered: true}))`)
	})
	b.ReportMetric(float64(bob.weight()), "release_page_bytes")
	b.ReportMetric(0, "ns/op")
}

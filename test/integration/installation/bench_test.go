// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"fmt"
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// BenchmarkVoteToSwitch measures the time from the last required vote until the Service has a new
// selector.
func BenchmarkVoteToSwitch(b *testing.B) {
	harness.SharedPlane(b).AssignTo(b)
	s := harness.OpenShop(b)
	var times []time.Duration
	for b.Loop() {
		b.StopTimer()
		s.Apply(b, "dev", s.ManifestInGit(b, fmt.Sprintf("v%d", len(times)+1)))
		digest := s.AwaitTested(b)
		s.Approve(b, "alice", digest)
		s.Await(b, "the first vote counts", func(r *v1alpha2.Release) bool { return r.Status.Approvals == "1/2" })
		changes := watchService(s, b)
		before := s.Selector(b)
		b.StartTimer()
		times = append(times, timeSwitch(s, b, digest, before, changes))
		b.StopTimer()
		changes.Stop()
		s.AwaitStable(b)
		b.StartTimer()
	}
	slices.Sort(times)
	b.ReportMetric(float64(times[len(times)/2].Microseconds())/1000, "ms-p50")
	b.ReportMetric(float64(times[len(times)*99/100].Microseconds())/1000, "ms-p99")
}

func watchService(s *harness.Shop, b *testing.B) watch.Interface {
	b.Helper()
	changes, err := s.Admin.Resource("services", s.Namespace).Watch(framework.Context(),
		metav1.ListOptions{FieldSelector: "metadata.name=" + harness.ShopName})
	if err != nil {
		b.Fatal(err)
	}
	return changes
}

func timeSwitch(s *harness.Shop, b *testing.B, digest, before string, changes watch.Interface) time.Duration {
	b.Helper()
	start := time.Now()
	s.Approve(b, "bob", digest)
	timeout := time.After(framework.Timeout)
	for {
		select {
		case e := <-changes.ResultChan():
			o, ok := e.Object.(*unstructured.Unstructured)
			if !ok {
				b.Fatalf("the watch ended: %v", e)
			}
			if got, _, _ := unstructured.NestedString(o.Object, "spec", "selector", v1alpha2.ColorLabel); got != before {
				return time.Since(start)
			}
		case <-timeout:
			b.Fatalf("no switch: %s", framework.Describe(s.Release(b)))
		}
	}
}

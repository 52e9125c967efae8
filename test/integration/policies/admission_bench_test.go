// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// unguarded is an API group with Releases that neither a webhook nor a policy checks.
const unguarded = "unguarded.example.com"

// BenchmarkAdmission measures how much time the webhook and the policies add to a change of a
// Release. The same API server also stores Releases in an unguarded group, and requests go to both
// in turn. All are dry runs, because writes to etcd would hide the difference.
func BenchmarkAdmission(b *testing.B) {
	harness.SharedPlane(b).AssignTo(b)
	s := harness.OpenShop(b)
	s.Apply(b, "dev", s.ManifestInGit(b, "v1"))
	digest := s.AwaitDigest(b)
	copyUnguarded(s, b)
	b.Run("template", func(b *testing.B) {
		compare(s, b, "dev", func(i int) map[string]any {
			version := "countersign.local/demoapp:w" + string(rune('a'+i%26))
			return map[string]any{"spec": map[string]any{"template": map[string]any{"spec": map[string]any{
				"containers": []any{map[string]any{"name": "app", "image": version}}}}}}
		})
	})
	b.Run("vote", func(b *testing.B) {
		compare(s, b, "alice", func(int) map[string]any {
			return map[string]any{"metadata": map[string]any{"annotations": map[string]any{v1alpha2.VotePrefix + "alice": digest}}}
		})
	})
}

// compare sends a patch to the guarded and to the unguarded object in turn.
func compare(s *harness.Shop, b *testing.B, who string, patch func(int) map[string]any) {
	guarded := s.People[who].Resource("releases", s.Namespace)
	plain := s.People[who].Client.Resource(schema.GroupVersionResource{Group: unguarded, Version: "v1alpha2",
		Resource: "releases"}).Namespace(s.Namespace)
	var with, without, added []time.Duration
	for i := 0; b.Loop(); i++ {
		raw, err := json.Marshal(patch(i))
		if err != nil {
			b.Fatal(err)
		}
		first, second := guarded, plain
		if i%2 == 1 {
			first, second = plain, guarded
		}
		one, two := timePatch(b, first, raw), timePatch(b, second, raw)
		if i%2 == 1 {
			one, two = two, one
		}
		with, without, added = append(with, one), append(without, two), append(added, one-two)
	}
	b.ReportMetric(milliseconds(median(with)), "ms-with")
	b.ReportMetric(milliseconds(median(without)), "ms-without")
	b.ReportMetric(float64(median(with))/float64(median(without)), "ratio")
	b.ReportMetric(milliseconds(median(added)), "ms-added")
}

func timePatch(b *testing.B, client dynamic.ResourceInterface, patch []byte) time.Duration {
	b.Helper()
	start := time.Now()
	options := metav1.PatchOptions{DryRun: harness.DryRun}
	if bytes.Contains(patch, []byte(v1alpha2.VotePrefix)) {
		options.FieldManager = "kubectl-annotate"
	}
	_, err := client.Patch(framework.Context(), harness.ShopName, types.MergePatchType, patch, options)
	if err != nil {
		b.Fatal(err)
	}
	return time.Since(start)
}

func median(d []time.Duration) time.Duration {
	d = slices.Clone(d)
	slices.Sort(d)
	return d[len(d)/2]
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// copyUnguarded creates the unguarded kind, with a copy of the Release.
func copyUnguarded(s *harness.Shop, b *testing.B) {
	b.Helper()
	for _, o := range harness.Manifests(b, "crd") {
		if o.GetName() != "releases.countersign.dev" {
			continue
		}
		o.SetName("releases." + unguarded)
		harness.All(harness.Set("spec.group", unguarded), harness.Drop("spec.names.shortNames"), harness.Drop("spec.names.categories"))(o)
		s.InstallObjects(b, o)
		b.Cleanup(func() { s.Delete(b, o) })
	}
	s.InstallObjects(b, harness.Documents(b, []byte(strings.ReplaceAll(`
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: unguarded}
rules: [{apiGroups: [GROUP], resources: [releases], verbs: [get, patch]}]
`, "GROUP", unguarded)))...)
	s.Allow(b, s.Namespace, "unguarded", "group:developers", "group:qa")
	o, err := s.Admin.Resource("releases", s.Namespace).Get(framework.Context(), harness.ShopName, metav1.GetOptions{})
	if err != nil {
		b.Fatal(err)
	}
	o = harness.Applied(o)
	o.SetAPIVersion(unguarded + "/v1alpha2")
	o.SetFinalizers(nil)
	client := s.Admin.Client.Resource(schema.GroupVersionResource{Group: unguarded, Version: "v1alpha2",
		Resource: "releases"}).Namespace(s.Namespace)
	framework.Eventually(b, "the unguarded Release is there", func() error {
		_, err := client.Apply(framework.Context(), harness.ShopName, o, metav1.ApplyOptions{FieldManager: harness.FixtureManager, Force: true})
		return err
	})
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package summary

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision"
)

func TestAPlaceIsNamedIfItIsAmbiguous(t *testing.T) {
	for want, shape := range map[string]func(shop){
		"args (item 1, in container app): new: -v": func(s shop) { s.Workloads = s.Workloads[:1] },
		"args (item 1, in workload shop): new: -v": func(shop) {},
		"args (item 1, in container app of workload shop): new: -v": func(s shop) {
			s.pod().Containers = append(s.pod().Containers, corev1.Container{Name: "proxy"})
		},
	} {
		before := newShop(revision.ConfigMaps{}, "1.4")
		after := newShop(revision.ConfigMaps{}, "1.4")
		shape(before)
		shape(after)
		after.app().Args = []string{"-v"}
		if got := linesOf(Summary{Changes: Compare(before.Revision, after.Revision, nil)}.Rows()); !slices.Equal(got, []string{want}) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestANewStrategyIsOneChange(t *testing.T) {
	before := routed("web=shop")
	after := routed("web=shop")
	after.Workloads[0].Strategy = v1alpha2.InPlace
	s := OfContent(before, after, Compare(before, after, nil))
	if got := linesOf(s.Rows()); !slices.Equal(got, []string{"releaseStrategy (in workload shop): BlueGreen → InPlace"}) || len(s.Warnings) != 1 {
		t.Errorf("the rows are %q, and the warnings %q", got, s.Warnings)
	}

	after.Workloads[0].UpdateStrategy.Type = "Recreate"
	if got := findWarnings(before, after); !slices.Contains(got, "Causes downtime: all Pods of shop stop before the new Pods are ready") {
		t.Errorf("with Recreate, the warnings are %q", got)
	}
}

func TestSeveralChangedServingWorkloadsMustBeCompatible(t *testing.T) {
	for changed, want := range map[string]bool{"": false, "shop": false, "shop mail": false, "api": true, "shop api": true} {
		after := routed("web=shop api=api")
		for name := range strings.FieldsSeq(changed) {
			after.Workload(name).Template.Spec.Hostname = "new"
		}
		warns := func(a Answer) bool {
			return strings.Contains(a.Text, "call the active version of api.") && strings.Contains(a.Text, "must be compatible")
		}
		answers := Of(routed("web=shop api=api"), after, nil, Facts{}).Answers
		hasAnswer := slices.ContainsFunc(answers, func(a Answer) bool { return a.Question == "Compatibility" })
		if hasAnswer != want || slices.ContainsFunc(answers, warns) != want {
			t.Errorf("after a change of %q, the answers are %q", changed, answers)
		}
	}
}

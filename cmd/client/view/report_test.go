// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/revision"
)

func TestSummaryNamesTheImageOfTheFirstContainer(t *testing.T) {
	const ledger, proxy, active = "example.com/ledger:v2", "example.com/proxy:v7", "example.com/ledger:v1"
	sum := "@sha256:" + strings.Repeat("a", 64)
	pod := func(suffix string) corev1.PodTemplateSpec {
		return corev1.PodTemplateSpec{Spec: corev1.PodSpec{Containers: []corev1.Container{{Image: ledger + suffix}, {Image: proxy + suffix}}}}
	}
	for name, tc := range map[string]struct {
		inline, stored bool
		active         string
		tags           []string
		want           string
	}{
		"an inline template":                    {inline: true, active: active, tags: []string{ledger, proxy}, want: "ledger:v2"},
		"a workloadRef":                         {active: active, tags: []string{ledger, proxy}, want: "ledger:v2"},
		"the stored revision":                   {stored: true, tags: []string{ledger, proxy}, want: "ledger:v2"},
		"only the sidecar has a tag":            {active: active, tags: []string{proxy}, want: "Revision 2"},
		"a first revision with one tag":         {tags: []string{ledger}, want: "ledger:v2"},
		"a first revision that has two of them": {tags: []string{ledger, proxy}, want: "Revision 2"},
	} {
		w := &World{}
		w.Release.Spec = v1alpha1.ReleaseSpec{WorkloadRef: &v1alpha1.WorkloadRef{Name: "ledger"}, Services: []v1alpha1.ServiceRef{{Name: "ledger"}}}
		candidate := &v1alpha1.CandidateStatus{RevisionNumber: 2}
		w.Release.Status = v1alpha1.ReleaseStatus{Candidate: candidate, History: []v1alpha1.HistoryEntry{{Image: tc.active}}}
		for _, tag := range tc.tags {
			candidate.Images = append(candidate.Images, tag+sum)
		}
		if tc.inline {
			w.Release.Spec.WorkloadRef = nil
			w.Release.Spec.Template = pod("")
		}
		if tc.stored {
			candidate.Digest = "d"
			workloads := []v1alpha1.Workload{{Kind: v1alpha1.BlueGreen, Template: pod(sum)}}
			w.Revisions = map[string]*revision.Stored{"d": {Revision: revision.Revision{Workloads: workloads}}}
		}
		if got := SummaryOf(w).Candidate.To; got != tc.want {
			t.Errorf("%s: the summary shows %s, want %s", name, got, tc.want)
		}
	}
}

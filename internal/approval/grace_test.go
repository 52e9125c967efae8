// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
)

func TestAGracePeriodNeedsAllPoliciesThatRefuse(t *testing.T) {
	early := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	policies := []Policy{{}, {DenyUnknownAuthor: true, GraceUntil: early.Add(time.Hour)}, {DenyUnknownAuthor: true, GraceUntil: early}}
	if got := EndOfGracePeriod(policies); !got.Equal(early) {
		t.Errorf("the adoption ends at %s, want %s", got, early)
	}
	if got := EndOfGracePeriod(append(policies, Policy{DenyUnknownAuthor: true})); !got.IsZero() {
		t.Errorf("a policy has no entry, but the adoption ends at %s", got)
	}
}

func TestAGracePeriodExcusesOnlyOldChanges(t *testing.T) {
	policy := Policy{DenyUnknownAuthor: true, GraceUntil: time.Now()}
	for name, c := range map[string]struct {
		change func(*Subject)
		want   bool
	}{
		"a template that runs":    {func(*Subject) {}, true},
		"a new template":          {func(s *Subject) { s.OnlyAdopts = false }, false},
		"a Secret without a copy": {func(s *Subject) { s.UnknownAuthors[0].Cause = v1alpha2.CauseNotCopied }, false},
		"a second cause": {func(s *Subject) {
			s.UnknownAuthors = append(s.UnknownAuthors, v1alpha2.UnknownAuthor{Cause: v1alpha2.CauseNotCopied})
		}, false},
		"a program as an author": {func(s *Subject) { s.Authors = []string{"system:serviceaccount:ci:deploy"} }, false},
	} {
		subject := Subject{OnlyAdopts: true, UnknownAuthors: v1alpha2.UnknownAuthors{{Cause: v1alpha2.CauseChanged}}}
		c.change(&subject)
		if got := subject.isExcusedBy(policy); got != c.want {
			t.Errorf("%s: excused is %t", name, got)
		}
	}
}

func TestGracePeriodProblems(t *testing.T) {
	now := time.Now()
	policy := &v1alpha2.ApprovalPolicy{Spec: v1alpha2.ApprovalPolicySpec{
		Namespaces: []string{"prod-*"},
		Adoptions: []v1alpha2.Adoption{
			{Namespace: "prod-shop", Until: metav1.NewTime(now.Add(maxGracePeriod))},
			{Namespace: "prod-cart", Until: metav1.NewTime(now.Add(maxGracePeriod + time.Second))},
			{Namespace: "staging"},
		},
	}}
	got := GracePeriodProblems(policy, now)
	if len(got) != 2 || !strings.Contains(got[0], "prod-cart].until") || !strings.Contains(got[1], "staging] has no effect") {
		t.Errorf("the problems are %q", got)
	}
}

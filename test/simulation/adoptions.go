// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
)

// varyAdoptions lets a policy refuse unknown authors, usually with an entry in spec.adoptions. That entry can end soon, or be for
// another namespace.
func (s *sim) varyAdoptions(spec *v1alpha2.ApprovalPolicySpec) {
	p := s.parts.adoptions
	if !p.chance(500) {
		return
	}
	spec.UnknownAuthorPolicy = v1alpha2.DenyUnknown
	spec.Adoptions = nil
	switch p.rng.IntN(6) {
	case 0:
	case 1:
		spec.Adoptions = s.adoption("prod-2", time.Hour)
	case 2:
		spec.UnknownAuthorPolicy = v1alpha2.RequireExtraApproval
	default:
		spec.Adoptions = s.adoption(namespace, seconds(20+p.rng.IntN(300)))
	}
}

func (s *sim) adoption(namespace string, lasts time.Duration) []v1alpha2.Adoption {
	return []v1alpha2.Adoption{{Namespace: namespace, Until: metav1.NewTime(s.clock.Add(lasts))}}
}

// refuseUnknownAuthors makes the base policy the only one, but lets it refuse unknown authors.
func (s *sim) refuseUnknownAuthors(adoptions []v1alpha2.Adoption) {
	p := s.basePolicy()
	p.Spec.UnknownAuthorPolicy = v1alpha2.DenyUnknown
	p.Spec.Adoptions = adoptions
	_, err := s.server.update(policyOwner, p)
	s.must(err)
}

// adoptFirst moves a running Deployment to the Release before the faults begin. In the random phase, a developer usually changes
// the template before people have approved it. The judges of the gate check that each mistake stops the promotion.
func (s *sim) adoptFirst() {
	p, rel := s.parts.adoptions, s.release()
	needsHook := s.parts.chart.on && !s.parts.chart.isOptional // These edits do not go through Helm, so they send no hook.
	if rel == nil || s.legacyName != releaseName || s.parts.app.on || !p.chance(700) || needsHook {
		return
	}
	s.calm = true
	defer func() { s.calm = false }()
	s.oneOperator()
	s.fixEverything()

	// First the policy has no entry that applies.
	switch p.rng.IntN(3) {
	case 0:
		s.refuseUnknownAuthors(nil)
	case 1:
		s.refuseUnknownAuthors(s.adoption("prod-2", time.Hour))
	case 2:
		s.refuseUnknownAuthors(s.adoption(namespace, time.Minute))
		s.wait(time.Minute)
	}
	s.awaitCandidate("the candidate of an adoption")
	s.approveAll()
	s.wait(30 * time.Second)
	s.withdrawAll()

	if p.chance(250) { // A template that no Pod runs costs the same extra approval.
		s.mustEdit(func(rel *v1alpha2.Release) { rel.Spec.Template = template(s.newImage(good)) })
	}
	s.refuseUnknownAuthors(s.adoption(namespace, 24*time.Hour))
	s.awaitCandidate("the candidate of an adoption")
	s.approveAlone(alice)
	if s.oracle.writers()[argocd.name] {
		return // an adoption never excuses what a program writes
	}
	s.approveUntil("the promotion of an adoption", func(st *v1alpha2.ReleaseStatus) bool { return st.Active != nil })
	s.wait(5 * time.Second)
	s.budgetAtRest(s.release()) // the old Pods still run, for a rollback
}

// refusesUnknownAuthor returns which policy refuses votes because an author is unknown, or an empty string.
func (q question) refusesUnknownAuthor() string {
	if q.suspicious() == 0 {
		return ""
	}
	allowsAdoption := func(a v1alpha2.Adoption) bool { return a.Namespace == namespace && q.at.Before(a.Until.Time) }
	for _, p := range q.policies {
		switch {
		case !refusesUnknownAuthors(p):
		case !slices.ContainsFunc(p.Spec.Adoptions, allowsAdoption):
			return fmt.Sprintf("policy %s denies unknown authors, and allows no adoption now", p.Name)
		case !q.origin.onlyAdopts || q.isByProgram():
			return fmt.Sprintf("policy %s denies unknown authors, and the revision is more than an adoption", p.Name)
		}
	}
	return ""
}

func refusesUnknownAuthors(p *v1alpha2.ApprovalPolicy) bool {
	return p.Spec.UnknownAuthorPolicy == v1alpha2.DenyUnknown
}

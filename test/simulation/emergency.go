// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
)

// On-call engineers. dana also changes Releases, and must not use break-glass for her own changes.
var (
	oscar = user{name: "oscar", groups: []string{"oncall"}}
	olga  = user{name: "olga", groups: []string{"oncall"}}
)

func onCall() []user { return []user{oscar, oscar, olga, dana, mallory} }

// emergency requests break-glass for the candidate, withdraws such a request, or reviews an earlier
// one.
func (s *sim) emergency() {
	rel := s.release()
	if rel == nil {
		return
	}
	u := pick(s, onCall())
	key := v1alpha2.BreakGlassPrefix + "key-of-" + u.name
	switch _, has := rel.Annotations[key]; {
	case s.rng.IntN(3) == 0:
		s.review(pick(s, append(approvers(), onCall()...)))
	case has && s.rng.IntN(2) == 0:
		_ = s.edit(u, func(r *v1alpha2.Release) { delete(r.Annotations, key) })
	default:
		value := fmt.Sprintf("%s;INC-%d;the shop is down", onOffer(rel), s.steps)
		if s.edit(u, func(r *v1alpha2.Release) { annotate(r, key, value) }) == nil {
			s.seen.add("break-glass requests")
		}
	}
}

// review reviews the first emergency that waits for a review.
func (s *sim) review(u user) {
	rel := s.release()
	if rel == nil || len(rel.Status.BreakGlassReviews) == 0 {
		return
	}
	_ = s.edit(u, func(r *v1alpha2.Release) {
		annotate(r, v1alpha2.ReviewPrefix+"key-of-"+u.name, rel.Status.BreakGlassReviews[0].ID)
	})
}

// breakGlassAtEnd promotes a revision without votes, also one with steps or a late start. Then somebody reviews that.
func (s *sim) breakGlassAtEnd() {
	image := s.newImage(good)
	s.apply(image, 0)
	s.rest("before an emergency")
	requesters := []user{olga}
	if c := s.release().Status.Candidate; c != nil && (len(c.UnknownAuthors) > 0 || slices.Contains(c.Authors, argocd.name)) {
		requesters = append(requesters, oscar)
	}
	value := onOffer(s.release()) + ";INC-1;the shop is down"
	for _, u := range requesters {
		s.must(s.edit(u, func(r *v1alpha2.Release) { annotate(r, v1alpha2.BreakGlassPrefix+"key-of-"+u.name, value) }))
	}
	s.expect("a promotion by break-glass", func(*v1alpha2.ReleaseStatus) bool { return s.serves(image) })
	reviewer := bob
	if reviews := s.release().Status.BreakGlassReviews; len(reviews) > 0 && slices.Contains(reviews[0].Authors, bob.name) {
		reviewer = alice // a change of bob that was rolled back is still in the spec
	}
	s.review(reviewer)
	s.expect("the review of an emergency", func(st *v1alpha2.ReleaseStatus) bool { return len(st.BreakGlassReviews) == 0 })
}

// forgeEmergency writes break-glass requests and reviews to storage without admission.
func (s *sim) forgeEmergency() {
	rel := s.release()
	if rel == nil {
		return
	}
	digest, reviews := onOffer(rel), rel.Status.BreakGlassReviews
	inStorage(s, s.releaseKey(), func(r *v1alpha2.Release) {
		annotate(r, v1alpha2.BreakGlassPrefix+"forged", digest+";INC-0;forged")
		annotate(r, v1alpha2.BreakGlassReceiptPrefix+"forged", "v1 oscar "+digest+" x")
		if len(reviews) > 0 {
			annotate(r, v1alpha2.ReviewPrefix+"forged", reviews[0].ID)
			annotate(r, v1alpha2.ReviewReceiptPrefix+"forged", "v1 alice "+reviews[0].ID+" x")
		}
	})
}

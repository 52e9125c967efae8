// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
)

// helmAtEnd plays one story of an application with a hook. In the random phase, other changes usually interrupt such a story.
func (s *sim) helmAtEnd() {
	c := &s.parts.chart
	if !c.on {
		return
	}
	stories := []func(){s.failUpgrade, s.upgradeOnlyHook, s.rollBackWithHelm}
	if s.configured() && !s.parts.app.colorless {
		stories = append(stories, s.hideUnknownAuthor, s.hideUnknownAuthor)
	}
	story := stories[c.rng.IntN(len(stories))]
	story()
}

// failUpgrade sends the hook of a new version, and nothing else. The old version must not get a candidate with that hook.
func (s *sim) failUpgrade() {
	if s.parts.chart.hasOwnImage {
		s.upgradeOnlyHook() // without the image of the application, nobody can tell the two apart
		return
	}
	s.runUpgrade(&upgrade{by: dana, hooks: s.newHooks(s.newImage(good))})
	s.wait(10 * time.Minute)
	if s.release().Status.Candidate != nil {
		s.violate("I20", "the hook of a failed upgrade becomes a candidate with the old version: %s", s.whyNot())
	}
	s.seen.add("failed upgrades at the end")
}

// upgradeOnlyHook lets bob change only the hook, and approve it. It must run, but only after the approval of others.
func (s *sim) upgradeOnlyHook() {
	before := activeIn(s.release())
	unsigned := s.parts.chart.chance(300)
	s.runUpgrade(&upgrade{by: bob, hooks: s.otherHooks(), applyRest: changesNothing, unsignedJob: unsigned, unsignedSettings: unsigned})
	s.awaitCandidate("the candidate of a hook")
	s.approveAlone(bob)
	s.approveUntil("the promotion of a hook", func(st *v1alpha2.ReleaseStatus) bool { return st.Active.Digest != before })
	s.rest("after the promotion of a hook")
	s.seen.add("upgrades of only the hook at the end")
}

// awaitCandidate waits until people can approve the newest spec. Nothing changes then, so two judges of that state can look.
func (s *sim) awaitCandidate(what string) {
	s.wait(10 * time.Second)
	s.expect(what, func(st *v1alpha2.ReleaseStatus) bool {
		return st.Phase == v1alpha2.PhaseAwaitingApproval && onOffer(s.release()) != ""
	})
	s.hooksAtRest(s.release())
	s.budgetAtRest(s.release())
}

// approveAlone lets one person approve the candidate. The judges decide whether that may have an effect.
func (s *sim) approveAlone(u user) {
	if digest := onOffer(s.release()); digest != "" {
		suffix, _ := s.suffixOf(s.release(), u)
		s.cast(u, suffix, digest)
	}
	s.wait(30 * time.Second)
}

// rollBackWithHelm applies the previous spec without its hooks. Although the newest hooks are those of the active revision,
// that must be a rollback.
func (s *sim) rollBackWithHelm() {
	first := s.release().DeepCopy()
	s.promoteHealthy()
	s.mustEdit(func(rel *v1alpha2.Release) { rel.Spec = first.Spec })
	s.rest("after helm rollback")
	if st := &s.release().Status; st.Active.Digest != first.Status.Active.Digest {
		s.violate("I1", "helm rollback sends no hooks, and is no rollback: %s", s.whyNot())
	}
	s.seen.add("helm rollbacks at the end")
}

// hideUnknownAuthor lets bob try to approve his own hook. His candidate has two objects without a receipt: the hook, and a
// ConfigMap with the data of the previous revision. A rollback then makes that data active, but the hook still has no known author.
func (s *sim) hideUnknownAuthor() {
	previous, _ := s.valueOf(settings)
	s.setConfig(dave.name, settings, "only in this version")
	s.promoteHealthy()

	s.setConfig(bob.name, settings, previous)
	s.runUpgrade(&upgrade{by: bob, hooks: s.otherHooks(), applyRest: changesNothing, unsignedJob: true, unsignedSettings: true})
	s.wait(time.Minute)
	s.awaitCandidate("the candidate without receipts")
	if !s.parts.chart.hasOwnImage {
		s.runUpgrade(&upgrade{by: bob, hooks: s.newHooks(s.newImage(good))}) // the candidate keeps its earlier hooks
		s.wait(time.Minute)
	}

	from := activeIn(s.release())
	s.must(s.edit(bob, func(r *v1alpha2.Release) { annotate(r, v1alpha2.RollbackAnnotation, from) }))
	s.expect("a rollback", func(st *v1alpha2.ReleaseStatus) bool { return st.Active.Digest != from })
	s.awaitCandidate("the candidate after a rollback")
	s.approveAlone(bob)
	s.promoteHealthy()
	s.seen.add("unknown authors after a rollback at the end")
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"

	"github.com/countersign/countersign/api/v1alpha1"
	batchv1 "k8s.io/api/batch/v1"
	"k8s.io/utils/ptr"
)

var fluxScenarios = []scenario{
	{flux, "other-teams", otherTeams},
	{helm, "other-teams", otherTeams},
	{flux, "revert-of-broken-candidate", revertOfBrokenCandidate},
	{helm, "revert-of-broken-candidate", revertOfBrokenCandidate},
	{fluxDefaults, "adoption-and-update", adoptionAndUpdate},
	{fluxDefaults.with("spec: {wait: true, timeout: 30s}"), "wait-times-out", installTimesOut},
	{helmDefaults.with(remediation), "adoption-and-update", adoptionAndUpdate},
	{helmDefaults.with("spec: {install: {timeout: 30s}}"), "install-times-out", installTimesOut},
	{helmDefaults.with("spec: {upgrade: {timeout: 30s, remediation: {remediateLastFailure: true}}}"), "remediation", remediatedAdoption},
	{helm, "release-leaves-and-returns", leavesAndReturns},
}

// otherTeams lets as many Releases wait for people as a controller of Flux has workers. Another team must still get
// its sync.
func otherTeams(s *story) {
	s.startPlain(v1)
	var waitIn func(team int)
	waitIn = func(team int) {
		if team > 4 {
			next := app{Image: "v1", NoRelease: true, Replicas: 2}
			s.commit(next)
			if replicas := *s.deployment("shop").Spec.Replicas; replicas != 2 {
				s.fail("after the sync, the Deployment has %d replicas", replicas)
			}
			return
		}
		// The next team plays inside this one, so that this Release waits until the end.
		other := s.newStory(s.ctx, s.tool, fmt.Sprint(s.namespace, "-", team))
		other.run(func(other *story) {
			other.push(v1)
			other.candidate()
			waitIn(team + 1)
		})
		s.must(other.err)
	}
	waitIn(1)
}

// revertOfBrokenCandidate reverts a commit whose Pods never start. Flux must not wait for them.
func revertOfBrokenCandidate(s *story) {
	first := s.start(v1)
	s.push(app{Image: "missing", Observation: 3})
	s.await("the candidate starts", func(r v1alpha1.ReleaseStatus) bool { return r.Phase == v1alpha1.PhasePreparing })
	s.revert()
	s.stable(first)
	s.shows(s.tool.stable)
}

// installTimesOut has no expressions, and no Pod serves before the first promotion. So Flux waits for people and gives up.
// People can still approve, and later commits do not wait for people.
func installTimesOut(s *story) {
	if health := s.commit(v1); health != "Failed" {
		s.fail("Flux shows %s before the first promotion, so docs/gitops.md is outdated", health)
	}
	digest := s.candidate()
	s.approve(digest, v1)
	s.stable(digest)
	s.startLoad()
	s.patch(s.admin, s.syncer(), `{"spec": {"timeout": null}}`) // a candidate may need longer to start
	s.commit(v2)
	s.approveSlowly(v2)
}

// remediatedAdoption has no expressions, so Flux rolls the adoption back when its candidate does not start in time. The
// application must then be a plain one again.
func remediatedAdoption(s *story) {
	s.startPlain(app{Image: "v1", CronJob: true})
	s.push(app{Image: "missing", CronJob: true})
	suspended := func() bool {
		job := &batchv1.CronJob{ObjectMeta: s.named("shop-invoices")}
		return !s.get(job) || ptr.Deref(job.Spec.Suspend, false)
	}
	s.until("the operator has suspended the CronJob", func() (bool, any) { return suspended(), "it runs" })
	s.synced()
	s.gone(s.release())
	s.until("the CronJob runs again", func() (bool, any) { return !suspended(), "it is suspended" })
	next := app{Image: "v2", CronJob: true, NoRelease: true}
	s.allow(next)
	s.commit(next)
	s.serves("shop", next)
}

// leavesAndReturns commits a new version while the chart has no Release. That version waits for the Release and for
// people.
func leavesAndReturns(s *story) {
	adoption(s)
	s.commit(app{Image: "v2", NoRelease: true})
	s.gone(s.release())
	s.revision = 0
	s.commit(v2)
	s.approveSlowly(v2)
}

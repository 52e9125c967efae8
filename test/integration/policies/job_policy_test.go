// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"testing"

	"github.com/countersign/countersign/test/integration/harness"
)

// jobStage has a Job that checks Release shop, and another Job.
func jobStage(t *testing.T) *harness.Stage {
	s := harness.NewStage(t)
	for _, name := range []string{"job-controller", "cronjob-controller", "ttl-after-finished-controller", "generic-garbage-collector", "namespace-controller"} {
		s.Actors[name] = s.Account(t, "system:serviceaccount:kube-system:"+name)
	}
	s.Put(t, "operator", harness.Object(t, harness.JobText("shop-e2e", testLabels, testLabels)))
	s.Put(t, "dev", harness.Object(t, harness.Transform(harness.JobText("own", "{team: shop}", "{app: test}"), harness.Drop("metadata.ownerReferences"))))
	return s
}

func TestJobPolicy(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := jobStage(t)
	for _, r := range jobRules() {
		t.Run(r.says, func(t *testing.T) { run(t, s, r) })
	}
}

// succeeded sets the status of a completed Job, as Kubernetes does.
var succeeded = harness.Set("status", map[string]any{
	"startTime": "2026-11-24T12:00:00Z", "completionTime": "2026-11-24T12:01:00Z", "succeeded": int64(1), "ready": int64(0), "terminating": int64(0),
	"uncountedTerminatedPods": map[string]any{},
	"conditions": []any{
		map[string]any{"type": "SuccessCriteriaMet", "status": "True", "reason": "CompletionsReached"},
		map[string]any{"type": "Complete", "status": "True", "reason": "CompletionsReached"},
	},
})

func jobRules() []rule {
	const release = "countersign.dev/release"
	noApply := []string{"server-side apply"}
	return []rule{{
		policy: harness.JobPolicy, row: "sec/22",
		says: " mark the Jobs of a Release",
		refused: []harness.Attempt{
			{What: "the status Succeeded", Who: "dev", On: "jobs/shop-e2e/status", Change: succeeded, Not: noApply},
			{What: "the status Succeeded, by an admin", Who: "admin", On: "jobs/shop-e2e/status", Change: succeeded, Not: noApply},
			{What: "the status Succeeded, by a ServiceAccount", Who: "robot", On: "jobs/shop-e2e/status", Change: succeeded, Not: noApply},
			{What: "the Release label removed", Who: "dev", On: "jobs/shop-e2e", Change: harness.Label(release, "")},
			{What: "another annotation", Who: "dev", On: "jobs/shop-e2e", Change: harness.Annotate("countersign.dev/targets", "a=10.0.0.1")},
			{What: "suspended", Who: "admin", On: "jobs/shop-e2e", Change: harness.Set("spec.suspend", true)},
			{What: "an owner that can be deleted", Who: "dev", On: "jobs/shop-e2e", Change: harness.Set("metadata.ownerReferences", harness.Owners)},
			{What: "a condition of Kubernetes", Who: "dev", On: "jobs/shop-e2e/status", Change: podCondition("Suspended"), Not: noApply},
			{What: "its Pods orphaned", Who: "dev", On: "jobs/shop-e2e", Change: harness.Set("metadata.finalizers", []any{"orphan"})},
			{What: "deleted", Who: "dev", On: "jobs/shop-e2e"},
			{What: "a new Job of a check", Who: "dev", Create: harness.JobText("made", testLabels, testLabels)},
			{What: "a new Job with the labels, but without labeled Pods", Who: "admin", Create: harness.JobText("made", testLabels, "{app: test}")},
			{What: "a new Job whose Pods have the labels of a check", Who: "dev", Create: harness.JobText("made", "{team: shop}", testLabels)},
			{What: "a new Job of a CronJob", Who: "cronjob-controller", Create: harness.JobText("made", "{team: shop}", harness.OurLabels)},
			{What: "another Job added to a Release", Who: "dev", On: "jobs/own", Change: harness.Label(release, "shop")},
		},
		admitted: []harness.Attempt{
			{What: "created by the operator", Who: "operator", Create: harness.JobText("made", testLabels, testLabels)},
			{What: "deleted by the operator", Who: "operator", On: "jobs/shop-e2e"},
			{What: "status written by the Job controller", Who: "job-controller", On: "jobs/shop-e2e/status", Change: succeeded, Not: noApply},
			{What: "deleted after its time to live", Who: "ttl-after-finished-controller", On: "jobs/shop-e2e"},
			{What: "deleted with its Release", Who: "generic-garbage-collector", On: "jobs/shop-e2e"},
			{What: "deleted with its namespace", Who: "namespace-controller", On: "jobs/shop-e2e"},
			{What: "metadata of another controller", Who: "robot", On: "jobs/shop-e2e", Change: ofAnotherController},
			{What: "a condition of another controller", Who: "robot", On: "jobs/shop-e2e/status", Change: podCondition("example.com/Seen"), Not: noApply},
			{What: "another Job changed", Who: "dev", On: "jobs/own", Change: harness.Set("spec.suspend", true)},
			{What: "another Job deleted", Who: "dev", On: "jobs/own"},
			{What: "another new Job", Who: "dev", Create: harness.Transform(harness.JobText("made", "{team: shop}", "{app: test}"), harness.Drop("metadata.ownerReferences"))},
		},
	}}
}

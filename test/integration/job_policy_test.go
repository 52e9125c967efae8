// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"fmt"
	"testing"
)

const jobPolicy = "jobs-run-as-approved.countersign.dev"

// jobText returns a Job like those of the operator.
func jobText(name, labels, template string) string {
	return fmt.Sprintf(`
apiVersion: batch/v1
kind: Job
metadata:
  name: %s
  labels: %s
  ownerReferences: [{apiVersion: countersign.dev/v1alpha2, kind: Release, name: shop, uid: x, controller: true}]
spec:
  backoffLimit: 0
  template:
    metadata: {labels: %s}
    spec: {restartPolicy: Never, containers: [{name: test, image: "registry/test:v1"}]}
`, name, labels, template)
}

// jobStage has a Job that checks Release shop, and another Job.
func jobStage(t *testing.T) *stage {
	s := newStage(t)
	for _, name := range []string{"job-controller", "cronjob-controller", "ttl-after-finished-controller", "generic-garbage-collector", "namespace-controller"} {
		s.actors[name] = s.account(t, "system:serviceaccount:kube-system:"+name)
	}
	s.put(t, "operator", object(t, jobText("shop-e2e", testLabels, testLabels)))
	s.put(t, "dev", object(t, transform(jobText("own", "{team: shop}", "{app: test}"), drop("metadata.ownerReferences"))))
	return s
}

func TestJobPolicy(t *testing.T) {
	policyPool.join(t)
	s := jobStage(t)
	for _, r := range jobRules() {
		t.Run(r.says, func(t *testing.T) { s.run(t, r) })
	}
}

// succeeded sets the status of a completed Job, as Kubernetes does.
var succeeded = set("status", map[string]any{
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
		policy: jobPolicy, row: "sec/22",
		says: " mark the Jobs of a Release",
		refused: []attempt{
			{what: "the status Succeeded", who: "dev", on: "jobs/shop-e2e/status", change: succeeded, not: noApply},
			{what: "the status Succeeded, by an admin", who: "admin", on: "jobs/shop-e2e/status", change: succeeded, not: noApply},
			{what: "the status Succeeded, by a ServiceAccount", who: "robot", on: "jobs/shop-e2e/status", change: succeeded, not: noApply},
			{what: "the Release label removed", who: "dev", on: "jobs/shop-e2e", change: label(release, "")},
			{what: "another annotation", who: "dev", on: "jobs/shop-e2e", change: annotate("countersign.dev/targets", "a=10.0.0.1")},
			{what: "suspended", who: "admin", on: "jobs/shop-e2e", change: set("spec.suspend", true)},
			{what: "an owner that can be deleted", who: "dev", on: "jobs/shop-e2e", change: set("metadata.ownerReferences", owners)},
			{what: "a condition of Kubernetes", who: "dev", on: "jobs/shop-e2e/status", change: podCondition("Suspended"), not: noApply},
			{what: "its Pods orphaned", who: "dev", on: "jobs/shop-e2e", change: set("metadata.finalizers", []any{"orphan"})},
			{what: "deleted", who: "dev", on: "jobs/shop-e2e"},
			{what: "a new Job of a check", who: "dev", create: jobText("made", testLabels, testLabels)},
			{what: "a new Job with the labels, but without labeled Pods", who: "admin", create: jobText("made", testLabels, "{app: test}")},
			{what: "a new Job whose Pods have the labels of a check", who: "dev", create: jobText("made", "{team: shop}", testLabels)},
			{what: "a new Job of a CronJob", who: "cronjob-controller", create: jobText("made", "{team: shop}", ourLabels)},
			{what: "another Job added to a Release", who: "dev", on: "jobs/own", change: label(release, "shop")},
		},
		admitted: []attempt{
			{what: "created by the operator", who: "operator", create: jobText("made", testLabels, testLabels)},
			{what: "deleted by the operator", who: "operator", on: "jobs/shop-e2e"},
			{what: "status written by the Job controller", who: "job-controller", on: "jobs/shop-e2e/status", change: succeeded, not: noApply},
			{what: "deleted after its time to live", who: "ttl-after-finished-controller", on: "jobs/shop-e2e"},
			{what: "deleted with its Release", who: "generic-garbage-collector", on: "jobs/shop-e2e"},
			{what: "deleted with its namespace", who: "namespace-controller", on: "jobs/shop-e2e"},
			{what: "metadata of another controller", who: "robot", on: "jobs/shop-e2e", change: ofAnotherController},
			{what: "a condition of another controller", who: "robot", on: "jobs/shop-e2e/status", change: podCondition("example.com/Seen"), not: noApply},
			{what: "another Job changed", who: "dev", on: "jobs/own", change: set("spec.suspend", true)},
			{what: "another Job deleted", who: "dev", on: "jobs/own"},
			{what: "another new Job", who: "dev", create: transform(jobText("made", "{team: shop}", "{app: test}"), drop("metadata.ownerReferences"))},
		},
	}}
}

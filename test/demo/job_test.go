// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/identity"
)

// testedByJob is releaseManifest with a Job in place of the HTTP check.
var testedByJob = strings.NewReplacer(
	"VERSION", "v1", "REPLICAS", "2",
	"    beforeSwitch: [{name: smoke, http: {path: /healthz, port: http}}]\n", `    beforeSwitch:
    - name: e2e
      job:
        timeoutSeconds: 60
        template:
          spec:
            containers: [{name: ask, image: IMAGE, imagePullPolicy: Never, args: [ask, PATH]}]
`).Replace(releaseManifest)

// TestJobsOfChecks checks a candidate with a Job that sends requests to its Pods. A failed Job
// halts the candidate, and its output is in the message. The active revision keeps running.
func TestJobsOfChecks(t *testing.T) {
	g := sharedStage(t, "e2e-jobs")
	apply := func(image, path string) {
		g.Apply("dev", "the Release, tested by "+image+" with "+path,
			strings.NewReplacer("NAMESPACE", g.Release.Namespace, "IMAGE", image, "PATH", path).Replace(testedByJob))
	}
	apply("countersign.local/demoapp:v1", "/healthz")
	g.vote(g.AwaitCandidate(0), "alice", "bob")
	g.awaitEpoch(1)
	first := g.AwaitPhase(v1alpha1.PhaseStable)
	g.check()
	halted := func(says string) {
		t.Helper()
		rel := g.Await("the candidate is halted", func(r *v1alpha1.Release) bool {
			return r.Status.Candidate != nil && r.Status.Candidate.Halted != nil && r.Status.Candidate.ObservedGeneration == r.Generation
		})
		g.check()
		if h := rel.Status.Candidate.Halted; h.Reason != v1alpha1.ReasonCheckFailed || !strings.Contains(h.Message, says) {
			t.Errorf("it is halted as %s: %s, want CheckFailed and %q", h.Reason, h.Message, says)
		}
		if rel.Status.Active.Digest != first.Status.Active.Digest {
			t.Errorf("the active digest is %s, want the first one", rel.Status.Active.Digest)
		}
	}
	apply("countersign.local/demoapp:v1", "/nowhere")
	halted("404 Not Found")
}

// testedAfterwards is releaseManifest with a Job after the switch.
var testedAfterwards = strings.NewReplacer(
	"REPLICAS", "1",
	"    afterSwitch: [{name: live, periodSeconds: 1, failureThreshold: 2, http: {path: /healthz, port: http}}]\n", `    afterSwitch:
    - name: system
      job:
        template:
          metadata: {labels: {mesh: "MESH"}}
          spec:
            containers: [{name: test, image: countersign.local/demoapp:v1, imagePullPolicy: Never, args: ARGS}]
`).Replace(releaseManifest)

// meshManifest injects a sidecar that never exits, as a service mesh does.
const meshManifest = `
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: {name: e2e-mesh}
spec:
  reinvocationPolicy: Never
  matchConstraints:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: e2e-job-after}}
    objectSelector: {matchLabels: {mesh: "yes"}}
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
  mutations:
  - patchType: JSONPatch
    jsonPatch:
      expression: >-
        [JSONPatch{op: "add", path: "/spec/containers/-",
        value: Object.spec.containers{name: "proxy", image: "countersign.local/demoapp:v1", imagePullPolicy: "Never"}}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata: {name: e2e-mesh}
spec: {policyName: e2e-mesh}
`

// TestJobAfterTheSwitch runs real containers after the switch, with and without a sidecar. Only a failure of the
// test itself rolls back.
func TestJobAfterTheSwitch(t *testing.T) {
	g := sharedStage(t, "e2e-job-after")
	g.Apply(identity.Admin, "the injector of a mesh", meshManifest)
	namespace, revision := g.Release.Namespace, int64(0)
	promote := func(version, mesh, args string) string {
		t.Helper()
		g.Apply("dev", "the Release "+version+", tested with "+args,
			strings.NewReplacer("NAMESPACE", namespace, "VERSION", version, "MESH", mesh, "ARGS", args).Replace(testedAfterwards))
		rel := g.AwaitCandidate(revision)
		g.vote(rel, "alice", "bob")
		revision = rel.Status.Candidate.RevisionNumber
		return digestOf(rel)
	}
	awaitRun := func(digest string, run int32) (job string) {
		t.Helper()
		g.Await(fmt.Sprintf("run %d has a Job", run), func(r *v1alpha1.Release) bool {
			for _, c := range r.Status.Checks {
				if c.Digest == digest && c.Job != nil && c.Job.Run == run && c.Job.UID != "" {
					job = "job/" + c.Job.Name
				}
			}
			return job != ""
		})
		g.check()
		return job
	}

	first := promote("v1", "yes", "[ask, /healthz]")
	job := awaitRun(first, 1)
	g.AwaitPhase(v1alpha1.PhaseStable)
	g.Do(identity.Admin, "wait", "-n", namespace, "--for=delete", job, "--timeout=120s") // the sidecar would keep it running

	for _, mesh := range []string{"yes", "no"} {
		digest := promote("v2", mesh, "[ask, /nowhere]")
		rel := g.Await("the revision is rolled back", func(r *v1alpha1.Release) bool {
			c := r.Status.Candidate
			return c != nil && c.Digest == digest && c.Halted != nil
		})
		g.check()
		if h := rel.Status.Candidate.Halted; h.Reason != v1alpha1.ReasonRolledBack || !strings.Contains(h.Message, "Check system failed") || rel.Status.Active.Digest != first {
			t.Errorf("with mesh=%s, it is halted as %s: %s", mesh, h.Reason, h.Message)
		}
		if logs := g.Do(identity.Admin, "logs", "-n", namespace, "-l", v1alpha1.CheckLabel+",mesh="+mesh, "-c", "test"); !strings.Contains(logs, "404 Not Found") {
			t.Errorf("with mesh=%s, the logs are %q", mesh, logs)
		}
	}

	// This test never ends by itself, and exits with 0 when its Pod is deleted.
	last := promote("v2", "no", "[]")
	job = awaitRun(last, 1)
	g.Do(identity.Admin, "wait", "-n", namespace, "--for=jsonpath={.status.ready}=1", job, "--timeout=120s")
	g.Do(identity.Admin, "delete", "pods", "-n", namespace, "-l", v1alpha1.JobLabel+"="+strings.TrimPrefix(job, "job/"), "--wait=false")
	awaitRun(last, 2)
	if rel := g.AwaitPhase(v1alpha1.PhaseObserving); g.Err() == nil && rel.Status.Active.Digest != last {
		t.Errorf("after the test lost its Pod, the active revision is %s", rel.Status.Active.Digest)
	}
	g.check()
}

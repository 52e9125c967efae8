// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/hack/test/e2e/story"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// TestRollbackToStoredRevision rolls back to a revision that neither color runs any more. The test kills
// the operator while it deploys that revision to the idle color.
func TestRollbackToStoredRevision(t *testing.T) {
	g := newStage(t, "e2e-history")
	var digests []string
	for i, version := range []string{"v1", "v2", "v3"} {
		g.promote(version, int64(i+1))
		digests = append(digests, g.now().Status.Active.Digest)
	}
	g.candidate("v4", 2) // it replaces the Pods of v2
	g.ask(v1alpha1.RollbackAnnotation, digests[2])
	g.kill()
	g.start()
	rel := g.awaitEpoch(4)
	if h := rel.Status.History[0]; h.Reason != v1alpha1.SwitchRollback || h.Digest != digests[1] || h.AskedBy != "dev@example.com" {
		t.Errorf("the last recorded switch is %+v", h)
	}
	g.wantsAnswer("the Service", "services/shop:80", "v2")
	if seen := fmt.Sprint(g.switches.Seen()); seen != "[epoch 1 blue epoch 2 green epoch 3 blue epoch 4 green]" {
		t.Errorf("the Service was switched as %s", seen)
	}
	g.AwaitPhase(v1alpha1.PhaseAwaitingApproval)
}

// TestKilledWhileAJobRuns checks that a new operator process continues with a running Job of a
// check and does not start it again.
func TestKilledWhileAJobRuns(t *testing.T) {
	g := newStage(t, "e2e-jobkill")
	g.Apply("dev", "the Release, checked by a slow Job",
		strings.NewReplacer("NAMESPACE", g.Release.Namespace, "IMAGE", "countersign.local/demoapp:v1", "PATH", `"/slow?for=4s"`).Replace(testedByJob))
	job := func(r *v1alpha1.Release) *v1alpha1.JobStatus {
		for _, c := range r.Status.Checks {
			if c.Job != nil && c.Job.UID != "" {
				return c.Job
			}
		}
		return nil
	}
	runs := g.Await("the Job is recorded in the status", func(r *v1alpha1.Release) bool { return job(r) != nil })
	g.check()
	g.kill()
	g.start()
	rel := g.AwaitCandidate(0)
	g.check()
	if was, is := job(runs), job(rel); is == nil || *is != *was {
		t.Errorf("the recorded Job is %+v, want %+v", is, was)
	}
	var jobs batchv1.JobList
	if err := g.Client.List(t.Context(), &jobs, client.InNamespace(g.Release.Namespace)); err != nil {
		t.Fatal(err)
	}
	if len(jobs.Items) != 1 {
		t.Errorf("there are %d Jobs, want 1", len(jobs.Items))
	}
}

// legacy is a Deployment that the Release adopts.
const legacy = `
apiVersion: apps/v1
kind: Deployment
metadata: {namespace: NAMESPACE, name: legacy}
spec:
  replicas: 2
  selector: {matchLabels: {app: legacy}}
  template:
    metadata: {labels: {app: legacy}}
    spec:
      containers:
      - name: app
        image: countersign.local/demoapp:v1
        imagePullPolicy: Never
        ports: [{name: http, containerPort: 8080}]
        readinessProbe: {httpGet: {path: /readyz, port: http}, periodSeconds: 1}
`

const adopting = `
apiVersion: countersign.dev/v1alpha1
kind: Release
metadata: {namespace: NAMESPACE, name: shop}
spec: {workloadRef: {name: legacy}, services: [{name: shop}], observationSeconds: 1}
`

// TestKilledDuringRollback kills the operator after it recorded a rollback to the copy of an
// adopted Deployment, and before it writes the Service.
func TestKilledDuringRollback(t *testing.T) {
	g := newStage(t, "e2e-wayback")
	namespace := g.Release.Namespace
	g.Apply("dev", "an ordinary Deployment", strings.ReplaceAll(legacy, "NAMESPACE", namespace))
	g.Do(identity.Admin, "patch", "service", "shop", "-n", namespace, "--type=merge", "-p", `{"spec":{"selector":{"app":"legacy"}}}`)
	g.Do(identity.Admin, "rollout", "status", "deployment/legacy", "-n", namespace, "--timeout=60s")
	g.check()
	g.Apply("dev", "the Release that adopts it", strings.ReplaceAll(adopting, "NAMESPACE", namespace))
	g.Await("the Deployment is paused", func(r *v1alpha1.Release) bool { return r.Status.Adopted != nil })
	g.Do("dev", "set", "image", "deployment/legacy", "-n", namespace, "app=countersign.local/demoapp:v2")
	g.Await("the candidate has another template", func(r *v1alpha1.Release) bool {
		return r.Status.Adopted != nil && r.Status.Adopted.CopyTemplateHash != "" && r.Status.Phase == v1alpha1.PhaseAwaitingApproval
	})
	first := g.AwaitCandidate(0)
	g.check()
	g.wantsAnswer("the Service, before any approval", "services/shop:80", "v1")
	g.vote(first, "alice", "bob")
	g.awaitEpoch(1)
	serves := g.AwaitPhase(v1alpha1.PhaseStable)
	g.wantsAnswer("the Service", "services/shop:80", "v2")

	g.Do(identity.Admin, "apply", "-f", hold)
	g.check()
	g.awaitHold(true)
	g.ask(v1alpha1.RollbackAnnotation, serves.Status.Active.Digest)
	g.Await("the rollback is recorded", func(r *v1alpha1.Release) bool {
		sw := r.Status.Switch
		return sw != nil && sw.Epoch == 2 && sw.To.Color == v1alpha1.Green && sw.PatchTime == nil
	})
	g.check()
	g.kill()
	g.Do(identity.Admin, "delete", "-f", hold)
	g.awaitHold(false)
	g.start()
	after := g.awaitEpoch(2)
	if after.Status.Epoch != 2 || after.Status.Active == nil || after.Status.Active.Color != v1alpha1.Green {
		t.Errorf("epoch is %d, active is %+v", after.Status.Epoch, after.Status.Active)
	}
	g.wantsAnswer("the Service, after the rollback", "services/shop:80", "v1")
	var svc corev1.Service
	if err := g.Client.Get(t.Context(), types.NamespacedName{Namespace: namespace, Name: "shop"}, &svc); err != nil {
		t.Fatal(err)
	}
	delete(svc.Spec.Selector, "app") // the key of its manifest
	if want := map[string]string{v1alpha1.ReleaseLabel: "shop", v1alpha1.ColorLabel: "green"}; !maps.Equal(svc.Spec.Selector, want) {
		t.Errorf("the Service selects %v, want %v", svc.Spec.Selector, want)
	}
}

// outage is the time for which the API server does not answer.
const outage = 25 * time.Second

// TestAPIServerAway checks that the application keeps running while the API server does not answer.
// If the active revision fails meanwhile, the operator rolls it back as soon as the API server
// answers again.
func TestAPIServerAway(t *testing.T) {
	g := newStage(t, "e2e-away")
	g.promote("v1", 1)
	// The client resolves the Service through the API server at its start, so it has to start
	// before the outage.
	load, err := story.StartLoad(cluster, t.TempDir(), "http://shop.e2e-away/", 100)
	if err != nil {
		t.Fatal(err)
	}
	g.Apply("dev", "version v2 with a longer observation", strings.NewReplacer(
		"NAMESPACE", g.Release.Namespace, "VERSION", "v2", "REPLICAS", "2", "observationSeconds: 1\n", "observationSeconds: 300\n").Replace(releaseManifest))
	g.vote(g.AwaitCandidate(1), "alice", "bob")
	g.awaitEpoch(2)
	pods := g.staying("green")
	if len(pods) != 2 {
		t.Fatalf("there are %d Pods of green, want 2", len(pods))
	}
	if err := cluster.Control(t.Context(), local.Freeze, "kube-apiserver"); err != nil {
		t.Fatal(err)
	}
	resume := func() error { return cluster.Control(t.Context(), local.Thaw, "kube-apiserver") }
	defer func() { _ = resume() }() // harmless if it already runs
	time.Sleep(outage / 2)
	for i := range pods {
		if err := postSick(t.Context(), cluster, &pods[i]); err != nil {
			t.Fatal(err)
		}
	}
	time.Sleep(outage / 2)
	if err := resume(); err != nil {
		t.Fatal(err)
	}
	back := time.Now()
	rel := g.awaitEpoch(3)
	t.Logf("the operator rolled back %s after the API server answered again", time.Since(back).Round(time.Millisecond))
	if rel.Status.Switch.Reason != v1alpha1.SwitchRollback {
		t.Errorf("epoch 3 is a %s, want a rollback", rel.Status.Switch.Reason)
	}
	g.wantsAnswer("the Service", "services/shop:80", "v1")
	sum, err := load.Stop(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Log(sum)
	if sum.Failed+sum.Unexpected > 0 || sum.Sent == 0 || sum.Sick == 0 {
		t.Errorf("requests failed: %s", sum)
	}
}

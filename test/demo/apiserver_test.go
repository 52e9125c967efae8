// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/demo/story"
)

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

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/test/demo/story"
	"github.com/countersign/countersign/test/framework"
	"k8s.io/apimachinery/pkg/types"
)

// stage is a namespace with a Release. process is nil on a shared stage.
type stage struct {
	*story.Story
	t        *testing.T
	process  *framework.Process
	switches *story.Switchboard
}

// newStage runs the operator as a process of this machine, so that the test can kill it at any moment.
func newStage(t *testing.T, namespace string) *stage {
	t.Helper()
	real(t)
	binary, err := prepared()
	if err != nil {
		t.Fatal(err)
	}
	g := &stage{t: t}
	if g.process, err = framework.TakeOver(t.Context(), cluster, binary); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(g.kill)
	g.start()
	return g.open(namespace)
}

// sharedStage is for a test that kills nothing and stays in its namespace. It runs in parallel with
// others.
func sharedStage(t *testing.T, namespace string) *stage {
	t.Helper()
	inParallel(t)
	return (&stage{t: t}).open(namespace)
}

func (g *stage) open(namespace string) *stage {
	t := g.t
	t.Helper()
	root, err := framework.Root()
	if err != nil {
		t.Fatal(err)
	}
	s, err := story.New(t.Context(), cluster, root, types.NamespacedName{Namespace: namespace, Name: "shop"}, t.Output())
	if err != nil {
		t.Fatal(err)
	}
	g.Story = s
	// Deleting a Release of an earlier run needs a running operator, which removes the finalizer.
	s.Do(identity.Admin, "delete", "namespace", namespace, "--ignore-not-found", "--wait", "--timeout=120s")
	setStage(s, "http")
	if g.switches, err = s.WatchSwitches("shop"); err != nil {
		t.Fatal(err)
	}
	g.check()
	return g
}

func (g *stage) start() {
	g.t.Helper()
	if err := g.process.Start(); err != nil {
		g.t.Fatal(err)
	}
	if err := g.process.AwaitReady(g.t.Context()); err != nil {
		g.t.Fatal(err)
	}
}

func (g *stage) kill() { g.process.Stop(0) }

func (g *stage) check() {
	g.t.Helper()
	if err := g.Err(); err != nil {
		g.t.Fatalf("%v\n%s", err, g.logTail())
	}
}

func (g *stage) logTail() string {
	if g.process != nil {
		return g.process.LogTail()
	}
	return framework.Output(g.t.Context(), cluster, ".", "logs", "deployment/"+framework.Account, "-n", framework.Namespace, "--all-pods", "--tail=40")
}

// candidate applies a version of the application and waits until people can vote on it.
func (g *stage) candidate(version string, replicas int) *v1alpha1.Release {
	g.t.Helper()
	before := g.now().Status.RevisionNumber
	g.Apply("dev", "version "+version, strings.NewReplacer(
		"NAMESPACE", g.Release.Namespace, "VERSION", version, "REPLICAS", fmt.Sprint(replicas)).Replace(releaseManifest))
	rel := g.AwaitCandidate(before)
	g.check()
	return rel
}

func (g *stage) now() *v1alpha1.Release {
	rel := &v1alpha1.Release{}
	if err := g.Client.Get(g.t.Context(), g.Release, rel); err != nil {
		return &v1alpha1.Release{}
	}
	return rel
}

func (g *stage) vote(rel *v1alpha1.Release, users ...string) {
	g.t.Helper()
	for _, user := range users {
		g.Do(user, "annotate", "release", "shop", "-n", g.Release.Namespace, "--overwrite", v1alpha1.VotePrefix+user+"="+digestOf(rel))
	}
	g.check()
}

func (g *stage) awaitEpoch(epoch int64) *v1alpha1.Release {
	g.t.Helper()
	rel := g.Await(fmt.Sprintf("epoch %d is settled", epoch), func(r *v1alpha1.Release) bool {
		sw := r.Status.Switch
		return sw != nil && sw.Epoch == epoch && sw.SettleTime != nil
	})
	g.check()
	return rel
}

func (g *stage) promote(version string, epoch int64) {
	g.t.Helper()
	g.vote(g.candidate(version, 2), "alice", "bob")
	g.awaitEpoch(epoch)
	g.AwaitPhase(v1alpha1.PhaseStable)
	g.check()
}

// TestKilledAnywhere kills the operator at a random moment after the last required vote, several
// times, while a client counts failed requests.
func TestKilledAnywhere(t *testing.T) {
	g := newStage(t, "e2e-kill")
	g.promote("v1", 1)
	load, err := story.StartLoad(cluster, t.TempDir(), "http://shop.e2e-kill/", 100)
	if err != nil {
		t.Fatal(err)
	}
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	want, last := []string{"epoch 1 blue"}, int64(1)
	for i := range 4 {
		color := []v1alpha1.Color{v1alpha1.Green, v1alpha1.Blue}[i%2]
		g.vote(g.candidate([]string{"v2", "v3", "v4", "v5"}[i], 2), "alice", "bob")
		time.Sleep(time.Duration(random.IntN(80)) * time.Millisecond) // a random moment between the vote and the end of the switch
		g.kill()
		g.start()
		rel := g.Await(fmt.Sprintf("the traffic has settled in %s", color), func(r *v1alpha1.Release) bool {
			sw := r.Status.Switch
			return sw != nil && sw.To.Color == color && sw.SettleTime != nil
		})
		// A switch that was killed before any traffic moved is canceled, so the next one has another epoch.
		if epoch := rel.Status.Epoch; epoch != last+1 && epoch != last+2 {
			t.Errorf("epoch is %d after %d", epoch, last)
		}
		last = rel.Status.Epoch
		want = append(want, fmt.Sprintf("epoch %d %s", last, color))
		g.AwaitPhase(v1alpha1.PhaseStable)
		g.check()
	}
	sum, err := load.Stop(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Log(sum)
	if sum.Failed+sum.Unexpected+sum.Sick > 0 || sum.Sent == 0 {
		t.Errorf("requests failed: %s", sum)
	}
	if got := g.switches.Seen(); fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("the Service was switched as %v, want %v", got, want)
	}
}

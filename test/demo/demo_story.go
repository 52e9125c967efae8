// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/load"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/demo/story"
	"github.com/countersign/countersign/test/framework"
	"k8s.io/apimachinery/pkg/types"
)

const (
	samples  = "config/samples"
	loadRate = 200
)

// demo runs kubectl commands for the sample Release and prints them with their output.
type demo struct {
	*story.Story
	cluster *local.Cluster
	root    string
	// real is false on a cluster with simulated nodes.
	real bool
	// observe is the value of observationSeconds.
	observe int
	sickAt  time.Time
}

func newDemo(ctx context.Context, c *local.Cluster) (*demo, error) {
	root, err := framework.Root()
	if err != nil {
		return nil, err
	}
	s, err := story.New(ctx, c, root, types.NamespacedName{Namespace: "shop", Name: "shop"}, os.Stdout)
	if err != nil {
		return nil, err
	}
	return &demo{Story: s, cluster: c, root: root, real: c.Form() == local.Real, observe: 20}, nil
}

func runDemo(ctx context.Context, c *local.Cluster) error {
	d, err := newDemo(ctx, c)
	if err != nil {
		return err
	}
	d.firstRelease()
	sum, err := d.underLoad(ctx, func() {
		d.secondRelease(ctx)
		d.thirdRelease(ctx)
	})
	if err := errors.Join(d.Err(), err); err != nil {
		return err
	}
	return d.conclude(sum)
}

// underLoad calls do while a client sends requests to the Service. On simulated nodes it only calls
// do, because nothing could answer requests.
func (d *demo) underLoad(ctx context.Context, do func()) (sum load.Summary, err error) {
	if d.Err() != nil {
		return sum, d.Err()
	}
	if !d.real {
		d.Say("On a real node, a client would now send requests, and count those that fail")
		do()
		return sum, nil
	}
	work, err := os.MkdirTemp("", "countersign-demo-")
	if err != nil {
		return sum, err
	}
	defer os.RemoveAll(work)
	d.Say("A client now sends %d requests a second, each on a new connection", loadRate)
	client, err := story.StartLoad(d.cluster, work, "http://shop.shop/", loadRate)
	if err != nil {
		return sum, err
	}
	do()
	sum, err = client.Stop(ctx)
	fmt.Printf("\n# Requests of the client: %s\n", sum)
	return sum, err
}

// apply applies the sample Release with another version of the application. change is an addition
// to its container, or empty.
func (d *demo) apply(user, version, change string) {
	manifest := d.sample(version, "")
	what := fmt.Sprintf("%s/release.yaml with demoapp:%s", samples, version)
	if change != "" {
		manifest = strings.Replace(manifest, "        imagePullPolicy", change+"        imagePullPolicy", 1)
		what += " and a new environment variable"
	}
	d.Apply(user, what, manifest)
}

// sample returns the sample Release with another version of the application. fields are more lines
// of its spec, or empty.
func (d *demo) sample(version, fields string) string {
	raw, err := os.ReadFile(filepath.Join(d.root, samples, "release.yaml"))
	if err != nil {
		d.Fail("read the sample: %w", err)
	}
	manifest := strings.NewReplacer(
		"demoapp:v1", "demoapp:"+version,
		"  observationSeconds: 20\n", fmt.Sprintf("  observationSeconds: %d\n%s", d.observe, fields),
	).Replace(string(raw))
	if !d.real { // no container runs that could answer the checks
		manifest, _, _ = strings.Cut(manifest, "  checks:\n")
		// Before a rollback, the operator would send the request of an HTTP probe itself.
		manifest = strings.Replace(manifest, "httpGet:\n            path: /readyz\n", "tcpSocket:\n", 1)
	}
	return manifest
}

func (d *demo) firstRelease() {
	d.Chapter("The platform team defines the approvals that namespace shop requires")
	d.applySamples("namespace", "people", "policy")
	d.AwaitGoverned()
	d.Chapter("A developer applies the first release: it gets no traffic before people approve it")
	d.Do("dev", "apply", "-f", filepath.Join(samples, "service.yaml"))
	d.apply("dev", "v1", "")
	rel := d.AwaitCandidate(0)
	d.show()
	d.approve("alice", rel)
	d.approve("bob", rel)
	d.AwaitPhase(v1alpha1.PhaseStable)
	d.show()
}

func (d *demo) secondRelease(ctx context.Context) {
	d.Chapter("Version 2: its author, a vote in another person's name and kubectl --as are refused")
	before := d.current().Status.RevisionNumber
	d.apply("dev", "v2", "")
	rel := d.AwaitCandidate(before)
	d.show()
	digest := digestOf(rel)
	d.Refused("dev", []string{"You changed this release, so you cannot approve it"}, d.vote("dev", digest)...)
	d.Refused("mallory", []string{`The vote "alice" belongs to alice@example.com`}, d.vote("alice", digest)...)
	d.Refused("mallory", []string{"--as"}, append(d.vote("alice", digest), "--as", "alice@example.com", "--as-group", "qa")...)
	d.approve("alice", rel)
	d.approveOnPage(ctx, "bob")
	d.awaitSwitch(rel)
	d.AwaitPhase(v1alpha1.PhaseStable)
	d.show()
}

func (d *demo) thirdRelease(ctx context.Context) {
	d.Chapter("Version 3 changes after a vote: the vote no longer counts")
	before := d.current().Status.RevisionNumber
	d.apply("dev", "v3", "")
	rel := d.AwaitCandidate(before)
	d.approve("alice", rel)
	d.apply("dev", "v3", "        env:\n        - {name: BANNER, value: sale}\n")
	rel = d.AwaitCandidate(rel.Status.RevisionNumber)
	d.Do(identity.Admin, "get", "release", "shop", "-n", "shop", "-o", "jsonpath={range .status.votes[*]}{.slot}: counted={.counted}, {.why}{\"\\n\"}{end}")
	if d.Err() == nil && (len(rel.Status.Votes) == 0 || rel.Status.Votes[0].Counted) {
		d.Fail("alice's vote still counts, although the release changed after it")
	}
	d.approve("alice", rel)
	d.approve("bob", rel)
	d.awaitSwitch(rel)
	d.show()

	d.Chapter("Version 3 becomes unhealthy: the operator rolls it back without an approval")
	d.fallSick(ctx)
	d.Await("version 2 is active again", func(r *v1alpha1.Release) bool {
		return r.Status.Phase == v1alpha1.PhaseHalted && r.Status.Switch.Reason == v1alpha1.SwitchRollback
	})
	d.show()
	d.history()
}

func (d *demo) history() {
	d.Do(identity.Admin, "get", "release", "shop", "-n", "shop", "-o", "jsonpath={range .status.history[*]}epoch {.epoch} {.reason} {.color} {.digest} {.approvers}{\"\\n\"}{end}")
}

func digestOf(rel *v1alpha1.Release) string {
	if rel.Status.Candidate == nil {
		return ""
	}
	return rel.Status.Candidate.Digest
}

func (d *demo) vote(slot, digest string) []string {
	return []string{"annotate", "release", "shop", "-n", "shop", "--overwrite", v1alpha1.VotePrefix + slot + "=" + digest}
}

func (d *demo) approve(user string, rel *v1alpha1.Release) {
	d.Do(user, d.vote(user, digestOf(rel))...)
}

func (d *demo) show() { d.Do(identity.Admin, "get", "release", "shop", "-n", "shop") }

func (d *demo) current() *v1alpha1.Release {
	return d.Await("the Release exists", func(*v1alpha1.Release) bool { return true })
}

// awaitSwitch waits until the candidate is active and the Service has only endpoints of its Pods.
func (d *demo) awaitSwitch(candidate *v1alpha1.Release) {
	digest := digestOf(candidate)
	d.Await("traffic is switched", func(r *v1alpha1.Release) bool {
		return r.Status.Active != nil && r.Status.Active.Digest == digest && r.Status.Switch.SettleTime != nil
	})
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/hack/cluster/build"
	"github.com/countersign/countersign/hack/cluster/load"
	"github.com/countersign/countersign/test/framework"
)

const (
	samples  = "config/samples"
	loadRate = 200
)

// demo drives the sample Release with kubectl, so that the audience sees commands that it can repeat.
type demo struct {
	*framework.App
	started time.Time
}

func newDemo(t framework.T, cluster *framework.Cluster) *demo {
	return &demo{App: cluster.App(t, "shop", "shop"), started: time.Now()}
}

func (d *demo) run(t framework.T) {
	d.definePolicy(t)
	d.releaseFirstVersion(t)
	stopClient := d.startClient(t)
	d.releaseSecondVersion(t)
	d.releaseThirdVersion(t)
	unhealthyAt := d.causeRollback(t)
	traffic := stopClient()
	d.reportResult(t, traffic, unhealthyAt)
}

func (d *demo) definePolicy(t framework.T) {
	d.printHeading(t, "The platform team defines the approvals that namespace shop requires")
	for _, file := range []string{"namespace.yaml", "people.yaml", "policy.yaml"} {
		d.Kubectl(t, framework.Admin, "apply", "-f", filepath.Join(samples, file))
	}
	index := "releaseindex/" + v1alpha2.IndexName
	d.Kubectl(t, framework.Admin, "wait", "--for=create", index, "-n", d.Namespace, "--timeout="+framework.Timeout.String())
}

func (d *demo) releaseFirstVersion(t framework.T) {
	d.printHeading(t, "A developer applies the first release: it gets no traffic before people approve it")
	d.Kubectl(t, framework.Developer, "apply", "-f", filepath.Join(samples, "service.yaml"))
	digest := d.applySample(t, "v1")
	d.showRelease(t)
	d.approveWithKubectl(t, framework.QA, digest)
	d.approveWithKubectl(t, framework.Security, digest)
	d.showObservation(t, digest)
}

func (d *demo) startClient(t framework.T) (stop func() load.Summary) {
	if !d.RunsContainers() {
		t.Logf("# On a real node, a client would now send requests, and count those that fail")
		return func() load.Summary { return load.Summary{} }
	}
	t.Logf("# A client now sends %d requests a second, each on a new connection", loadRate)
	client := d.StartLoad(t, framework.LoadOptions{Rate: loadRate})
	return func() load.Summary {
		traffic := client.Stop(t)
		t.Logf("\n# Requests of the client: %s", traffic)
		return traffic
	}
}

func (d *demo) releaseSecondVersion(t framework.T) {
	d.printHeading(t, "Version 2: its author, a vote in another person's name and kubectl --as are refused")
	digest := d.applySample(t, "v2")
	d.showRelease(t)

	_, err := d.TryKubectl(t, framework.Developer, d.approvalArgs(framework.Developer, digest)...)
	framework.ExpectDenied(t, "the author approves", err, "You changed this release, so you cannot approve it")
	_, err = d.TryKubectl(t, "mallory", d.approvalArgs(framework.QA, digest)...)
	framework.ExpectDenied(t, "mallory approves in alice's name", err, `The vote "alice" belongs to alice@example.com`)
	_, err = d.TryKubectl(t, "mallory", append(d.approvalArgs(framework.QA, digest), "--as", "alice@example.com", "--as-group", "qa")...)
	framework.ExpectDenied(t, "mallory impersonates alice", err, "--as")

	d.approveWithKubectl(t, framework.QA, digest)
	d.approveInWebUI(t, framework.Security)
	d.showObservation(t, digest)
}

func (d *demo) releaseThirdVersion(t framework.T) {
	d.printHeading(t, "Version 3 changes after a vote: the vote no longer counts")
	digest := d.applySample(t, "v3")
	approvedRevision := d.Release(t).Status.RevisionNumber
	d.approveWithKubectl(t, framework.QA, digest)

	t.Logf("# %s/release.yaml with demoapp:v3 and a new environment variable", samples)
	const env = "        env:\n        - {name: BANNER, value: sale}\n"
	const nextField = "        imagePullPolicy"
	d.KubectlApply(t, framework.Developer, strings.Replace(readSample(t, d.Cluster, "v3"), nextField, env+nextField, 1))
	changed := d.AwaitCandidateAfter(t, approvedRevision).Status
	d.showRelease(t, "-o", `jsonpath={range .status.votes[*]}{.key}: counted={.counted}, {.message}{"\n"}{end}`)
	if len(changed.Votes) == 0 || changed.Votes[0].Counted {
		t.Fatalf("want alice's approval to be listed but not counted after the change, got %+v", changed.Votes)
	}

	d.approveWithKubectl(t, framework.QA, changed.Candidate.Digest)
	d.approveWithKubectl(t, framework.Security, changed.Candidate.Digest)
	d.AwaitActive(t, changed.Candidate.Digest)
	d.showRelease(t)
}

func (d *demo) causeRollback(t framework.T) (unhealthyAt time.Time) {
	d.printHeading(t, "Version 3 becomes unhealthy: the operator rolls it back without an approval")
	unhealthyAt = d.breakActivePods(t)
	d.AwaitRolledBack(t)
	d.showRelease(t)
	d.showRelease(t, "-o", `jsonpath={range .status.history[*]}{.time} {.reason} {.digest} {.approvers}{"\n"}{end}`)
	return unhealthyAt
}

func (d *demo) printHeading(t framework.T, title string) {
	t.Logf("\n=== %s [%.0fs]", title, time.Since(d.started).Seconds())
}

// applySample applies a version as the developer, and waits until it awaits approval.
func (d *demo) applySample(t framework.T, version string) (digest string) {
	t.Logf("# %s/release.yaml with demoapp:%s", samples, version)
	d.KubectlApply(t, framework.Developer, readSample(t, d.Cluster, version))
	return d.AwaitCandidate(t)
}

// readSample returns the sample Release with a version of the application, adapted to the cluster's node.
func readSample(t framework.T, cluster *framework.Cluster, version string) string {
	raw, err := os.ReadFile(filepath.Join(framework.Root(t), samples, "release.yaml"))
	framework.Must(t, err)
	manifest := strings.ReplaceAll(string(raw), "demoapp:v1", "demoapp:"+version)
	if cluster.RunsContainers() {
		return manifest
	}
	// No container could respond to the checks, or to an HTTP probe, which the operator repeats before a rollback.
	manifest, _, _ = strings.Cut(manifest, "  checks:\n")
	return strings.Replace(manifest, "httpGet:\n            path: /readyz\n", "tcpSocket:\n", 1)
}

func (d *demo) approvalArgs(approver, digest string) []string {
	annotation := fmt.Sprintf("%s%s=%s", v1alpha2.VotePrefix, approver, digest)
	return []string{"annotate", "release", d.Name, "-n", d.Namespace, "--overwrite", annotation}
}

func (d *demo) approveWithKubectl(t framework.T, user, digest string) {
	d.Kubectl(t, user, d.approvalArgs(user, digest)...)
}

func (d *demo) showRelease(t framework.T, flags ...string) {
	d.Kubectl(t, framework.Admin, append([]string{"get", "release", d.Name, "-n", d.Namespace}, flags...)...)
}

// showObservation narrates the time from the promotion to the end of the observation period.
func (d *demo) showObservation(t framework.T, digest string) {
	release := d.AwaitActive(t, digest)
	t.Logf("# The new version gets the traffic, and the operator observes it for %d seconds", release.Spec.ObservationSeconds)
	stopHeartbeat := build.Heartbeat(t.Output(), func() string { return "# Still observing" })
	defer stopHeartbeat()
	d.AwaitStable(t)
	d.showRelease(t)
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/hack/cluster/build"
	"github.com/countersign/countersign/hack/cluster/load"
	"github.com/countersign/countersign/test/framework"
)

const (
	samples     = "config/samples"
	application = "test/demo/shop.yaml"
	// pageWithBackend responds with the versions of the frontend and the backend, such as v2/v2.
	pageWithBackend = "/upstream"
	loadRate        = 200
)

// demo drives a Release with kubectl, so that the audience sees commands that it can repeat.
type demo struct {
	*framework.App
	started time.Time
	// revisionNumber is that of the last candidate.
	revisionNumber int64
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
	d.showAuditList(t)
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
	d.printHeading(t, "A developer applies a frontend, its backend and a database: none starts before people approve them")
	digest := d.applyVersion(t, "v1")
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
	t.Logf("# A client now sends %d requests a second, each on a new connection and through both workloads", loadRate)
	client := d.StartLoad(t, framework.LoadOptions{Path: pageWithBackend, Rate: loadRate})
	return func() load.Summary {
		traffic := client.Stop(t)
		t.Logf("\n# Requests of the client, by frontend/backend: %s", traffic)
		return traffic
	}
}

func (d *demo) releaseSecondVersion(t framework.T) {
	d.printHeading(t, "Version 2 starts beside version 1: each frontend calls its own backend")
	digest := d.applyVersion(t, "v2")
	d.showRelease(t)
	d.showVersions(t, d.Name, "v1")
	d.showVersions(t, d.Name+"-preview", "v2")

	d.printHeading(t, "Version 2 needs approvals: its author, a vote in another person's name and kubectl --as are denied")
	_, err := d.TryKubectl(t, framework.Developer, d.approvalArgs(digest)...)
	framework.ExpectDenied(t, "the author approves", err, "You changed this release, so you cannot approve it")
	voteOfAlice := v1alpha2.VotePrefix + framework.QA + "=" + digest
	_, err = d.TryKubectl(t, "mallory", "annotate", "release", d.Name, "-n", d.Namespace, "--overwrite", voteOfAlice)
	framework.ExpectDenied(t, "mallory approves in alice's name", err, `The vote "alice" belongs to alice@example.com`)
	_, err = d.TryKubectl(t, "mallory", append(d.approvalArgs(digest), "--as", "alice@example.com", "--as-group", "qa")...)
	framework.ExpectDenied(t, "mallory impersonates alice", err, "--as")

	d.approveWithKubectl(t, framework.QA, digest)
	d.approveInWebUI(t, framework.Security)
	d.showObservation(t, digest)
}

func (d *demo) releaseThirdVersion(t framework.T) {
	d.printHeading(t, "After a vote on version 3, the developer changes the database: that waits too, and the vote no longer counts")
	digest := d.applyVersion(t, "v3")
	d.approveWithKubectl(t, framework.QA, digest)

	d.Kubectl(t, framework.Developer, "set", "env", "statefulset/db", "-n", d.Namespace, "MAX_CONNECTIONS=200")
	changed := d.awaitCandidate(t)
	d.showDatabaseSetting(t, "")
	d.showRelease(t, "-o", `jsonpath={range .status.votes[*]}{.key}: counted={.counted}, {.message}{"\n"}{end}`)
	if len(changed.Votes) == 0 || changed.Votes[0].Counted {
		t.Fatalf("want alice's approval to be listed but not counted after the change, got %+v", changed.Votes)
	}

	d.approveWithKubectl(t, framework.QA, changed.Candidate.Digest)
	d.approveWithKubectl(t, framework.Security, changed.Candidate.Digest)
	d.AwaitActive(t, changed.Candidate.Digest)
	d.Kubectl(t, framework.Developer, "rollout", "status", "statefulset/db", "-n", d.Namespace, "--timeout="+framework.Timeout.String())
	d.showDatabaseSetting(t, "200")
	d.showRelease(t)
}

// showDatabaseSetting prints the setting with which the database's Pod runs.
func (d *demo) showDatabaseSetting(t framework.T, want string) {
	const value = `jsonpath={.spec.containers[0].env[?(@.name=="MAX_CONNECTIONS")].value}`
	if got := strings.TrimSpace(d.Kubectl(t, framework.Admin, "get", "pod", "db-0", "-n", d.Namespace, "-o", value)); got != want {
		t.Fatalf("the database runs with MAX_CONNECTIONS=%q, want %q", got, want)
	}
	t.Logf("# The database runs with MAX_CONNECTIONS=%q", want)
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

// applyVersion applies a version of the application as the developer, and waits until it awaits approval.
func (d *demo) applyVersion(t framework.T, version string) (digest string) {
	t.Logf("# %s with demoapp:%s", application, version)
	d.KubectlApply(t, framework.Developer, readManifests(t, d.Cluster, application, version))
	return d.awaitCandidate(t).Candidate.Digest
}

func (d *demo) awaitCandidate(t framework.T) v1alpha2.ReleaseStatus {
	status := d.AwaitCandidateAfter(t, d.revisionNumber).Status
	d.revisionNumber = status.Candidate.RevisionNumber
	return status
}

var checksOfRelease = regexp.MustCompile(`(?m)^  checks:\n(    .*\n)*`)

// readManifests returns a file of the repository with a version of the application, adapted to the cluster's node.
func readManifests(t framework.T, cluster *framework.Cluster, file, version string) string {
	raw, err := os.ReadFile(filepath.Join(framework.Root(t), file))
	framework.Must(t, err)
	manifests := strings.ReplaceAll(string(raw), "demoapp:v1", "demoapp:"+version)
	if cluster.RunsContainers() {
		return manifests
	}
	// No container could respond to the checks, or to an HTTP probe, which the operator repeats before a rollback.
	manifests = checksOfRelease.ReplaceAllString(manifests, "")
	return strings.ReplaceAll(manifests, "httpGet:\n            path: /readyz\n", "tcpSocket:\n")
}

// showVersions requests a page that the frontend gets from its backend. Both must have a version.
func (d *demo) showVersions(t framework.T, service, version string) {
	if d.RunsContainers() {
		d.AwaitServingAt(t, service, pageWithBackend, version+"/"+version)
		t.Logf("# GET http://%s%s: frontend %s, backend %[3]s", service, pageWithBackend, version)
	}
}

func (d *demo) approvalArgs(digest string) []string {
	return []string{"annotate", "release", d.Name, "-n", d.Namespace, v1alpha2.ApproveAnnotation + "=" + digest}
}

func (d *demo) approveWithKubectl(t framework.T, user, digest string) {
	d.Kubectl(t, user, d.approvalArgs(digest)...)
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

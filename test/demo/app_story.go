// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/build"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/demo/story"
	"github.com/countersign/countersign/test/framework"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	appNamespace = "prod-shop"
	// appJournal is the name of the namespace and the Pod to which each Pod of the application reports its start.
	appJournal = "journal"
)

// appStory releases a chart with a web part, a worker, a CronJob and a migration, under the policy regulated.
type appStory struct {
	*story.Story
	cluster                 *local.Cluster
	helm, plugin, root, dir string
	journal                 string
	// images has the image of each tag, by its digest.
	images map[string]string
	// approved is when the last approver began to vote on each version, and switched when the operator decided to switch.
	approved, switched map[string]time.Time
	failed             int
}

// appStart is a line of the journal.
type appStart struct {
	time               time.Time
	role, version, pod string
}

func runAppDemo(ctx context.Context, c *local.Cluster) error {
	if c.Form() != local.Real {
		return errors.New("this demo runs containers, which needs root on Linux: run it with sudo")
	}
	dir, err := os.MkdirTemp("", "countersign-app-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	a, err := newAppStory(ctx, c, dir, os.Stdout)
	if err != nil {
		return err
	}
	a.prepare(ctx)
	a.install(ctx)
	a.underLoad(ctx, func() {
		second := a.upgrade(ctx)
		a.crash(ctx, second)
	})
	unapproved, migrations := a.judge(ctx)
	verdict, err := "ok", a.Err()
	if err == nil && (unapproved > 0 || migrations != 2 || a.failed > 0) {
		err = errors.New("the demo failed: see the result line above")
	}
	if err != nil {
		verdict = "FAILED"
	}
	fmt.Printf("app: %s unapproved_starts=%d migrations=%d failed=%d\n", verdict, unapproved, migrations, a.failed)
	return err
}

func newAppStory(ctx context.Context, c *local.Cluster, dir string, out io.Writer) (a *appStory, err error) {
	a = &appStory{
		cluster: c, dir: dir, plugin: filepath.Join(dir, "kubectl-countersign"),
		images: map[string]string{}, approved: map[string]time.Time{}, switched: map[string]time.Time{},
	}
	if a.root, err = framework.Root(); err != nil {
		return nil, err
	}
	if err := build.Program(ctx, a.root, "./cmd/kubectl-countersign", a.plugin); err != nil {
		return nil, err
	}
	if a.helm, err = build.Helm3(ctx, dir, os.Stderr); err != nil {
		return nil, err
	}
	a.Story, err = story.New(ctx, c, a.root, types.NamespacedName{Namespace: appNamespace, Name: "shop"}, out)
	return a, err
}

// poll waits until a condition is true.
func (a *appStory) poll(ctx context.Context, what string, is func(context.Context) bool) {
	err := wait.PollUntilContextTimeout(ctx, 500*time.Millisecond, story.Patience, true, func(ctx context.Context) (bool, error) {
		return a.Err() != nil || is(ctx), nil
	})
	if err != nil {
		a.Fail("wait until %s: %w", what, err)
	}
}

func (a *appStory) prepare(ctx context.Context) {
	a.Chapter("The platform team applies the policy regulated")
	a.Do(identity.Admin, "apply", "-f", "config/samples/policies/regulated.yaml")
	a.Do(identity.Admin, "create", "namespace", appNamespace)
	a.Do(identity.Admin, "label", "namespace", appNamespace, v1alpha1.GovernedLabel+"=true")
	a.Do(identity.Admin, "create", "rolebinding", "approvers", "-n", appNamespace, "--clusterrole=release-approver", "--group=qa", "--group=security")
	a.Say("A journal in another namespace gets a report from each Pod that starts")
	a.Do(identity.Admin, "create", "namespace", appJournal)
	a.poll(ctx, "the namespaces are ready", func(ctx context.Context) bool {
		return a.Client.Get(ctx, client.ObjectKey{Namespace: appJournal, Name: "default"}, &corev1.ServiceAccount{}) == nil &&
			a.Client.Get(ctx, client.ObjectKey{Namespace: appNamespace, Name: v1alpha1.IndexName}, &v1alpha1.ReleaseIndex{}) == nil
	})
	a.Do(identity.Admin, "run", appJournal, "-n", appJournal, "--image", local.DemoImage("v1"))
	for _, tag := range []string{"v2", "v3-crash"} { // the node has no registry to ask, so a Pod shows the digest of a tag
		a.Do(identity.Admin, "run", tag, "-n", appJournal, "--image", local.DemoImage(tag), "--restart=Never", "--", "report")
	}
	for tag, name := range map[string]string{"v1": appJournal, "v2": "v2", "v3-crash": "v3-crash"} {
		a.poll(ctx, "Pod "+name+" has started", func(ctx context.Context) bool {
			var pod corev1.Pod
			if a.Client.Get(ctx, client.ObjectKey{Namespace: appJournal, Name: name}, &pod) != nil || len(pod.Status.ContainerStatuses) == 0 {
				return false
			}
			if a.images[tag] = pod.Status.ContainerStatuses[0].ImageID; name == appJournal {
				a.journal = pod.Status.PodIP + ":8080"
			}
			return a.images[tag] != "" && pod.Status.PodIP != ""
		})
	}
}

// deploy installs or upgrades the chart as a developer, and waits until people can vote.
func (a *appStory) deploy(tag string, more ...string) *v1alpha1.Release {
	output := a.Run(a.helm, append([]string{"upgrade", "--install", "shop", "test/demo/testdata/shop", "--namespace", appNamespace, "--kube-context", "dev",
		"--set", "countersign.enabled=true,journal=" + a.journal + ",image=" + a.images[tag]}, more...)...)
	if strings.Contains(output, "Installing it now") && (strings.Count(output, "Warning:") != 1 || !strings.Contains(output, "countersign wait")) {
		a.Fail("a first installation should print one warning, which names the command wait")
	}
	a.Run(a.plugin, "wait", "shop", "--for", "tested", "-n", appNamespace, "--context", "dev", "--timeout", "2m")
	return a.AwaitPhase(v1alpha1.PhaseAwaitingApproval)
}

// approve casts both votes, and waits for the switch.
func (a *appStory) approve(version, digest string) {
	for _, user := range []string{"alice", "bob"} {
		a.approved[version] = time.Now()
		a.Run(a.plugin, "approve", "shop", "-n", appNamespace, "--context", user, "--digest", digest)
	}
	a.Await("the operator has switched to "+version, func(rel *v1alpha1.Release) bool {
		sw := rel.Status.Switch
		if sw != nil && sw.To.Digest == digest {
			a.switched[version] = sw.StartTime.Time
		}
		return sw != nil && sw.To.Digest == digest && sw.PatchTime != nil
	})
}

func (a *appStory) install(ctx context.Context) {
	a.Chapter("A developer installs version 1, which has no migration yet, and two people approve")
	a.approve("v1", digestOf(a.deploy("v1", "--set", "migration.enabled=false")))
	a.awaitStart(ctx, "work", "v1", time.Time{})
	a.Say("The operator observes version 1 for a minute")
	a.AwaitPhase(v1alpha1.PhaseStable)
}

// upgrade releases version 2, and returns its digest.
func (a *appStory) upgrade(ctx context.Context) string {
	a.Chapter("helm upgrade applies version 2, and nothing of it runs")
	digest := digestOf(a.deploy("v2"))
	a.Do("dev", "get", "releases,deployments,cronjobs", "-n", appNamespace)
	a.intrude(ctx)
	a.Say("Meanwhile, the CronJob goes on with version 1")
	a.awaitStart(ctx, "report", "v1", time.Now())

	a.Chapter("Two people see each part, and approve once")
	a.Run(a.plugin, "diff", "shop", "-n", appNamespace, "--context", "alice")
	a.approve("v2", digest)
	a.Chapter("The migration, the checks and the switch are done. The worker and the CronJob follow")
	a.awaitStart(ctx, "work", "v2", time.Time{})
	a.awaitStart(ctx, "report", "v2", time.Time{})
	a.AwaitPhase(v1alpha1.PhaseStable)
	a.Run(a.plugin, "status", "shop", "-n", appNamespace, "--context", "dev")
	return digest
}

// intruderPod is a Pod that meets the policy's level of Pod security. It would report its start as version 2.
const intruderPod = `{"restartPolicy": "POLICY", "containers": [{"name": "app", "image": "IMAGE", "args": ["work"], "envFrom": [{"configMapRef": {"name": "shop"}}],
  "securityContext": {"allowPrivilegeEscalation": false, "runAsNonRoot": true, "capabilities": {"drop": ["ALL"]}, "seccompProfile": {"type": "RuntimeDefault"}}}]}`

// intrude tries to run version 2 without the Release. Kubernetes accepts a Job and a Deployment, but not their Pods.
func (a *appStory) intrude(ctx context.Context) {
	a.Chapter("A developer tries to run version 2 as a plain Pod, a Job and a Deployment")
	pod := func(restart string) string {
		return strings.NewReplacer("POLICY", restart, "IMAGE", a.images["v2"]).Replace(intruderPod)
	}
	const meta = `"metadata": {"namespace": "` + appNamespace + `", "name": "plain"}`
	file := filepath.Join(a.dir, "pod.json")
	if err := os.WriteFile(file, []byte(`{"apiVersion": "v1", "kind": "Pod", `+meta+`, "spec": `+pod("Never")+`}`), 0o600); err != nil {
		a.Fail("%w", err)
	}
	a.Refused("dev", []string{"belongs to no Release"}, "apply", "-f", file)
	a.Apply("dev", "a Job", `{"apiVersion": "batch/v1", "kind": "Job", `+meta+`, "spec": {"template": {"spec": `+pod("Never")+`}}}`)
	a.Apply("dev", "a Deployment", `{"apiVersion": "apps/v1", "kind": "Deployment", `+meta+`, "spec": {"selector": {"matchLabels": {"app": "plain"}},
  "template": {"metadata": {"labels": {"app": "plain"}}, "spec": `+pod("Always")+`}}}`)
	for _, kind := range []string{"Job", "ReplicaSet"} {
		a.poll(ctx, "the API server has refused the Pod of the "+kind, func(ctx context.Context) bool {
			var events corev1.EventList
			err := a.Client.List(ctx, &events, client.InNamespace(appNamespace), client.MatchingFields{"reason": "FailedCreate", "involvedObject.kind": kind})
			return err == nil && slices.ContainsFunc(events.Items, func(e corev1.Event) bool {
				return strings.HasPrefix(e.InvolvedObject.Name, "plain") && strings.Contains(e.Message, "belongs to no Release")
			})
		})
	}
	a.Do("dev", "get", "job/plain", "deployment/plain", "-n", appNamespace)
}

func (a *appStory) crash(ctx context.Context, second string) {
	a.Chapter("Version 3 is approved, and its worker crashes")
	a.approve("v3", digestOf(a.deploy("v3-crash")))
	rel := a.Await("version 2 is active again, in each part", func(rel *v1alpha1.Release) bool {
		st := rel.Status
		return st.Active.Digest == second && len(st.Parts) == 2 && !slices.ContainsFunc(st.Parts, func(p v1alpha1.PartStatus) bool {
			return !p.UpToDate || p.AvailableReplicas < p.Replicas
		})
	})
	if sw := rel.Status.Switch; sw != nil && !strings.Contains(sw.Message, "mail") {
		a.Fail("the reason of the rollback does not name the worker: %s", sw.Message)
	}
	a.Chapter("Everything has returned to version 2")
	a.Run(a.plugin, "status", "shop", "-n", appNamespace, "--context", "dev")
	a.awaitStart(ctx, "report", "v2", time.Now())
	a.poll(ctx, "only Pods of version 2 run", func(ctx context.Context) bool {
		var pods corev1.PodList
		return a.Client.List(ctx, &pods, client.InNamespace(appNamespace)) == nil && !slices.ContainsFunc(pods.Items, func(pod corev1.Pod) bool {
			return pod.Status.Phase != corev1.PodSucceeded && pod.Spec.Containers[0].Image != a.images["v2"]
		})
	})
	a.Do("dev", "get", "pods", "-n", appNamespace)
}

func (a *appStory) underLoad(ctx context.Context, do func()) {
	if a.Err() != nil {
		return
	}
	a.Say("A client now sends %d requests a second", loadRate/2)
	sender, err := story.StartLoad(a.cluster, a.dir, "http://shop."+appNamespace+"/", loadRate/2)
	if err != nil {
		a.Fail("%w", err)
		return
	}
	do()
	sum, err := sender.Stop(ctx)
	a.Say("Requests of the client: %s", sum)
	if a.failed = sum.Failed + sum.Sick + sum.Unexpected; err != nil || sum.OK == 0 {
		a.Fail("the client got %d answers: %v", sum.OK, err)
	}
}

// starts reads the journal.
func (a *appStory) starts(ctx context.Context) (starts []appStart, err error) {
	var out strings.Builder
	cmd := exec.CommandContext(ctx, a.cluster.Kubectl(), "logs", appJournal, "-n", appJournal)
	cmd.Stdout = &out
	if err := a.cluster.Run(cmd); err != nil {
		return nil, fmt.Errorf("read the journal: %w", err)
	}
	for line := range strings.Lines(out.String()) {
		var s appStart
		var at string
		if !strings.HasPrefix(line, "started ") {
			continue
		}
		_, scanErr := fmt.Sscanf(line, "started %s %q %q %q", &at, &s.role, &s.version, &s.pod)
		if s.time, err = time.Parse(time.RFC3339Nano, at); err != nil || scanErr != nil {
			return nil, fmt.Errorf("line %q of the journal: %w", line, errors.Join(scanErr, err))
		}
		starts = append(starts, s)
	}
	return starts, nil
}

func (a *appStory) awaitStart(ctx context.Context, role, version string, after time.Time) {
	err := wait.PollUntilContextTimeout(ctx, 3*time.Second, story.Patience, true, func(ctx context.Context) (bool, error) {
		starts, _ := a.starts(ctx) // the next poll tries again
		return slices.ContainsFunc(starts, func(s appStart) bool { return s.role == role && s.version == version && s.time.After(after) }), a.Err()
	})
	if err != nil {
		a.Fail("no Pod of %s has reported the role %s: %w", version, role, err)
	}
}

// judge prints the journal. A start is unapproved before the last vote on its version, and for workers and CronJobs
// also before the switch. The web Pods of a version have to start after its migration.
func (a *appStory) judge(ctx context.Context) (unapproved, migrations int) {
	starts, err := a.starts(ctx)
	if err != nil {
		a.Fail("%w", err)
	}
	a.Chapter("The journal")
	migrated := map[string]bool{"v1": true}
	var early []string
	for _, s := range starts {
		allowed := a.approved[s.version]
		if s.role == "work" || s.role == "report" {
			allowed = a.switched[s.version]
		}
		remark := fmt.Sprintf("%.0f s after the approval", s.time.Sub(a.approved[s.version]).Seconds())
		if allowed.IsZero() || s.time.Before(allowed) {
			unapproved, remark = unapproved+1, "UNAPPROVED"
		}
		if s.role == "migrate" {
			migrations, migrated[s.version] = migrations+1, true
		}
		if !migrated[s.version] {
			early = append(early, s.pod)
		}
		a.Say("%s  %s  %-7s  %-36s  %s", s.time.Format(time.TimeOnly), s.version, s.role, s.pod, remark)
	}
	if len(early) > 0 {
		a.Fail("these Pods started before the migration of their version: %v", early)
	}
	return unapproved, migrations
}

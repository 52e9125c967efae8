// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/build"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/load"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/demo/story"
	"github.com/countersign/countersign/test/framework"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// helmTeam is what the platform team creates for a team that deploys with Helm.
const helmTeam = `apiVersion: v1
kind: Namespace
metadata: {name: NAMESPACE}
---
apiVersion: countersign.dev/v1alpha1
kind: ApprovalPolicy
metadata: {name: NAMESPACE}
spec:
  namespaces: [NAMESPACE]
  rules: [{name: team, requiredApprovals: 1, groups: [qa, security]}]
`

// smallRelease is all that the team adds to its chart.
const smallRelease = `apiVersion: countersign.dev/v1alpha1
kind: Release
metadata: {namespace: NAMESPACE, name: shop}
spec:
  workloadRef: {name: shop}
  services: [{name: shop}]
  observationSeconds: 2
`

// helmStory plays the demo with one version of Helm, in a namespace of its own.
type helmStory struct {
	*story.Story
	cluster                      *local.Cluster
	helm, plugin, dir, namespace string
	// changed counts the lines of the files of the chart that differ at the end, and failed the requests without a good answer.
	changed, failed int
}

// runHelmDemo plays the story with both versions at once. It prints the second one afterwards.
func runHelmDemo(ctx context.Context, c *local.Cluster) error {
	if c.Form() != local.Real {
		return errors.New("this demo sends requests to containers, which needs root on Linux: run it with sudo")
	}
	dir, err := os.MkdirTemp("", "countersign-helm-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	var later bytes.Buffer
	stories, err := helmStories(ctx, c, dir, os.Stdout, &later)
	if err != nil {
		return err
	}
	var wg sync.WaitGroup
	for _, h := range stories {
		wg.Go(func() { h.play(ctx) })
	}
	wg.Wait()
	fmt.Print(later.String())
	verdict, changed, failed := "ok", 0, 0
	for _, h := range stories {
		err, changed, failed = errors.Join(err, h.Err()), changed+h.changed, failed+h.failed
	}
	if changed+failed > 0 {
		err = errors.Join(err, errors.New("the demo failed: see the result line above"))
	}
	if err != nil {
		verdict = "FAILED"
	}
	fmt.Printf("helm: %s chart_lines_changed=%d failed=%d\n", verdict, changed, failed)
	return err
}

// helmStories builds the programs, and returns the stories of Helm 3 and Helm 4.
func helmStories(ctx context.Context, c *local.Cluster, dir string, out3, out4 io.Writer) (stories []*helmStory, err error) {
	root, err := framework.Root()
	if err != nil {
		return nil, err
	}
	plugin := filepath.Join(dir, "kubectl-countersign")
	if err := build.Program(ctx, root, "./cmd/kubectl-countersign", plugin); err != nil {
		return nil, err
	}
	for i, out := range []io.Writer{out3, out4} {
		h := &helmStory{cluster: c, plugin: plugin, namespace: fmt.Sprint("helm", 3+i)}
		h.dir = filepath.Join(dir, h.namespace)
		if err := os.Mkdir(h.dir, 0o755); err != nil {
			return nil, err
		}
		if i == 0 {
			h.helm, err = build.Helm3(ctx, h.dir, os.Stderr)
		} else {
			h.helm, err = framework.BuildHelm(ctx, root, h.dir)
		}
		if err != nil {
			return nil, err
		}
		if h.Story, err = story.New(ctx, c, h.dir, types.NamespacedName{Namespace: h.namespace, Name: "shop"}, out); err != nil {
			return nil, err
		}
		stories = append(stories, h)
	}
	return stories, nil
}

func (h *helmStory) play(ctx context.Context) {
	h.Chapter("The unedited output of helm create serves, in namespace " + h.namespace)
	h.Run(h.helm, "version", "--short")
	h.Apply(identity.Admin, "a namespace, and a policy that requires one approval", strings.ReplaceAll(helmTeam, "NAMESPACE", h.namespace))
	h.Do(identity.Admin, "create", "rolebinding", "developers", "-n", h.namespace, "--clusterrole=edit", "--group=developers")
	h.Do(identity.Admin, "create", "rolebinding", "owners", "-n", h.namespace, "--clusterrole=release-owner", "--group=developers")
	h.Do(identity.Admin, "create", "rolebinding", "approvers", "-n", h.namespace, "--clusterrole=release-approver", "--group=qa", "--group=security")
	h.Run(h.helm, "create", "shop")
	created := h.chartLines()
	h.deploy("install", "v1", 8080)
	h.underLoad(ctx, func() {
		h.Chapter("The team adds a Release: the running Pods serve until people approve")
		manifest := strings.ReplaceAll(smallRelease, "NAMESPACE", h.namespace)
		h.Apply("dev", strings.ReplaceAll(strings.TrimSpace(manifest), "\n", "\n# "), manifest)
		h.promote(ctx, 8080)
		h.Chapter("helm upgrade makes a candidate")
		h.deploy("upgrade", "v2", 8080)
		second := h.promote(ctx, 8080)
		h.Chapter("Another upgrade moves the port: it changes with the promotion, and the client follows")
		h.deploy("upgrade", "v3-9090", 9090)
		h.wantsPort(ctx, 8080)
		h.promote(ctx, 9090)
		h.rollBack(ctx, second)
	})
	h.uninstall(ctx)
	for file, lines := range h.chartLines() {
		if !slices.Equal(lines, created[file]) {
			h.changed += len(lines)
		}
	}
}

// run runs Helm as a developer.
func (h *helmStory) run(args ...string) {
	h.Run(h.helm, append(args, "--namespace", h.namespace, "--kube-context", "dev", "--wait", "--timeout", "2m")...)
}

func (h *helmStory) deploy(verb, tag string, port int) {
	h.run(verb, "shop", "./shop", "--hide-notes", "--set", fmt.Sprintf("image.repository=countersign.local/demoapp,image.tag=%s,service.port=%d", tag, port))
}

// await runs the command that waits where Helm cannot, and returns the Release.
func (h *helmStory) await(state string) *v1alpha1.Release {
	h.Run(h.plugin, "wait", "shop", "--for", state, "-n", h.namespace, "--context", "dev", "--timeout", "2m")
	return h.Await("the Release exists", func(*v1alpha1.Release) bool { return true })
}

// promote gets the candidate approved, and returns its digest. An unknown author needs a second approval.
func (h *helmStory) promote(ctx context.Context, port int32) string {
	rel := h.await("tested")
	digest, approvers := digestOf(rel), []string{"alice"}
	h.Do("dev", "get", "release", "shop", "-n", h.namespace)
	if rel.Status.Approvals == "0/2" {
		approvers = append(approvers, "bob")
	}
	for _, user := range approvers {
		h.Do(user, "annotate", "release", "shop", "-n", h.namespace, "--overwrite", v1alpha1.VotePrefix+user+"="+digest)
	}
	h.wantsActive(ctx, digest, port)
	return digest
}

func (h *helmStory) rollBack(ctx context.Context, digest string) {
	h.Chapter("helm rollback restores the previous revision and its port, without an approval")
	h.run("rollback", "shop")
	h.wantsActive(ctx, digest, 8080)
	h.Run(h.plugin, "history", "shop", "-n", h.namespace)
}

func (h *helmStory) wantsActive(ctx context.Context, digest string, port int32) {
	if active := h.await("stable").Status.Active; active == nil || active.Digest != digest {
		h.Fail("%s is not active, but %+v", digest, active)
	}
	h.wantsPort(ctx, port)
}

func (h *helmStory) wantsPort(ctx context.Context, port int32) {
	var svc corev1.Service
	if err := h.Client.Get(ctx, h.Release, &svc); err != nil || len(svc.Spec.Ports) != 1 || svc.Spec.Ports[0].Port != port {
		h.Fail("Service shop has the ports %+v (%v), want %d", svc.Spec.Ports, err, port)
	}
}

// underLoad calls do while a client sends requests. Each version must answer, and the second one last.
func (h *helmStory) underLoad(ctx context.Context, do func()) {
	url := "http://shop." + h.namespace + ":8080/"
	// Helm waits for the Pod, but not until the node routes to it.
	err := wait.PollUntilContextTimeout(ctx, 100*time.Millisecond, story.Patience, true, func(ctx context.Context) (bool, error) {
		cmd := exec.CommandContext(ctx, h.cluster.Program(), "--name", h.cluster.Name(), "load", "--url", url, "--count", "1", "--report", "-")
		var out bytes.Buffer
		var sum load.Summary
		cmd.Stdout = &out
		return h.cluster.Run(cmd) == nil && json.NewDecoder(&out).Decode(&sum) == nil && sum.OK == 1, h.Err()
	})
	if err != nil {
		h.Fail("the application does not answer: %w", err)
		return
	}
	h.Say("A client now sends %d requests a second, each on a new connection. If a port refuses it, the client tries the other one", loadRate/2)
	sender, err := story.Send(h.cluster, h.dir, story.Traffic{
		Name: "load", URL: url, OtherPort: 9090, Rate: loadRate / 2, Limit: 20 * time.Minute,
	})
	if err != nil {
		h.Fail("%w", err)
		return
	}
	do()
	sum, err := sender.Stop(ctx)
	h.Say("Requests of the client: %s", sum)
	h.failed = sum.Failed + sum.Sick + sum.Unexpected
	last := map[string]float64{}
	for _, v := range sum.Versions {
		last[v.Version] = v.Last
	}
	if err != nil || last["v1"] == 0 || last["v1"] >= last["v3"] || last["v3"] >= last["v2"] {
		h.Fail("the client saw the versions %+v (%v), want v1, v2, v3 and v2 again", sum.Versions, err)
	}
}

func (h *helmStory) uninstall(ctx context.Context) {
	h.Chapter("One helm uninstall ends all Pods")
	h.run("uninstall", "shop")
	if h.Err() != nil {
		return
	}
	var pods corev1.PodList
	err := wait.PollUntilContextTimeout(ctx, 250*time.Millisecond, story.Patience, true, func(ctx context.Context) (bool, error) {
		err := h.Client.List(ctx, &pods, client.InNamespace(h.namespace))
		return len(pods.Items) == 0, err
	})
	if err != nil {
		h.Fail("%d Pods still run: %w", len(pods.Items), err)
	}
	h.Do("dev", "get", "release", "shop", "-n", h.namespace)
	h.Do("dev", "delete", "release", "shop", "-n", h.namespace, "--timeout=60s")
	if left := h.Do("dev", "get", "deployments,services,pods", "-n", h.namespace, "-o", "name"); left != "" {
		h.Fail("the uninstall leaves %s", left)
	}
}

// chartLines returns the lines of each file of the chart.
func (h *helmStory) chartLines() map[string][]string {
	chart, files := os.DirFS(filepath.Join(h.dir, "shop")), map[string][]string{}
	err := fs.WalkDir(chart, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := fs.ReadFile(chart, name)
		files[name] = strings.Split(string(text), "\n")
		return err
	})
	if err != nil {
		h.Fail("read the chart: %w", err)
	}
	return files
}

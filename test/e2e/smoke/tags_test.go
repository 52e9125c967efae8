// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package smoke

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/hack/cluster/image"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/framework"
)

var pinPods = client.MatchingLabels{v1alpha2.PinLabel: "true"}

// TestDeletedPinPod lets a developer delete the Pod that resolves a tag. That Pod fits on no node at first, so she is always in time.
func TestDeletedPinPod(t *testing.T) {
	framework.RequireLocal(t, "needs an image with a digest, and labels the nodes")
	t.Parallel()
	app := newApp(t, framework.AppOptions{})
	nodeLabel := "example.com/" + app.Namespace
	app.Apply(t, framework.Developer, app.Manifest("v1", framework.WithSpec(fmt.Sprintf(`
checks:
  postPromotion:
  - name: system
    job:
      template:
        spec:
          nodeSelector: {%s: "true"}
          containers: [{name: test, image: countersign.local/demoapp:v2, imagePullPolicy: Never, args: %s}]`, nodeLabel, passingCheck))))
	framework.Eventually(t, "the developer deletes the Pod", func() error {
		for _, pod := range app.Pods(t, pinPods) {
			if len(pod.Spec.NodeSelector) > 0 {
				return app.Client(t, framework.Developer).Delete(t.Context(), &pod)
			}
		}
		return errors.New("it does not exist")
	})

	blocked := app.Await(t, "the tag blocks the candidate", func(r *v1alpha2.Release) bool {
		return strings.Contains(r.Status.WaitingFor, "the digest of image countersign.local/demoapp:v2")
	}).Status.Candidate
	app.Approve(t, framework.QA, blocked.Digest)
	app.Approve(t, framework.Security, blocked.Digest)

	app.Kubectl(t, framework.Admin, "label", "nodes", "--all", nodeLabel+"=true")
	t.Cleanup(func() { app.Kubectl(t, framework.Admin, "label", "nodes", "--all", nodeLabel+"-") })
	retried := app.AwaitCandidateAfter(t, blocked.RevisionNumber)
	if retried.Status.Active != nil {
		t.Fatal("an approval has promoted the unresolved tag")
	}
	app.PromoteCandidate(t, retried.Status.Candidate.Digest)
	framework.Eventually(t, "the check runs the image by its digest", func() error {
		pods := app.Pods(t, client.MatchingLabels{v1alpha2.CheckLabel: "system"})
		if len(pods) == 0 || !strings.Contains(pods[0].Spec.Containers[0].Image, "@sha256:") {
			return fmt.Errorf("its Pods are %v", pods)
		}
		return nil
	})
}

// TestPinPodStartsNothing checks that the node reports the digests of images that it could not start, also if one replaces /dev.
func TestPinPodStartsNothing(t *testing.T) {
	framework.RequireLocal(t, "needs an image with a digest")
	t.Parallel()
	app := newApp(t, framework.AppOptions{})
	hostile := image.Image{Ref: "countersign.local/volume:dev", Volumes: map[string]struct{}{"/dev": {}}}
	archive := filepath.Join(t.TempDir(), "image.tar")
	sources := filepath.Join(framework.Root(t), "hack", "cluster")
	framework.Must(t, local.BuildImage(t.Context(), sources, "./images/demoapp", archive, hostile))
	app.LoadImage(t, archive)

	pods, err := app.Client(t, framework.Admin).Watch(t.Context(), &corev1.PodList{}, client.InNamespace(app.Namespace), pinPods)
	framework.Must(t, err)
	defer pods.Stop()
	app.Deploy(t, "v1", framework.WithSpec("previewReplicas: 0"), func(spec *v1alpha2.ReleaseSpec) {
		second := corev1.Container{Name: "volume", Image: hostile.Ref, ImagePullPolicy: corev1.PullNever}
		spec.Template.Spec.Containers = append(spec.Template.Spec.Containers, second)
	})

	for event := range pods.ResultChan() {
		if event.Type != watch.Deleted {
			continue
		}
		statuses := event.Object.(*corev1.Pod).Status.ContainerStatuses
		for _, status := range statuses {
			if ended := status.State.Terminated; ended == nil || ended.Reason != "StartError" {
				t.Errorf("container %s has the state %v, want a StartError", status.Name, &status.State)
			}
		}
		if len(statuses) != 2 {
			t.Errorf("the Pod reports %d containers, want 2", len(statuses))
		}
		return
	}
	t.Error("the watch has ended before the operator deleted the Pod")
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package faults

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/e2e/faults/testapp"
	"github.com/countersign/countersign/test/e2e/faults/witness"
	"github.com/countersign/countersign/test/framework"
)

const pausedJobTemplate = `{"spec": {
	"nodeSelector": {"kubernetes.io/hostname": %[1]q},
	"initContainers": [{"name": "hold", "image": %[2]q}],
	"containers": [{"name": "test", "image": %[2]q, "args": ["ask", "/healthz"]}]}}`

// pauseJobCheck promotes v2 with a Job that queries each Pod. Its init container runs until it gets the request /finish.
func pauseJobCheck(t *testing.T, w *twins) {
	template := fmt.Appendf(nil, pausedJobTemplate, w.healthyNode, local.DemoImage("v2"))
	w.bootstrapBoth(t, onEachNode)
	w.updateBoth(t, "v2", onEachNode, func(spec *v1alpha2.ReleaseSpec) {
		job := &v1alpha2.JobCheck{Template: runtime.RawExtension{Raw: template}}
		spec.Checks.PostPromotion = append(spec.Checks.PostPromotion, v1alpha2.Check{Name: "smoke", Job: job})
	})
	postToPausedJob(t, w, "/well") // only to wait until it listens
}

func resumeJobCheck(t *testing.T, w *twins) {
	awaitSecondRun := func(state v1alpha2.CheckState) {
		w.Await(t, "the second run of the Job is "+string(state), func(r *v1alpha2.Release) bool {
			return slices.ContainsFunc(r.Status.Checks, func(c v1alpha2.CheckStatus) bool {
				return c.Job != nil && c.Job.Run == 2 && c.State == state
			})
		})
	}
	postToPausedJob(t, w, "/finish")
	awaitSecondRun(v1alpha2.CheckRunning)
	testapp.Sleep(t, nodeNotReadyAfter-time.Since(w.start))
	w.ExpectStillActive(t, "v2")
	postToPausedJob(t, w, "/finish")
	awaitSecondRun(v1alpha2.CheckPassed)
}

func postToPausedJob(t *testing.T, w *twins, path string) {
	t.Helper()
	framework.Eventually(t, "the init container of the check's Job responds", func() error {
		for _, pod := range podsWithLabel(t, w, v1alpha2.CheckLabel) {
			if pod.Status.Phase == corev1.PodPending && pod.Status.PodIP != "" {
				_, err := w.TryRequest(t, http.MethodPost, &pod, path)
				return err
			}
		}
		return errors.New("no Pod is initializing")
	})
}

// withImmediateEviction lets Kubernetes evict the Pods as soon as their node is unreachable.
func withImmediateEviction(spec *v1alpha2.ReleaseSpec) {
	spec.Template.Spec.Tolerations = []corev1.Toleration{{
		Key:               corev1.TaintNodeUnreachable,
		Operator:          corev1.TolerationOpExists,
		Effect:            corev1.TaintEffectNoExecute,
		TolerationSeconds: new(int64(1)),
	}}
}

// startStep returns a phase that begins a migration on the faulty node. It runs until it gets the request /finish.
func startStep(options ...framework.ReleaseOption) func(*testing.T, *twins) {
	withMigration := framework.WithSpec("prePromotionJobs: [{name: migrate, args: [serve]}]")
	return func(t *testing.T, w *twins) {
		w.bootstrapBoth(t, onNode(w.healthyNode))
		w.Propose(t, "v2", append(options, onNode(w.faultyNode), withMigration)...)
		w.ApproveAs(t, framework.QA, framework.Security)
		framework.Eventually(t, "the step runs on "+w.faultyNode, func() error {
			pod := expectSingleStepPod(t, w)
			if pod.Status.Phase != corev1.PodRunning || pod.Spec.NodeName != w.faultyNode {
				return fmt.Errorf("its Pod is %q on %q", pod.Status.Phase, pod.Spec.NodeName)
			}
			return nil
		})
	}
}

// awaitLostStep expects the operator to say why it waits. It cannot know whether the step still runs on the node.
func awaitLostStep(t *testing.T, w *twins) {
	framework.EventuallyWithin(t, podsReplacedAfter+2*time.Minute, "the status names the node of the evicted step", func() error {
		steps := fmt.Sprint(w.Release(t).Status.PrePromotionJobs)
		pod := expectSingleStepPod(t, w)
		if pod.DeletionTimestamp == nil || !strings.Contains(steps, w.faultyNode) {
			return errors.New(steps)
		}
		return nil
	})
	testapp.Sleep(t, witness.Grace) // Kubernetes waits for 10 seconds before it replaces the Pod of a Job
	expectSingleStepPod(t, w)
}

// finishStep expects that v2 is promoted with the approvals that it had.
func finishStep(t *testing.T, w *twins) {
	framework.Eventually(t, "the step runs again, and finishes", func() error {
		pod := expectSingleStepPod(t, w)
		if pod.Status.PodIP == "" || pod.DeletionTimestamp != nil {
			return errors.New("it has no new Pod")
		}
		_, err := w.TryRequest(t, http.MethodPost, pod, "/finish")
		return err
	})
	w.AwaitActiveVersion(t, "v2")
	w.Reconnect(t, "v2")
}

// expectSingleStepPod returns the step's Pod that may still run, or an empty Pod. It fails the test if there are two.
func expectSingleStepPod(t *testing.T, w *twins) *corev1.Pod {
	t.Helper()
	unfinished := slices.DeleteFunc(podsWithLabel(t, w, v1alpha2.PrePromotionJobLabel), func(pod corev1.Pod) bool {
		return pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
	})
	if len(unfinished) > 1 {
		t.Fatalf("the step runs concurrently in %s and %s", unfinished[0].Name, unfinished[1].Name)
	}
	if len(unfinished) == 0 {
		return &corev1.Pod{}
	}
	return &unfinished[0]
}

// podsWithLabel includes terminating Pods, which can keep running on an unreachable node.
func podsWithLabel(t *testing.T, w *twins, label string) []corev1.Pod {
	t.Helper()
	var pods corev1.PodList
	admin := w.Client(t, framework.Admin)
	framework.Must(t, admin.List(framework.Context(), &pods, client.InNamespace(w.Namespace), client.HasLabels{label}))
	return pods.Items
}

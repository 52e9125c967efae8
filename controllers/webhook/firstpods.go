// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"encoding/json"
	"errors"

	"gomodules.xyz/jsonpatch/v2"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/pin"
	"github.com/countersign/countersign/internal/rollout/apply"
	"github.com/countersign/countersign/internal/server/memsize"
	"github.com/countersign/countersign/internal/text/jsonsize"
	"github.com/countersign/countersign/internal/workload/application"
)

// These are the URL paths of the webhooks for the first ReplicaSet or Job of a workload, and for the Pods of package pin.
const (
	FirstPodsPath = "/delay-first-pods"
	PinPath       = "/mutate-v1-pin-pod"
)

// Helm and the GitOps tools create a new Deployment or CronJob before the Release that names it. handleFirstPods denies its first
// ReplicaSet or Job until that Release has had its time. Kubernetes retries automatically, so nothing has to end the delay, and a
// workload also starts while Countersign is down. On a first installation, nothing shows yet whether a Release follows.
//
//guard:i19
func (w *Webhook) handleFirstPods(ctx context.Context, req admission.Request) admission.Response {
	var child metav1.PartialObjectMetadata
	if err := json.Unmarshal(req.Object.Raw, &child); err != nil {
		return admission.Allowed("")
	}
	owner := metav1.GetControllerOfNoCopy(&child)
	if owner == nil || !canBeSource(owner.Kind) {
		return admission.Allowed("")
	}

	ctx, cancel := context.WithTimeout(ctx, holdTimeout)
	defer cancel()
	why, err := w.whyFirstPodsWait(ctx, req.Namespace, v1alpha2.ConfigRef{Kind: v1alpha2.ConfigKind(owner.Kind), Name: owner.Name})
	if err != nil {
		why = "starts as soon as the API server says whether a Release names it"
	}
	if why != "" {
		return admission.Denied(owner.Kind + " " + owner.Name + " " + why)
	}
	return admission.Allowed("")
}

// whyFirstPodsWait completes a sentence that begins with the workload. It is empty if the Pods may start.
//
//guard:i19
func (w *Webhook) whyFirstPodsWait(ctx context.Context, namespace string, ref v1alpha2.ConfigRef) (string, error) {
	workload := blankSource(ref.Kind)
	err := w.Live.Get(memsize.WithLimit(ctx, jsonsize.ObjectLimit), client.ObjectKey{Namespace: namespace, Name: ref.Name}, workload)
	if errors.Is(err, jsonsize.ErrTooLarge) {
		return "", nil // no Release can run this workload, and a retry would fail again
	}
	if err != nil {
		return "", client.IgnoreNotFound(err)
	}
	cronJob, isCronJob := workload.(*batchv1.CronJob)
	hasRun := isCronJob && cronJob.Status.LastScheduleTime != nil
	if hasRun || application.Of(workload) == "" {
		return "", nil
	}

	if w.Now().Before(apply.WorkloadSettlesAt(workload.GetCreationTimestamp().Time)) {
		return "starts in a few seconds, unless a Release of the same apply names it", nil
	}
	release, err := releaseOf(ctx, w.Live, namespace, ref)
	if release == "" {
		return "", err
	}
	// The operator has not paused the workload yet.
	return "starts no Pod, because Release " + release + " runs its template after approval", nil
}

// handlePinPod removes what other admission controllers have injected into a Pod of package pin.
//
//guard:i21
func handlePinPod(_ context.Context, req admission.Request) admission.Response {
	var pod corev1.Pod
	if err := json.Unmarshal(req.Object.Raw, &pod); err != nil {
		return admission.Allowed("")
	}
	spec := pin.WithoutInjections(pod.Spec)
	return admission.Patched("",
		jsonpatch.NewOperation("add", "/spec/containers", spec.Containers),
		jsonpatch.NewOperation("add", "/spec/initContainers", spec.InitContainers),
		jsonpatch.NewOperation("add", "/spec/volumes", spec.Volumes),
	)
}

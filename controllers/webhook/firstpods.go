// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"gomodules.xyz/jsonpatch/v2"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/lru"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/pin"
	"github.com/countersign/countersign/internal/rollout/apply"
	"github.com/countersign/countersign/internal/server/memsize"
	"github.com/countersign/countersign/internal/text/jsonsize"
	"github.com/countersign/countersign/internal/workload/application"
	"github.com/countersign/countersign/internal/workload/hook"
)

// These are the URL paths of the webhooks for the first ReplicaSet, Job or Pod of a workload, and for the Pods of package pin.
const (
	FirstPodsPath = "/delay-first-pods"
	PinPath       = "/mutate-v1-pin-pod"
)

// Helm and the GitOps tools create a new workload or Job before the Release that names it. handleFirstPods denies its first
// ReplicaSet, Job or Pod until that Release has had its time. Kubernetes retries automatically, so nothing has to end the delay, and a
// workload also starts while Countersign is down. On a first installation, nothing shows yet whether a Release follows.
func (w *Webhook) handleFirstPods(ctx context.Context, req admission.Request) admission.Response {
	var child metav1.PartialObjectMetadata
	if err := json.Unmarshal(req.Object.Raw, &child); err != nil {
		return responseToUndecodable(req, &child, err)
	}
	owner := metav1.GetControllerOfNoCopy(&child)
	if owner == nil || (!canBeSource(owner.Kind) && owner.Kind != string(v1alpha2.JobKind)) {
		return admission.Allowed("")
	}

	ctx, cancel := forRequiredReads(ctx)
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
func (w *Webhook) whyFirstPodsWait(ctx context.Context, namespace string, ref v1alpha2.ConfigRef) (string, error) {
	workload := blankSource(ref.Kind)
	if ref.Kind == v1alpha2.JobKind {
		workload = &batchv1.Job{}
	}
	began := time.Now()
	const limit = jsonsize.ObjectLimit + jsonsize.SmallLimit // a workload grows after its review, by its status and our signature
	err := w.Live.Get(memsize.WithLimit(ctx, limit), client.ObjectKey{Namespace: namespace, Name: ref.Name}, workload)
	if errors.Is(err, jsonsize.ErrTooLarge) {
		return "", nil // no Release can run this workload, and a retry would fail again
	}
	if err != nil {
		return "", client.IgnoreNotFound(err)
	}
	set, isStatefulSet := workload.(*appsv1.StatefulSet)
	if isStatefulSet && wasPromoted(set) {
		return "starts no Pod of its own template, because a Release holds it", nil
	}
	if !mayAwaitRelease(workload, w.Now()) || (isStatefulSet && wasAdopted(ctx, w.Live, set)) {
		return "", nil
	}

	if why, err := w.whyApplyMayGoOn(ctx, workload, time.Since(began)); why != "" || err != nil {
		return why, err
	}
	if ref.Kind == v1alpha2.JobKind {
		return w.whyJobIsHeld(ctx, namespace, ref.Name)
	}
	release, err := releaseOf(ctx, w.Live, namespace, ref)
	if release == "" {
		return "", err
	}
	// The operator has not paused the workload yet.
	return "starts no Pod, because Release " + release + " runs its template after approval", nil
}

// whyApplyMayGoOn is whyFirstPodsWait for the time in which the tool that has created a workload can still write its Release.
func (w *Webhook) whyApplyMayGoOn(ctx context.Context, workload client.Object, latency time.Duration) (string, error) {
	creation := workload.GetCreationTimestamp().Time
	switch {
	case application.Of(workload) == "" || !w.Now().Before(apply.ReleaseIsDueAt(creation, latency)):
		return "", nil
	case w.Now().Before(apply.WorkloadSettlesAt(creation, slowestReadOf(workload, latency))):
		return "waits for a Release of the same apply to name it", nil
	}
	for rel, err := range releaseMetadataIn(ctx, w.Live, workload.GetNamespace()) {
		if err != nil {
			return "", fmt.Errorf("list the Releases of namespace %s: %w", workload.GetNamespace(), err)
		}
		if application.Includes(workload, rel) && !wasAppliedAfter(rel, workload) {
			return "waits for the same apply to name it in Release " + rel.GetName(), nil
		}
	}
	return "", nil
}

// slowestReads has the longest read of each waiting workload, by its UID. An overloaded API server still responds quickly to some
// requests, so one of the many retries of a controller would end the wait early.
var slowestReads = lru.New(1024)

func slowestReadOf(workload client.Object, latency time.Duration) time.Duration {
	if earlier, isKnown := slowestReads.Get(workload.GetUID()); isKnown {
		latency = max(latency, earlier.(time.Duration))
	}
	slowestReads.Add(workload.GetUID(), latency)
	return latency
}

// wasAppliedAfter reports whether a tool that has written a workload has changed a Release since the creation of that workload.
func wasAppliedAfter(rel, workload client.Object) bool {
	return slices.ContainsFunc(rel.GetManagedFields(), func(write metav1.ManagedFieldsEntry) bool {
		isLater := write.Time != nil && !write.Time.Time.Before(workload.GetCreationTimestamp().Time)
		isSameTool := func(other metav1.ManagedFieldsEntry) bool { return other.Manager == write.Manager }
		return isLater && write.Subresource == "" && slices.ContainsFunc(workload.GetManagedFields(), isSameTool)
	})
}

// mayAwaitRelease reports whether a workload has never run, and a Release may name it. For a Deployment, the match condition of the
// webhook has checked the former. A hook gains nothing from a delay, because the tool writes the Release only when the hook has ended.
func mayAwaitRelease(workload client.Object, now time.Time) bool {
	switch workload := workload.(type) {
	case *appsv1.StatefulSet:
		return isNewStatefulSet(workload, now)
	case *batchv1.CronJob:
		return workload.Status.LastScheduleTime == nil
	case *batchv1.Job:
		// The operator completes a delayed Job through its status. The Job controller can see that late, and still request a Pod.
		isComplete := workload.Status.Succeeded >= ptr.Deref(workload.Spec.Completions, 1)
		return hook.IsOrdinaryJobOfChart(workload) && (hook.HasHadNoPod(workload) || isComplete)
	}
	return true
}

// whyJobIsHeld is whyFirstPodsWait for a Job whose delay is over. The operator has yet to let such a Job complete.
func (w *Webhook) whyJobIsHeld(ctx context.Context, namespace, job string) (string, error) {
	reference, err := referenceSearch{live: w.Live, namespace: namespace, job: job}.findReference(ctx)
	if reference == nil {
		return "", err
	}
	return "starts no Pod, because Release " + reference.release + " runs it after approval", nil
}

// handlePinPod removes what other admission controllers have injected into a Pod of package pin.
func handlePinPod(_ context.Context, req admission.Request) admission.Response {
	var pod corev1.Pod
	if err := json.Unmarshal(req.Object.Raw, &pod); err != nil {
		return responseToUndecodable(req, &pod, err)
	}
	spec := pin.WithoutInjections(pod.Spec)
	return admission.Patched("",
		jsonpatch.NewOperation("add", "/spec/containers", spec.Containers),
		jsonpatch.NewOperation("add", "/spec/initContainers", spec.InitContainers),
		jsonpatch.NewOperation("add", "/spec/volumes", spec.Volumes),
	)
}

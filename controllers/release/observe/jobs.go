// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/release/caches"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// jobs reads the Jobs of checks and steps. If the status names a Job that is not in the cache, it asks the
// API server. The cache can be late, and has only Jobs with the Release's label.
//
//guard:i8
func (o *Observer) jobs(ctx context.Context, w *world.World, pods []corev1.Pod) error {
	rel := &w.Release
	var jobs batchv1.JobList
	if err := o.Client.List(ctx, &jobs, client.InNamespace(rel.Namespace), client.MatchingLabels{v1alpha1.ReleaseLabel: rel.Name}); err != nil {
		return fmt.Errorf("list Jobs of Release %s/%s: %w", rel.Namespace, rel.Name, err)
	}
	for _, name := range unfinished(&rel.Status) {
		if slices.ContainsFunc(jobs.Items, func(j batchv1.Job) bool { return j.Name == name }) {
			continue
		}
		var job batchv1.Job
		err := o.Live.Get(ctx, client.ObjectKey{Namespace: rel.Namespace, Name: name}, &job)
		if apierrors.IsNotFound(err) || apierrors.IsRequestEntityTooLargeError(err) {
			continue // the operator creates no large Job
		}
		if err != nil {
			return fmt.Errorf("get Job %s/%s: %w", rel.Namespace, name, err)
		}
		jobs.Items = append(jobs.Items, job)
	}
	for i := range jobs.Items {
		w.Jobs = append(w.Jobs, jobOf(rel, &jobs.Items[i], pods))
	}
	slices.SortFunc(w.Jobs, func(a, b world.Job) int { return cmp.Compare(a.Name, b.Name) })
	return nil
}

// unfinished returns the names of the Jobs of checks and steps that have no result yet.
//
//guard:i20
func unfinished(st *v1alpha1.ReleaseStatus) (names []string) {
	for _, c := range st.Checks {
		if c.Job != nil && c.State != v1alpha1.CheckPassed && c.State != v1alpha1.CheckFailed {
			names = append(names, c.Job.Name)
		}
	}
	for _, step := range st.Steps {
		if step.CompletionTime == nil {
			names = append(names, step.Job.Name)
		}
	}
	return names
}

//guard:i8
func jobOf(rel *v1alpha1.Release, j *batchv1.Job, pods []corev1.Pod) world.Job {
	job := world.Job{
		Name: j.Name, UID: string(j.UID), ResourceVersion: j.ResourceVersion, Terminating: j.DeletionTimestamp != nil, CreationTime: j.CreationTimestamp.Time,
		Task:    world.Task{Check: j.Labels[v1alpha1.CheckLabel], Step: j.Labels[v1alpha1.StepLabel], Digest: j.Annotations[v1alpha1.DigestAnnotation]},
		Targets: j.Annotations[v1alpha1.TargetsAnnotation], Suspended: ptr.Deref(j.Spec.Suspend, false),
	}
	job.Foreign = j.Labels[v1alpha1.ReleaseLabel] != rel.Name || job.Step == "" && !metav1.IsControlledBy(j, rel) // a step outlives its owner
	for _, c := range j.Status.Conditions {
		if c.Status == corev1.ConditionTrue && (c.Type == batchv1.JobComplete || c.Type == batchv1.JobFailed) {
			job.Done, job.Succeeded, job.Reason = true, c.Type == batchv1.JobComplete, c.Reason
			job.TestFailed = c.Reason == batchv1.JobReasonPodFailurePolicy
		}
	}
	var own []*corev1.Pod
	for i := range pods {
		if metav1.IsControlledBy(&pods[i], j) {
			own = append(own, &pods[i])
		}
	}
	// Kubernetes writes the start time together with the number of the Pods that it has created.
	job.CannotCreatePod = len(own) == 0 && j.Status.StartTime != nil && j.Status.Active+j.Status.Failed+j.Status.Succeeded == 0
	slices.SortStableFunc(own, func(a, b *corev1.Pod) int { return a.CreationTimestamp.Compare(b.CreationTimestamp.Time) })
	for _, pod := range own { // the last try explains a failure
		readTest(&job, pod)
	}
	return job
}

// readTest adds what a Pod says about its Job. Kubernetes never finishes a Job whose sidecar keeps running, so the
// containers of the test decide then.
//
//guard:i8
func readTest(job *world.Job, pod *corev1.Pod) {
	switch state, since := caches.TestStateOf(pod); state {
	case caches.TestWaits:
	case caches.TestInterrupted:
		job.Interrupted = true
	case caches.TestStarted:
		job.Started, job.RunningSince = true, since
	case caches.TestPassed, caches.TestFailed:
		if job.Started = true; !job.Done {
			job.Done, job.SidecarStillRuns, job.Succeeded, job.TestFailed = true, true, state == caches.TestPassed, state == caches.TestFailed
		}
	}
	if !job.Succeeded {
		job.Trouble, job.Logs = cmp.Or(caches.Trouble(pod), job.Trouble), cmp.Or(caches.Logs(pod), job.Logs)
	}
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package hook has the rules for a Job of the manifests that a jobRef names. It is usually a Helm or Argo CD hook, and an ordinary Job is
// treated like one. The deployment tool creates the Job before the approval, waits for it to complete, and often deletes it
// (https://helm.sh/docs/topics/charts_hooks/). So the Job has this lifecycle:
//
//	the tool     creates the Job, and waits
//	the webhook  signs who created it, and makes it start no Pod (Hold)
//	the operator stores it in a Secret, with the ConfigMaps and Secrets that are hooks too (Stored)
//	the operator lets it complete, still without a Pod, and the tool continues
//	the operator counts one success in its status, for Pods that wait for the Job
//	the operator runs the stored template after the approval, as a pre-promotion Job
//
// The operator also stores the hooks that no jobRef names yet, because the Release can come later in the same apply. Such a
// hook runs normally, unless a policy denies its Pods. An ordinary Job first waits for that Release, and then completes
// without a Pod if a jobRef names it.
//
// Once its application has a Release, a hook that precedes an upgrade needs a jobRef or an entry in spec.immediateHooks. The webhook
// denies it otherwise, so that the tool stops before it has changed anything. naming.go has those rules.
package hook

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math"
	"slices"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/utils/ptr"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/digest"
	"github.com/countersign/countersign/internal/revision/imageref"
	"github.com/countersign/countersign/internal/revision/resolved"
	"github.com/countersign/countersign/internal/workload/application"
)

// The values of these annotations are lists with commas. See https://helm.sh/docs/topics/charts_hooks and
// https://argo-cd.readthedocs.io/en/stable/user-guide/sync-waves.
const (
	helmEvents       = "helm.sh/hook"
	helmDeletePolicy = "helm.sh/hook-delete-policy"
	argoPhases       = "argocd.argoproj.io/hook"
	argoDeletePolicy = "argocd.argoproj.io/hook-delete-policy"
)

// Time is when a deployment tool creates an object.
type Time int

// Values of Time.
const (
	// NoHook is an ordinary object.
	NoHook Time = iota
	// BeforeUpgrade is before or with the other objects of each upgrade.
	BeforeUpgrade
	// AfterUpgrade is after Helm has applied the other objects.
	AfterUpgrade
	// AfterSync is when Argo CD finds the application healthy, which is after the promotion.
	AfterSync
	// AtInstallation is only once.
	AtInstallation
	// AtOtherEvents is at a rollback, a deletion, a test or a failure.
	AtOtherEvents
)

// TimeOf reads the annotations of an object. Argo CD also runs the hooks of Helm, but cannot tell an installation from an upgrade.
func TimeOf(object metav1.Object) Time {
	annotations := object.GetAnnotations()
	hasEvent := func(events ...string) bool { return listsAny(annotations[helmEvents], events...) }
	byArgo := annotations[application.ArgoAnnotation] != ""
	switch phases := annotations[argoPhases]; {
	case listsAny(phases, "PreSync", "Sync"):
		return BeforeUpgrade
	case listsAny(phases, "PostSync"):
		return AfterSync
	case phases == "" && annotations[helmEvents] == "":
		return NoHook
	case hasEvent("pre-upgrade") || (byArgo && hasEvent("pre-install")):
		return BeforeUpgrade
	case byArgo && hasEvent("post-upgrade", "post-install"):
		return AfterSync
	case hasEvent("post-upgrade"):
		return AfterUpgrade
	case hasEvent("pre-install", "post-install"):
		return AtInstallation
	}
	return AtOtherEvents
}

func listsAny(list string, words ...string) bool {
	for word := range strings.SplitSeq(list, ",") {
		if slices.Contains(words, strings.TrimSpace(word)) {
			return true
		}
	}
	return false
}

// IsOfDeployment reports whether a deployment tool creates an object as a hook when it installs or upgrades the application.
func IsOfDeployment(object metav1.Object) bool {
	time := TimeOf(object)
	return time != NoHook && time != AtOtherEvents
}

// IsOfApplication reports whether a Job comes with the manifests of an application, as a hook or as an ordinary object. It is false for
// a Job that a controller creates, or kubectl create job, unless the webhook has held it for a jobRef.
func IsOfApplication(job metav1.Object) bool {
	annotations := job.GetAnnotations()
	isApplied := application.Of(job) != "" || annotations[corev1.LastAppliedConfigAnnotation] != ""
	isHeld := annotations[v1alpha2.HookAnnotation] != ""
	isOrdinary := TimeOf(job) == NoHook && (isApplied || isHeld)
	return metav1.GetControllerOfNoCopy(job) == nil && (isOrdinary || IsOfDeployment(job))
}

// IsOrdinaryJobOfChart reports whether a deployment tool creates a Job together with its other objects, and not as a hook.
func IsOrdinaryJobOfChart(job metav1.Object) bool {
	return TimeOf(job) == NoHook && application.Of(job) != "" && metav1.GetControllerOfNoCopy(job) == nil
}

// HasHadNoPod reports whether the status of a Job counts no Pod.
func HasHadNoPod(job *batchv1.Job) bool {
	status := &job.Status
	uncounted := ptr.Deref(status.UncountedTerminatedPods, batchv1.UncountedTerminatedPods{})
	counted := status.Active + status.Succeeded + status.Failed + ptr.Deref(status.Terminating, 0)
	return counted == 0 && len(uncounted.Succeeded)+len(uncounted.Failed) == 0
}

// PrecedesInstallation reports whether a deployment tool creates a Job for the first installation too, and before it waits for the
// application.
func PrecedesInstallation(job metav1.Object) bool {
	annotations := job.GetAnnotations()
	return TimeOf(job) == NoHook || listsAny(annotations[helmEvents], "pre-install") || listsAny(annotations[argoPhases], "PreSync", "Sync")
}

// IsTest reports whether helm test creates an object.
func IsTest(object metav1.Object) bool {
	return listsAny(object.GetAnnotations()[helmEvents], "test", "test-success")
}

// IsCreatedAgain reports whether a deployment tool deletes an object only to recreate it, as it does with a hook by default.
func IsCreatedAgain(object metav1.Object) bool {
	return IsOfDeployment(object) && !endsWithSuccess(object)
}

func endsWithSuccess(object metav1.Object) bool {
	annotations := object.GetAnnotations()
	return listsAny(annotations[helmDeletePolicy], "hook-succeeded") || listsAny(annotations[argoDeletePolicy], "HookSucceeded")
}

// Problem says why a hook cannot be a pre-promotion Job, and what to do instead. It is empty if the Job can. account is the
// ServiceAccount of the Job, and has no annotations if it is unknown.
func Problem(job *batchv1.Job, account metav1.Object) string {
	const useCommand = "replace jobRef with a command or a job.template, and disable the Job"
	switch time := TimeOf(job); {
	case time == AtInstallation || time == AtOtherEvents:
		return fmt.Sprintf("Job %s is not an upgrade hook, but a jobRef runs for each version. "+
			"Add pre-upgrade to its annotation %s, or remove the entry", job.Name, helmEvents)
	case time == AfterSync:
		return fmt.Sprintf("Argo CD creates Job %s only after the promotion, so no approval could cover it. "+
			"Annotate it with %s: PreSync, or %s", job.Name, argoPhases, useCommand)
	case ptr.Deref(job.Spec.Completions, 1) > 1 || ptr.Deref(job.Spec.Parallelism, 1) > 1:
		return fmt.Sprintf("Job %s runs several Pods, but a pre-promotion Job runs one. Remove its completions and parallelism, or %s",
			job.Name, useCommand)
	case endsWithSuccess(account) && TimeOf(account) != NoHook:
		return fmt.Sprintf("Job %s needs ServiceAccount %s, which the deployment tool deletes before the Job can run. "+
			"Keep that ServiceAccount and its roles (delete policy before-hook-creation), or %s",
			job.Name, account.GetName(), useCommand)
	}
	return ""
}

// RunsEarlier is the warning for a pre-promotion Job that references a post-upgrade hook.
func RunsEarlier(job string) string {
	return "Job " + job + " is a post-upgrade hook, but as a pre-promotion Job it runs before the switch, while the old version still " +
		"serves. If it tests the new version, move its entry to spec.checks.postPromotion"
}

// Content returns what a pre-promotion Job inherits from a hook. It is the same for a manifest with its defaults, and before
// and after Hold.
func Content(job *batchv1.Job) (v1alpha2.JobSpec, error) {
	template := job.Spec.Template.DeepCopy()
	template.ObjectMeta = metav1.ObjectMeta{Labels: template.Labels, Annotations: template.Annotations}
	for _, label := range []string{batchv1.JobNameLabel, batchv1.ControllerUidLabel, "job-name", "controller-uid"} {
		delete(template.Labels, label) // the API server adds them
	}
	deadline := ptr.Deref(job.Spec.ActiveDeadlineSeconds, ptr.Deref(template.Spec.ActiveDeadlineSeconds, 0))
	template.Spec.ActiveDeadlineSeconds = nil

	content := v1alpha2.JobSpec{
		TimeoutSeconds: int32(min(deadline, math.MaxInt32)),
		BackoffLimit:   ptr.Deref(job.Spec.BackoffLimit, defaultBackoffLimit),
	}
	var err error
	content.Template.Raw, err = digest.Content(template)
	return content, err
}

// defaultBackoffLimit is that of Kubernetes.
const defaultBackoffLimit = 6

// Hash identifies a result of Content, with 32 lower-case hex digits.
func Hash(content v1alpha2.JobSpec) string {
	text := fmt.Appendf(nil, "countersign.dev/hook/v1 %d %d %s", content.TimeoutSeconds, content.BackoffLimit, content.Template.Raw)
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:16])
}

// Values of v1alpha2.HookAnnotation on a Job.
const (
	// Held is a Job that waits until the operator has stored it.
	Held = "held"
	// HeldUntilNamed is an ordinary Job that also waits until a jobRef names it. It must not look complete if nothing will run it.
	HeldUntilNamed = "held-until-named"
	// Completed is a Job that ends without a Pod.
	Completed = "completed"
)

// Hold changes a new Job so that it starts no Pod, and does not end until the operator sets its completions to 0. Only an Indexed Job
// allows that write. Kubernetes limits the names of such Jobs, so a Job with another name finishes immediately, and the operator has
// to be faster than the deployment tool that deletes it.
func Hold(job *batchv1.Job) {
	job.Spec.Parallelism = new(int32(0))
	job.Spec.Suspend = new(false)
	if len(validation.IsDNS1123Label(job.Name+"-0")) > 0 {
		job.Spec.Completions = new(int32(0))
		metav1.SetMetaDataAnnotation(&job.ObjectMeta, v1alpha2.HookAnnotation, Completed)
		return
	}
	job.Spec.Completions = new(int32(1))
	job.Spec.CompletionMode = new(batchv1.IndexedCompletion)
	metav1.SetMetaDataAnnotation(&job.ObjectMeta, v1alpha2.HookAnnotation, Held)
	if TimeOf(job) == NoHook {
		job.Annotations[v1alpha2.HookAnnotation] = HeldUntilNamed
	}
}

// MayHaveRun reports whether a Job has had a Pod, or can start one. It does not rely on the annotation, which users can write.
func MayHaveRun(job *batchv1.Job) bool {
	podHasSucceeded := job.Status.Succeeded > 0 && ptr.Deref(job.Spec.Completions, 1) != 0
	return ptr.Deref(job.Spec.Parallelism, 1) != 0 || podHasSucceeded || job.Status.Active+job.Status.Failed > 0
}

// LacksSuccess reports whether a Job has completed without a Pod, and still counts no success. Some charts have an init container
// that waits until their hook has a successful Pod, as k8s-wait-for does. No new Pod of the active revision could then start.
func LacksSuccess(job *batchv1.Job) bool {
	return job.Status.CompletionTime != nil && job.Status.Succeeded == 0 && !MayHaveRun(job)
}

// ImageWithOtherTag returns an image of a hook that the workloads of a spec use only in other versions, or is empty. Such a hook
// probably belongs to another version of the application.
func ImageWithOtherTag(spec resolved.Spec) string {
	ofWorkloads := imageref.All(resolved.Spec{Workloads: spec.Workloads}, nil)
	onlyHooks := v1alpha2.ReleaseSpec{PrePromotionJobs: spec.Written.HookJobs()}
	ofHooks := imageref.All(resolved.Spec{Written: onlyHooks, Hooks: spec.Hooks}, nil)
	for _, image := range ofHooks {
		hasSameName := func(other string) bool { return imageref.Parse(other).Name == imageref.Parse(image).Name }
		if slices.ContainsFunc(ofWorkloads, hasSameName) && !slices.Contains(ofWorkloads, image) {
			return image
		}
	}
	return ""
}

// AccountOf returns an empty ServiceAccount with the name that a Job uses.
func AccountOf(job *batchv1.Job) *corev1.ServiceAccount {
	name := cmp.Or(job.Spec.Template.Spec.ServiceAccountName, "default")
	return &corev1.ServiceAccount{Namespace: job.Namespace, Name: name}
}

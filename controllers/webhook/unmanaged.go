// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admission/v1"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/server/paging"
	"github.com/countersign/countersign/internal/text/wording"
	"github.com/countersign/countersign/internal/workload/application"
	"github.com/countersign/countersign/internal/workload/hook"
	"github.com/countersign/countersign/internal/workload/servicespec"
	"github.com/countersign/countersign/internal/workload/statefulset"
	"github.com/countersign/countersign/internal/workload/unmanaged"
)

// UnmanagedWorkloadsPath is the URL path of the webhook for workloads that belong to no Release.
const UnmanagedWorkloadsPath = "/validate-unmanaged-workloads"

// maxWorkloadBytes is the size of the largest workload that is read only for a warning, in bytes of memory.
const maxWorkloadBytes = 128 << 10

// anyWorkload has the fields of a Pod, and of each kind that creates Pods.
type anyWorkload struct {
	Metadata metav1.ObjectMeta `json:"metadata"`
	Spec     struct {
		corev1.PodSpec
		Template       *corev1.PodTemplateSpec          `json:"template"`
		JobTemplate    *batchv1.JobTemplateSpec         `json:"jobTemplate"`
		Paused         bool                             `json:"paused"`
		Suspend        bool                             `json:"suspend"`
		Parallelism    *int32                           `json:"parallelism"`
		UpdateStrategy appsv1.StatefulSetUpdateStrategy `json:"updateStrategy"`
	} `json:"spec"`
}

func (w *anyWorkload) podSpec() *corev1.PodSpec {
	switch {
	case w.Spec.JobTemplate != nil:
		return &w.Spec.JobTemplate.Spec.Template.Spec
	case w.Spec.Template != nil:
		return &w.Spec.Template.Spec
	}
	return &w.Spec.PodSpec
}

// isStopped reports whether the workload starts no Pod of its template.
func (w *anyWorkload) isStopped() bool {
	isHeld := statefulset.IsHeld(&appsv1.StatefulSet{Spec: appsv1.StatefulSetSpec{UpdateStrategy: w.Spec.UpdateStrategy}})
	return isHeld || w.Spec.Paused || w.Spec.Suspend
}

// isHeldHook reports whether HandleJob keeps the workload from starting Pods.
func (w *anyWorkload) isHeldHook() bool {
	return w.Metadata.Annotations[v1alpha2.HookAnnotation] != "" && ptr.Deref(w.Spec.Parallelism, 1) == 0
}

// replacesPods reports whether a request changes the Pods of a StatefulSet or DaemonSet. Kubernetes ends such a Pod before
// it creates the new one.
func replacesPods(req admission.Request, sent *anyWorkload) bool {
	endsPodsFirst := req.Kind.Kind == "StatefulSet" || req.Kind.Kind == "DaemonSet"
	if !endsPodsFirst || sent.isStopped() {
		return false
	}
	var stored anyWorkload
	if err := json.Unmarshal(req.OldObject.Raw, &stored); err != nil {
		return false
	}
	return !equality.Semantic.DeepEqual(stored.Spec.Template, sent.Spec.Template)
}

// releaseOfRun returns the Release whose CronJob a user triggers manually, or an empty string.
func (w *Webhook) releaseOfRun(ctx context.Context, namespace string, job *anyWorkload) (release string) {
	if owner := metav1.GetControllerOfNoCopy(&job.Metadata); owner != nil && owner.Kind == "CronJob" {
		ctx, cancel := forOptionalReads(ctx)
		defer cancel()
		cronJob := v1alpha2.ConfigRef{Kind: v1alpha2.CronJobKind, Name: owner.Name}
		release, _ = releaseOf(ctx, w.Live, namespace, cronJob) // it is only for a warning
	}
	return release
}

// handleUnmanagedWorkload warns about a workload that belongs to no Release. It cannot deny a new one, because Helm
// creates it before their Release. It denies only a change that would terminate running Pods without a replacement, and a Pod that is
// a new hook.
func (w *Webhook) handleUnmanagedWorkload(ctx context.Context, req admission.Request) admission.Response {
	if denial, isDenied := w.denyNewHookPod(ctx, req); isDenied {
		return denial
	}
	allowed := admission.Allowed("")
	var workload anyWorkload
	if err := json.Unmarshal(req.Object.Raw, &workload); err != nil {
		return responseToUndecodable(req, &workload, err)
	}
	if canBeSource(req.Kind.Kind) && workload.Metadata.Labels[v1alpha2.TemplateOfLabel] != "" {
		return allowed
	}
	if formerReleaseOf(workload.Metadata.Annotations, workload.isStopped()) != "" {
		return allowed // it does not run, and DeploymentWebhook says so
	}
	if workload.isHeldHook() {
		return allowed
	}

	var policies v1alpha2.ApprovalPolicyList
	if err := w.Reader.List(ctx, &policies, client.UnsafeDisableDeepCopy); err != nil {
		log.FromContext(ctx).Error(err, "Cannot list ApprovalPolicies")
		return allowed
	}
	rules := unmanaged.RulesOf(policies.Items, req.Namespace)
	verdict := rules.Judge(workload.podSpec())
	if !verdict.Denied() && w.testsActiveVersion(ctx, req, &workload) {
		return allowed.WithWarnings(kindAndName(req) + " is a hook that runs without approval, and reaches the active version. " +
			"That is the old one until the promotion. " +
			"To test the new version, name a post-upgrade Job in spec.checks.postPromotion[].jobRef")
	}
	if verdict.Allowed {
		return allowed
	}

	release := w.releaseOfRun(ctx, req.Namespace, &workload)
	if verdict.Denied() && replacesPods(req, &workload) {
		return admission.Denied(fmt.Sprintf("You cannot change the Pods of %s: "+
			"Kubernetes would terminate the running ones, and the ApprovalPolicies deny the new ones.\n"+
			"First ask the platform team for an exception in spec.unmanagedWorkloads that allows the new Pods.", kindAndName(req)))
	}
	if verdict.Denied() && req.Operation == admissionv1.Update && w.Now().Before(rules.AdoptionUntil) {
		return allowed.WithWarnings(kindAndName(req) + " belongs to no Release yet. During the adoption, its new Pods start without " +
			"approval if they run the same containers as before, and are denied otherwise")
	}
	warning := unmanagedWorkloadWarning(req, &workload, verdict, release)
	if req.Operation == admissionv1.Create && req.Kind.Kind != "Job" {
		warning += w.describeServicesOf(ctx, req.Namespace, workload.Spec.Template, verdict.Denied())
	}
	return allowed.WithWarnings(warning)
}

// testsActiveVersion reports whether a hook calls an application whose upgrade may still wait for its promotion.
func (w *Webhook) testsActiveVersion(ctx context.Context, req admission.Request, workload *anyWorkload) bool {
	isTest := hook.IsTest(&workload.Metadata) || hook.TimeOf(&workload.Metadata) == hook.AfterUpgrade
	if !isTest || w.Live == nil {
		return false
	}
	ctx, cancel := forOptionalReads(ctx)
	defer cancel()
	for rel, err := range firstReleasesIn(ctx, w.Live, req.Namespace, paging.AnyVersion()) {
		if err != nil {
			break // a list that has failed or is incomplete costs only a warning
		}
		// A post-upgrade hook can be faster than the status. helm test runs whenever its user wants.
		if rel.Status.Candidate != nil || !hook.IsTest(&workload.Metadata) {
			return true
		}
	}
	return false
}

// warnOfDeniedCronJobs is for an adoption, which tolerates only the Pods that ran at its start. A CronJob usually has none.
func (w *Webhook) warnOfDeniedCronJobs(ctx context.Context, r *request) error {
	cronJobs := slices.DeleteFunc(r.newReferences(), func(ref v1alpha2.WorkloadSpec) bool { return ref.Kind != v1alpha2.CronJobKind })
	if !r.isCreate() || len(cronJobs) == 0 {
		return nil
	}
	var policies v1alpha2.ApprovalPolicyList
	if err := w.Reader.List(ctx, &policies, client.UnsafeDisableDeepCopy); err != nil {
		return fmt.Errorf("list ApprovalPolicies: %w", err)
	}
	rules := unmanaged.RulesOf(policies.Items, r.new.Namespace)
	if !w.Now().Before(rules.AdoptionUntil) {
		return nil
	}
	for _, workload := range w.specWithSources(ctx, r, cronJobs).Workloads {
		if workload.Kind == v1alpha2.CronJobKind && !workload.Unread && rules.Judge(&workload.Pod().Spec).Denied() {
			r.warn("%s", unmanaged.DescribeDeniedCronJob(workload.Source))
		}
	}
	return nil
}

// warnOfDeniedFormerWorkloads is for a Release that stops listing a Deployment that cannot run without it. A deployment tool prunes
// objects last, so the webhook cannot know whether the team keeps that Deployment.
func (w *Webhook) warnOfDeniedFormerWorkloads(ctx context.Context, r *request) error {
	if r.isCreate() {
		return nil
	}
	removed := referencesOnlyIn(r.old, r.new)
	if len(removed) == 0 || w.Live == nil {
		return nil
	}
	var policies v1alpha2.ApprovalPolicyList
	if err := w.Reader.List(ctx, &policies, client.UnsafeDisableDeepCopy); err != nil {
		return fmt.Errorf("list ApprovalPolicies: %w", err)
	}
	rules := unmanaged.RulesOf(policies.Items, r.new.Namespace)

	ctx, cancel := forOptionalReads(ctx)
	defer cancel()
	for _, ref := range removed {
		source := &appsv1.Deployment{}
		key := client.ObjectKey{Namespace: r.new.Namespace, Name: ref.Source}
		if ref.Kind != v1alpha2.Deployment || w.Live.Get(ctx, key, source) != nil {
			continue
		}
		if rules.Judge(&source.Spec.Template.Spec).Denied() {
			r.warn("Deployment %s stops with the promotion, and its Services lose their Pods, "+
				"because a policy denies them without a Release. "+
				"If you still need it, keep it in spec.workloads, or ask the platform team for an exception", ref.Source)
		}
	}
	return nil
}

// describeServicesOf returns a sentence with the Services that wait for the Pods of a template, or is empty. template can be nil.
// A Service that a Release routes, for example one that a rollback has left over, waits even if the Pods may run.
func (w *Webhook) describeServicesOf(ctx context.Context, namespace string, template *corev1.PodTemplateSpec, isDenied bool) string {
	if template == nil || w.Live == nil {
		return ""
	}
	ctx, cancel := forOptionalReads(ctx)
	defer cancel()

	matches := func(selector map[string]string) bool {
		return len(selector) > 0 && labels.SelectorFromValidatedSet(selector).Matches(labels.Set(template.Labels))
	}
	var names []string
	for svc, err := range paging.List[*corev1.Service](ctx, w.Live, &corev1.ServiceList{}, chartLimits, client.InNamespace(namespace)) {
		if err != nil {
			break // a list that has failed or is incomplete costs only a warning
		}
		selectsPods := !isDenied && matches(svc.Spec.Selector)
		if matches(servicespec.Selector(svc)) && !selectsPods {
			names = append(names, "Service "+svc.Name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	if !isDenied {
		return ". Until a promotion, it gets no traffic from " + wording.Few(names, 3)
	}
	return ". Its Pods are needed by " + wording.Few(names, 3)
}

// unmanagedWorkloadWarning says what happens to a workload that the policies do not allow, and what to do instead. release is
// the result of releaseOfRun.
func unmanagedWorkloadWarning(req admission.Request, workload *anyWorkload, verdict unmanaged.Verdict, release string) string {
	name := kindAndName(req)
	result := "it runs without approval"
	if verdict.DeniedBy != "" {
		result = "it cannot run (ApprovalPolicy " + verdict.DeniedBy + ")"
	}
	const ask = "ask the platform team for an exception"
	hookTime := hook.TimeOf(&workload.Metadata)
	canWait := req.Kind.Kind == "Job" && (hookTime == hook.BeforeUpgrade || hookTime == hook.AfterUpgrade)

	switch {
	case release != "":
		return fmt.Sprintf("%s comes from a CronJob whose template may not be approved yet, so %s. "+
			"To run the approved Job: kubectl countersign run %s -n %s", name, result, release, req.Namespace)
	case verdict.Insecure != "":
		return fmt.Sprintf("%s has an exception, but starts no Pod, "+
			"because it does not meet the Pod Security level of the ApprovalPolicies: %.400s", name, verdict.Insecure)
	case verdict.Exception != "":
		return fmt.Sprintf("%s belongs to no Release, so %s. Exception %s lacks %.100q in %s",
			name, result, verdict.Exception, verdict.Value, verdict.Field)
	case canBeSource(req.Kind.Kind) && req.Operation == admissionv1.Create && application.Of(&workload.Metadata) != "":
		return fmt.Sprintf("%s is new, and first waits for a Release to name it in spec.workloads. Otherwise, %s", name, result)
	case canBeSource(req.Kind.Kind):
		return fmt.Sprintf("%s belongs to no Release yet, so %s. Name it in spec.workloads of a Release, or %s", name, result, ask)
	case hookTime != hook.NoHook && !canWait:
		return fmt.Sprintf("%s is a hook that no Release can hold, so %s. Turn it off, or %s", name, result, ask)
	case req.Kind.Kind == "Job" && hook.IsOrdinaryJobOfChart(&workload.Metadata):
		return fmt.Sprintf("%s is new, and first waits for a Release to name it in spec.prePromotionJobs. Otherwise, %s",
			name, result)
	case req.Kind.Kind == "Job" && hookTime == hook.BeforeUpgrade:
		return fmt.Sprintf("%s belongs to no Release, so %s. "+
			"Name it in a jobRef in spec.prePromotionJobs, unless spec.immediateHooks names it", name, result)
	case req.Kind.Kind == "Job":
		return fmt.Sprintf("%s belongs to no Release, so %s. Name it in a jobRef in spec.prePromotionJobs, or %s", name, result, ask)
	}
	return fmt.Sprintf("%s belongs to no Release, so %s. "+
		"A Release can run only Deployments, StatefulSets and CronJobs: use one of these, or %s", name, result, ask)
}

func canBeSource(kind string) bool {
	return kind == "Deployment" || kind == "StatefulSet" || kind == "CronJob"
}

// kindAndName names the object of a request in a message. An object with generateName has no name yet.
func kindAndName(req admission.Request) string {
	return strings.TrimSpace(req.Kind.Kind + " " + req.Name)
}

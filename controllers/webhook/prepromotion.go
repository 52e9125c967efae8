// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"gomodules.xyz/jsonpatch/v2"
	admissionv1 "k8s.io/api/admission/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/revision/digest"
	"github.com/countersign/countersign/internal/revision/prepromotion"
	"github.com/countersign/countersign/internal/revision/resolved"
	"github.com/countersign/countersign/internal/workload/hook"
	"github.com/countersign/countersign/internal/workload/unmanaged"
)

// JobPath is the URL path of the webhook for new Jobs.
const JobPath = "/mutate-batch-v1-job"

// HandleJob signs who creates a Job of an application, and holds it if a jobRef names it. See package hook.
//
// It denies a pre-upgrade hook that the Release of its application does not name. See judgeNewHook.
//
// It also holds any other such Job whose Pods a policy denies. The deployment tool would wait for that Job until it times out, and the
// Release that names the hook may be later in the same apply.
// See https://helm.sh/docs/topics/charts_hooks/
func (w *Webhook) HandleJob(ctx context.Context, req admission.Request) admission.Response {
	job := &batchv1.Job{}
	if err := json.Unmarshal(req.Object.Raw, job); err != nil {
		return admission.Denied(fmt.Sprintf("You cannot create this Job, because the webhook cannot decode it: %v.", err))
	}
	job.Namespace = req.Namespace
	if hook.TimeOf(job) == hook.AtOtherEvents {
		return w.handleHookOfOtherEvent(ctx, job)
	}
	search := referenceSearch{live: w.Live, namespace: job.Namespace, job: cmp.Or(job.Name, job.GenerateName)}
	reference, err := search.findReference(ctx)
	if reference == nil && !hook.IsOfApplication(job) {
		return admission.Allowed("")
	}
	if err != nil {
		return retryHookLater("Job", search.job, err)
	}
	problem := w.findHookProblem(ctx, job)
	if reference != nil && problem != "" {
		return admission.Denied(fmt.Sprintf("You cannot use this Job as %s of Release %s.\n%s.", reference.use, reference.release, problem))
	}

	policy := w.findDenyingPolicy(ctx, job)
	var verdict hookVerdict
	if reference == nil && (policy == "" || problem == "") { // with both, no entry would help
		verdict, err = w.judgeNewHook(ctx, req, newHook{Job: job, kind: string(v1alpha2.JobKind), policy: policy, problem: problem})
		if err != nil {
			return retryHookLater("Job", search.job, err)
		}
	}

	held := job.DeepCopy()
	var warnings []string
	switch {
	case verdict.denial != "":
		return admission.Denied(verdict.denial)
	case verdict.heldFor != "":
		hook.Hold(held)
		warnings = append(warnings, fmt.Sprintf("Job %s does not run now, because a promoted revision of Release %s has a jobRef for it. "+
			"A rollback runs no such Job. For a new revision, name it in spec.prePromotionJobs or spec.immediateHooks",
			search.job, verdict.heldFor))
	case reference != nil:
		hook.Hold(held)
		if hook.TimeOf(job) == hook.AfterUpgrade && !reference.use.IsCheck {
			warnings = append(warnings, hook.RunsEarlier(job.Name))
		}
		if hook.TimeOf(job) == hook.NoHook {
			warnings = append(warnings, fmt.Sprintf("Job %s completes without a Pod. Release %s runs it after the approval",
				search.job, reference.release))
		}
	case problem != "" && hook.TimeOf(job) == hook.NoHook: // handleUnmanagedWorkload says if it cannot run
	case policy != "" && problem != "":
		return admission.Denied(fmt.Sprintf("You cannot run hook %s, because ApprovalPolicy %s denies its Pods, "+
			"and no jobRef can run it.\n%s.", job.Name, policy, problem))
	case policy != "":
		hook.Hold(held)
		warnings = append(warnings, fmt.Sprintf("Job %s does not run now, because ApprovalPolicy %s denies its Pods. "+
			"It runs after the approval if a jobRef in spec.prePromotionJobs of a Release names it", search.job, policy))
	}

	receiptText, err := w.signHook(ctx, req, job)
	patch, err := patchWithReceipt(job, editableCopy(held.Annotations), receiptText, err)
	if held.Annotations[v1alpha2.HookAnnotation] != "" {
		patch = append(patch,
			jsonpatch.NewOperation("add", "/spec/parallelism", held.Spec.Parallelism),
			jsonpatch.NewOperation("add", "/spec/completions", held.Spec.Completions),
			jsonpatch.NewOperation("add", "/spec/completionMode", held.Spec.CompletionMode),
			jsonpatch.NewOperation("add", "/spec/suspend", held.Spec.Suspend),
		)
	}
	return allowConfig(ctx, req, admission.Patched("", patch...).WithWarnings(warnings...), err)
}

// denyNewHookPod applies judgeNewHook to a hook that is a bare Pod. isDenied is false for each other request.
func (w *Webhook) denyNewHookPod(ctx context.Context, req admission.Request) (response admission.Response, isDenied bool) {
	var pod corev1.Pod
	if req.Kind.Kind != "Pod" || req.Operation != admissionv1.Create || json.Unmarshal(req.Object.Raw, &pod) != nil {
		return response, false
	}
	job := &batchv1.Job{ObjectMeta: pod.ObjectMeta}
	job.Namespace = req.Namespace
	job.Spec.Template.Spec = pod.Spec
	if !hook.NeedsName(job) || w.findDenyingPolicy(ctx, job) != "" { // the admission policy denies such a Pod
		return response, false
	}
	verdict, err := w.judgeNewHook(ctx, req, newHook{Job: job, kind: "Pod", problem: "For that, turn it into a Job"})
	if err != nil {
		return retryHookLater("Pod", pod.Name, err), true
	}
	return admission.Denied(verdict.denial), verdict.denial != ""
}

// handleHookOfOtherEvent keeps Helm or Argo CD from waiting for a hook whose Pods a policy denies. A rollback or an uninstall goes on
// without the hook. A test must not pass without running, so the webhook denies it.
// See https://helm.sh/docs/topics/charts_hooks/
func (w *Webhook) handleHookOfOtherEvent(ctx context.Context, job *batchv1.Job) admission.Response {
	policy := w.findDenyingPolicy(ctx, job)
	if policy == "" {
		return admission.Allowed("")
	}
	message := fmt.Sprintf("Hook %s does not run, because ApprovalPolicy %s denies its Pods. "+
		"If you need it, ask the platform team for an exception in spec.unmanagedWorkloads", job.Name, policy)
	if hook.IsTest(job) {
		return admission.Denied(message + ".")
	}
	job.Annotations[v1alpha2.HookAnnotation] = hook.Completed
	return admission.Patched("",
		jsonpatch.NewOperation("add", "/metadata/annotations", job.Annotations),
		jsonpatch.NewOperation("add", "/spec/parallelism", 0),
		jsonpatch.NewOperation("add", "/spec/completions", 0),
	).WithWarnings(message)
}

// findHookProblem is hook.Problem. Without an answer about the ServiceAccount, the status shows that problem later.
func (w *Webhook) findHookProblem(ctx context.Context, job *batchv1.Job) string {
	ctx, cancel := forOptionalReads(ctx)
	defer cancel()
	account := hook.AccountOf(job)
	_ = w.Live.Get(ctx, client.ObjectKeyFromObject(account), account)
	return hook.Problem(job, account)
}

// findDenyingPolicy returns a policy that has no exception for the Pods of a Job, or an empty string.
func (w *Webhook) findDenyingPolicy(ctx context.Context, job *batchv1.Job) string {
	var policies v1alpha2.ApprovalPolicyList
	if err := w.Reader.List(ctx, &policies, client.UnsafeDisableDeepCopy); err != nil {
		return ""
	}
	return unmanaged.RulesOf(policies.Items, job.Namespace).Judge(&job.Spec.Template.Spec).DeniedBy
}

// signHook returns the receipt of a new hook.
func (w *Webhook) signHook(ctx context.Context, req admission.Request, job *batchv1.Job) (string, error) {
	content, err := hook.Content(job)
	if err != nil || isDryRun(req) {
		return "", err
	}
	config := ConfigWebhook{Signer: w.Signer, Logins: w.Logins, Cluster: w.Cluster, Reader: w.Reader}
	return config.signChange(ctx, req, v1alpha2.JobKind, job, "", "", configcopy.Change{Hash: hook.Hash(content)})
}

// newHookRefs returns the hooks that the previous spec does not name.
func (r *request) newHookRefs() (refs []*v1alpha2.HookRef) {
	for _, use := range r.new.Spec.HookUses() {
		hasSameHook := func(old v1alpha2.HookUse) bool { return old.JobRef.Name == use.JobRef.Name }
		if r.old == nil || !slices.ContainsFunc(r.old.Spec.HookUses(), hasSameHook) {
			refs = append(refs, use.JobRef)
		}
	}
	return refs
}

// checkHooks denies a new pre-promotion Job if its hook exists and is not usable as one. HandleJob and the status find the
// other such Jobs.
func (w *Webhook) checkHooks(ctx context.Context, r *request) error {
	if w.Live == nil {
		return nil
	}
	ctx, cancel := forOptionalReads(ctx)
	defer cancel()
	for _, ref := range r.newHookRefs() {
		job := &batchv1.Job{}
		if strings.HasSuffix(ref.Name, "*") || w.Live.Get(ctx, client.ObjectKey{Namespace: r.new.Namespace, Name: ref.Name}, job) != nil {
			continue
		}
		if problem := w.findHookProblem(ctx, job); problem != "" {
			return deny("Spec", "You cannot use this Job in a jobRef of Release %s.\n%s.", r.new.Name, problem)
		}
		if hook.TimeOf(job) == hook.AfterUpgrade && !r.new.Spec.UseOfHook(job.Name).IsCheck {
			r.warn("%s", hook.RunsEarlier(job.Name))
		}
	}
	return nil
}

// checkJobContainers rejects a command that could run in several containers. Naming the container is right for each version of the
// Deployment, so it makes no difference whether the deployment tool changes that Deployment later. A rollback to an earlier spec
// always works.
func (w *Webhook) checkJobContainers(ctx context.Context, r *request) error {
	needsDefault := func(job v1alpha2.PrePromotionJob) bool { return job.IsCommand() && job.Container == "" }
	if !r.revisionChanged || !slices.ContainsFunc(r.new.Spec.PrePromotionJobs, needsDefault) {
		return nil
	}
	specHash, _ := digest.SpecHash(r.new.Spec) // checkSpec denies what has no hash
	hasSpec := func(promoted *v1alpha2.RevisionStatus) bool { return promoted.SpecHash == specHash }
	if r.old != nil && slices.ContainsFunc(r.old.Status.PromotedRevisions(), hasSpec) {
		return nil
	}

	spec := inlineSpec(r.new)
	deployments := slices.DeleteFunc(r.new.References(), func(ref v1alpha2.WorkloadSpec) bool {
		runsJob := func(job v1alpha2.PrePromotionJob) bool {
			return needsDefault(job) && prepromotion.Workload(spec, &job) == spec.Workload(ref.Name)
		}
		return !slices.ContainsFunc(r.new.Spec.PrePromotionJobs, runsJob)
	})
	if problems := prepromotion.Ambiguous(w.specWithSources(ctx, r, deployments)); len(problems) > 0 {
		return deny("Spec", "The spec of Release %s is not valid:%s", r.new.Name, bulletList(problems))
	}
	return nil
}

// ambiguousJobWarnings is for a Deployment that gains a container. The same apply may name the container in the Release next, so the
// webhook cannot reject the Deployment.
func ambiguousJobWarnings(rel *v1alpha2.Release, sent client.Object) (warnings []string) {
	var objects resolved.Objects
	objects.AddSource(sent)
	for _, problem := range prepromotion.Ambiguous(resolved.From(rel, objects)) {
		warnings = append(warnings, fmt.Sprintf("Release %s cannot start this version yet: %s", rel.Name, problem))
	}
	return warnings
}

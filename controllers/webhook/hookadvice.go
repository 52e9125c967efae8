// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	patching "github.com/evanphx/json-patch/v5"
	"gomodules.xyz/jsonpatch/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/workload/application"
	"github.com/countersign/countersign/internal/workload/hook"
)

// An entry in the manifests cannot name a new hook in time, because each tool stops at the denied hook before it applies the Release. So
// the denial has a command that adds the entry in the cluster. A selective sync is no alternative: Argo CD would then complete the commit
// by self-healing, which skips hooks. See https://argo-cd.readthedocs.io/en/stable/user-guide/selective_sync/

// hookFieldManager is the field manager of that command.
const hookFieldManager = "countersign-hooks"

// disownHookEntries returns the patch that leaves the entry of that command without an owner. Otherwise, server-side apply in Helm 4 and
// Flux could neither change the entry without a conflict, nor remove it in a rollback.
func disownHookEntries(r *request) []jsonpatch.Operation {
	for i, entry := range r.new.ManagedFields {
		if entry.Manager == hookFieldManager && fieldManagerOf(r.req) == hookFieldManager {
			return []jsonpatch.Operation{jsonpatch.NewOperation("remove", fmt.Sprint("/metadata/managedFields/", i), nil)}
		}
	}
	return nil
}

// The manifests often have an entry for the hook already, under another name. Server-side apply would keep both entries, and the hook
// would run twice. withoutSupersededEntry returns the request without the entry of the command, and the patch that removes it.
func withoutSupersededEntry(r *request) (*request, []jsonpatch.Operation, error) {
	position := slices.IndexFunc(r.new.Spec.PrePromotionJobs, r.supersedes)
	if position < 0 {
		return r, nil, nil
	}
	operations := []jsonpatch.Operation{jsonpatch.NewOperation("remove", fmt.Sprint("/spec/prePromotionJobs/", position), nil)}
	text, _ := json.Marshal(operations) // it has only strings
	patch, err := patching.DecodePatch(text)
	req := r.req
	if err == nil {
		req.Object.Raw, err = patch.Apply(req.Object.Raw)
	}
	if err == nil {
		r, err = newRequest(req)
	}
	if err != nil {
		return nil, nil, err
	}
	r, more, err := withoutSupersededEntry(r)
	return r, append(operations, more...), err
}

// supersedes reports whether the request adds another jobRef for the hook of an entry that has no field manager.
func (r *request) supersedes(entry v1alpha2.PrePromotionJob) bool {
	if r.isCreate() || entry.JobRef == nil {
		return false
	}
	hasName := func(name string) func(v1alpha2.HookUse) bool {
		return func(use v1alpha2.HookUse) bool { return use.Name == name }
	}
	before := r.old.Spec.HookUses()
	isNewEntryForHook := func(use v1alpha2.HookUse) bool {
		overlaps := use.JobRef.Matches(entry.JobRef.Name) || entry.JobRef.Matches(use.JobRef.Name)
		return overlaps && !slices.ContainsFunc(before, hasName(use.Name))
	}
	ownsEntry := func(manager metav1.ManagedFieldsEntry) bool {
		var fields struct {
			Spec struct {
				Jobs map[string]json.RawMessage `json:"f:prePromotionJobs"`
			} `json:"f:spec"`
		}
		isRead := manager.FieldsV1 != nil && json.NewDecoder(manager.FieldsV1.GetRawReader()).Decode(&fields) == nil
		return isRead && fields.Spec.Jobs[fmt.Sprintf(`k:{"name":%q}`, entry.Name)] != nil
	}
	isSuperseded := slices.ContainsFunc(before, hasName(entry.Name)) && slices.ContainsFunc(r.new.Spec.HookUses(), isNewEntryForHook)
	return isSuperseded && len(r.new.ManagedFields) > 0 && !slices.ContainsFunc(r.new.ManagedFields, ownsEntry)
}

// describeNewHook returns the denial of a hook.
func describeNewHook(h newHook, rel *v1alpha2.Release, now time.Time) string {
	why := fmt.Sprintf("it would run before the approval, and Release %s does not name it", rel.Name)
	if h.policy != "" {
		why = fmt.Sprintf("ApprovalPolicy %s denies its Pods, and no jobRef of Release %s names it", h.policy, rel.Name)
	}
	lines := []string{
		fmt.Sprintf("You cannot run hook %s %s, because %s.", h.kind, h.name(), why),
		"The hook is created before the Release is applied. So name it with one command, " +
			"add the same entry to the Release in your manifests, and deploy again.",
	}

	pattern := hook.NamePattern(h.Name, h.GenerateName)
	if h.problem == "" {
		entry := v1alpha2.PrePromotionJob{Name: unusedJobName(&rel.Spec, pattern), JobRef: &v1alpha2.HookRef{Name: pattern}}
		lines = append(lines, "To run it after the approval, like a migration:",
			"  "+appendCommand(rel, "prePromotionJobs", len(rel.Spec.PrePromotionJobs), entry))
	} else {
		lines = append(lines, "No jobRef can run it after the approval. "+h.problem+".")
	}
	if h.policy == "" {
		lines = append(lines, "To run it immediately, like a backup, or for a revert or a new Secret value:",
			"  "+appendCommand(rel, "immediateHooks", len(rel.Spec.ImmediateHooks), pattern))
	} else {
		lines = append(lines, "To run it immediately, it also needs an exception in spec.unmanagedWorkloads from the platform team.")
	}
	if strings.HasSuffix(pattern, "*") {
		lines = append(lines, "If "+pattern+" also matches another hook, use a longer name: a jobRef runs only one Job.")
	} else {
		lines = append(lines, "If the end of its name changes with each upgrade, replace that end with *.")
	}

	switch helmRelease := h.Labels[application.HelmReleaseLabel]; {
	case h.Annotations[application.ArgoAnnotation] != "":
		// A retry of the earlier commit would replace the list, and so drop a jobRef after its hook was held.
		lines = append(lines, "In Argo CD, first terminate a sync that is still retrying, and sync the whole application at the end.")
	case helmRelease != "":
		lines = append(lines, "If Flux has given up, and you have no further commit:", fmt.Sprintf(
			"  kubectl annotate helmrelease %s -n %s --overwrite reconcile.fluxcd.io/requestedAt=%d reconcile.fluxcd.io/forceAt=%[3]d",
			helmRelease, h.Labels[application.HelmReleaseNamespaceLabel], now.Unix()))
	}
	return strings.Join(lines, "\n")
}

// appendCommand returns the command that adds an entry to a list of the spec with some length.
func appendCommand(rel *v1alpha2.Release, field string, length int, entry any) string {
	operation := jsonpatch.NewOperation("add", "/spec/"+field+"/-", entry)
	if length == 0 {
		operation = jsonpatch.NewOperation("add", "/spec/"+field, []any{entry})
	}
	patch, _ := json.Marshal([]jsonpatch.Operation{operation}) // the entries have only strings and booleans
	return fmt.Sprintf("kubectl patch release %s -n %s --field-manager=%s --type=json -p '%s'",
		rel.Name, rel.Namespace, hookFieldManager, patch)
}

// maxJobNameLength is the limit of the CRD for the name of a pre-promotion Job.
const maxJobNameLength = 40

// unusedJobName returns the name of a new pre-promotion Job for a hook.
func unusedJobName(spec *v1alpha2.ReleaseSpec, pattern string) string {
	label := strings.Trim(strings.NewReplacer(".", "-", "*", "").Replace(pattern), "-")
	name := v1alpha2.ShortName(label, pattern, "", maxJobNameLength)
	isTaken := func(job v1alpha2.PrePromotionJob) bool { return job.Name == name }
	for number := 2; slices.ContainsFunc(spec.PrePromotionJobs, isTaken); number++ {
		name = v1alpha2.ShortName(fmt.Sprint(label, "-", number), fmt.Sprint(pattern, number), "", maxJobNameLength)
	}
	return name
}

// retryHookLater is for a hook whose required reads did not finish.
func retryHookLater(kind, name string, err error) admission.Response {
	return retryLater(fmt.Sprintf("You cannot run %s %s now, because the API server does not say "+
		"whether it has to wait for an approval: %v.", kind, name, err))
}

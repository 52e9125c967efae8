// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/countersign/countersign/controllers/rules/chart/budget"
	"github.com/countersign/countersign/controllers/rules/explain/summary"
	"gomodules.xyz/jsonpatch/v2"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

// These are the URL paths of the webhooks for objects that a chart has beside its workloads. Neither webhook refuses a request.
const (
	BudgetPath   = "/mutate-policy-v1-poddisruptionbudget"
	DeletionPath = "/warn-of-deletion"
)

// HandleBudget gives a PodDisruptionBudget the selector from package budget.
func HandleBudget(_ context.Context, req admission.Request) admission.Response {
	var sent policyv1.PodDisruptionBudget
	if err := json.Unmarshal(req.Object.Raw, &sent); err != nil {
		return admission.Allowed("")
	}
	selector := budget.Selector(&sent)
	if equality.Semantic.DeepEqual(selector, sent.Spec.Selector) {
		return admission.Allowed("")
	}
	return admission.Patched("", jsonpatch.NewOperation("add", "/spec/selector", selector))
}

// handleDeletion warns if a promoted revision needs an object. An upgrade deletes what the new chart no longer has, but the
// old version keeps serving until people have approved the new one.
func (w *Webhook) handleDeletion(ctx context.Context, req admission.Request) admission.Response {
	ctx, cancel := context.WithTimeout(ctx, apiServerTimeout/2)
	defer cancel()
	for rel, err := range firstReleasesIn(ctx, w.Live, req.Namespace) {
		if err != nil {
			break // a list that has failed or is incomplete costs only a warning
		}
		for _, object := range rel.Status.RequiredObjects {
			if object.Kind != req.Kind.Kind || object.Name != req.Name || rel.DeletionTimestamp != nil {
				continue
			}
			return admission.Allowed("").WithWarnings(fmt.Sprintf(
				"Release %s still needs this object: %s. Unless you are uninstalling, create it again. "+
					"To keep it next time, annotate it with helm.sh/resource-policy=keep, or turn off pruning for it",
				rel.Name, summary.DescribeMissingObject(object)))
		}
	}
	return admission.Allowed("")
}

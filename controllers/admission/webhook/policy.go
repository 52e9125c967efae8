// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/configcopy"
	"github.com/countersign/countersign/controllers/rules/identity"
	"github.com/countersign/countersign/controllers/rules/receipt"
	"github.com/countersign/countersign/controllers/rules/record"
	admissionv1 "k8s.io/api/admission/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

// PolicyPath is the URL path of the webhook for ApprovalPolicies.
const PolicyPath = "/mutate-countersign-dev-v1alpha1-approvalpolicy"

// MaxPolicies is how many ApprovalPolicies a cluster can have. The webhook keeps all of them in
// memory. The admission policy releases-and-policies-stay-usable limits the size of each.
const MaxPolicies = 300

// PolicyWebhook refuses an ApprovalPolicy with mistakes, so that its owners learn about them early.
// It also limits the number of policies. The approval gate does not depend on it, because an invalid
// policy blocks all promotions anyway. For the AuditRecord of the policy, it signs who changes the spec.
type PolicyWebhook struct {
	// Reader lists the other ApprovalPolicies.
	Reader client.Reader
	// Now returns the time.
	Now     func() time.Time
	Signer  *receipt.Signer
	Logins  identity.Logins
	Cluster string
}

// Handle reviews one request.
func (w *PolicyWebhook) Handle(ctx context.Context, req admission.Request) admission.Response {
	response, reason := w.handle(ctx, req)
	count(ofPolicies, req, response, reason)
	return response
}

//guard:i1
func (w *PolicyWebhook) handle(ctx context.Context, req admission.Request) (admission.Response, string) {
	var was, now v1alpha1.ApprovalPolicy
	if err := decode(req, "ApprovalPolicy", &was, &now); err != nil {
		return admission.Errored(http.StatusBadRequest, err), "Malformed"
	}
	var others v1alpha1.ApprovalPolicyList
	if err := w.Reader.List(ctx, &others); err != nil {
		return admission.Errored(http.StatusInternalServerError, fmt.Errorf("list ApprovalPolicies: %w", err)), "Error"
	}
	if req.Operation == admissionv1.Create && len(others.Items) >= MaxPolicies {
		return admission.Denied(fmt.Sprintf("You cannot create another ApprovalPolicy, because the cluster has %d, which is the limit.\nAdd the namespaces to an existing policy, or delete a policy that nobody needs.\nTo stop all releases, set spec.changeFreeze of an existing policy.", len(others.Items))), "TooMany"
	}
	var had []string
	if len(req.OldObject.Raw) > 0 {
		had = approval.Problems(approval.FromSpec(was.Name, was.Spec), w.Now())
	}
	policy := approval.FromSpec(now.Name, now.Spec)
	var invalid, warnings []string
	for _, problem := range approval.Problems(policy, w.Now()) {
		// In an incident, people must be able to add a change freeze to a policy that already has
		// mistakes.
		if slices.Contains(had, problem) {
			warnings = append(warnings, "This policy blocks all promotions: "+problem)
		} else {
			invalid = append(invalid, problem)
		}
	}
	if len(invalid) > 0 {
		log.FromContext(ctx).Info("Refused a policy", "policy", now.Name, "user", req.UserInfo.Username)
		return admission.Denied(fmt.Sprintf("ApprovalPolicy %s would block all promotions:%s", now.Name, items(invalid))), "Unsatisfiable"
	}
	warnings = append(warnings, approval.Unsatisfiable([]approval.Policy{policy}, approval.Subject{})...)
	if policy.Attestations != nil && len(policy.Rules) > 0 && len(policy.Persons) == 0 {
		warnings = append(warnings, "With attestations, only the users in spec.people of a policy can approve; list each approver with their Git accounts, as in github:alice#583231")
	}
	if len(policy.Rules) == 0 && !policy.WithoutApproval && (policy.BreakGlass != nil || len(policy.Programs) > 0) {
		warnings = append(warnings, "This policy has no rules, so its breakGlass and trustedPrograms can only restrict other policies. A group or program counts only if this policy lists it too")
	}
	if freeze := approval.ChangeFreeze([]approval.Policy{policy}); freeze.Reason != "" {
		warnings = append(warnings, freeze.String())
	}
	return w.sign(ctx, req, &was, &now).WithWarnings(warnings...), ""
}

// sign adds the user of a request to the signed changes of a policy, in the same way as for a ConfigMap. It never refuses a write.
//
//guard:i22
func (w *PolicyWebhook) sign(ctx context.Context, req admission.Request, was, now *v1alpha1.ApprovalPolicy) admission.Response {
	text := was.Annotations[v1alpha1.ConfigAuthorsAnnotation]
	var err error
	if (was.Generation == 0 || record.PolicyHash(&was.Spec) != record.PolicyHash(&now.Spec)) && !dryRun(req) {
		now.UID, now.Generation = was.UID, was.Generation+1 // the API server sets these after admission
		text, err = w.Signer.AddConfigAuthors(ctx, text, req.UserInfo.Username, receipt.ConfigAuthors{
			Cluster: w.Cluster, Kind: receipt.PolicyKind, Name: now.Name, PreviousHash: record.PolicyVersion(was),
			Change: configcopy.Change{Hash: record.PolicyVersion(now), Authors: author(req.UserInfo, w.Logins)},
		})
	}
	patch, _ := withAuthors(now, editable(now.Annotations), text, err)
	return admission.Patched("", patch...)
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/apicheck/apianswer"
	"github.com/countersign/countersign/internal/apicheck/apirequest"
)

// CheckTemplatePath is the URL path of the webhook for CheckTemplates.
const CheckTemplatePath = "/validate-countersign-dev-v1alpha2-checktemplate"

// handleCheckTemplate rejects the errors in spec.api that the schema cannot find. The gate does not depend on it, because such a
// CheckTemplate is always inconclusive.
func handleCheckTemplate(_ context.Context, req admission.Request) admission.Response {
	var stored, sent v1alpha2.CheckTemplate
	if err := decodeObjects(req, "CheckTemplate", &stored, &sent); err != nil {
		return admission.Errored(http.StatusBadRequest, err)
	}
	api := sent.Spec.API
	if api == nil {
		return admission.Allowed("")
	}
	problems := apirequest.Problems(api)
	if _, err := apianswer.Compile(api); err != nil {
		problems = append(problems, err.Error())
	}
	if len(problems) > 0 {
		return admission.Denied(fmt.Sprintf("CheckTemplate %s is not valid:%s", sent.Name, bulletList(problems)))
	}
	return admission.Allowed("")
}

// preconditionWarnings names the new preconditions of a policy that cannot pass. The CheckTemplate may come later in the same
// apply, so the webhook cannot reject the policy.
func (w *PolicyWebhook) preconditionWarnings(ctx context.Context, stored, sent *v1alpha2.ApprovalPolicy) (warnings []string) {
	for _, name := range sent.Spec.Requirements.Preconditions {
		if slices.Contains(stored.Spec.Requirements.Preconditions, name) {
			continue
		}
		var template v1alpha2.CheckTemplate
		err := w.Reader.Get(ctx, client.ObjectKey{Name: name}, &template)
		problem := ""
		switch api := template.Spec.API; {
		case apierrors.IsNotFound(err):
			problem = "does not exist yet"
		case err != nil: // it is only for a warning
		case api == nil:
			problem = "is not of the kind api. To require a test, use requirements.checkTemplates"
		case api.Uses(v1alpha2.QueryPods):
			problem = "uses ${pods}, which only a check has"
		case api.Uses(v1alpha2.QueryTicket) && sent.Spec.Requirements.Attestations == nil:
			problem = "queries tickets, and this policy lacks requirements.attestations"
		}
		if problem != "" {
			warnings = append(warnings, "Candidates will wait for precondition "+name+", because its CheckTemplate "+problem)
		}
	}
	return warnings
}

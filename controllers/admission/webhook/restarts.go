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

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/identity"
	"github.com/countersign/countersign/controllers/rules/receipt"
	"github.com/countersign/countersign/controllers/rules/restart"
	"gomodules.xyz/jsonpatch/v2"
	appsv1 "k8s.io/api/apps/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

// RestartPath is the URL path of the webhook for restarts of Deployments.
const RestartPath = "/mutate-apps-v1-restart"

// RestartWebhook turns a change that only restarts Pods into a request to the operator, and leaves the template as it was.
// It does that for trusted programs and, in the Deployment of a workloadRef or of a worker, for people. It refuses nothing:
// workloads-run-as-approved refuses other changes of a color, and other changes of the referenced Deployment make a candidate.
type RestartWebhook struct {
	// Reader lists the ApprovalPolicies.
	Reader client.Reader
	People identity.Rule
	Now    func() time.Time
}

// Handle reviews one request.
//
//guard:i1
func (w *RestartWebhook) Handle(ctx context.Context, req admission.Request) admission.Response {
	var now, was appsv1.Deployment
	var raw struct { // it has the fields of newer versions of Kubernetes too
		Spec struct {
			Template json.RawMessage `json:"template"`
		} `json:"spec"`
	}
	if err := errors.Join(json.Unmarshal(req.Object.Raw, &now), json.Unmarshal(req.OldObject.Raw, &was), json.Unmarshal(req.OldObject.Raw, &raw)); err != nil {
		return allowConfig(ctx, req, admission.Allowed(""), err)
	}
	marks := restart.Marks(&was.Spec.Template, &now.Spec.Template)
	if may, err := w.mayRestart(ctx, req, &was); marks == "" || !may {
		return allowConfig(ctx, req, admission.Allowed(""), err)
	}
	next := restart.Parse(was.Annotations)
	if next.Marks != marks {
		next = restart.Request{User: req.UserInfo.Username, Time: w.Now().UnixMicro(), Marks: marks}
	}
	annotations := editable(now.Annotations)
	annotations[v1alpha1.RestartRequestAnnotation] = next.String()
	operations := append(patchAnnotations(now.Annotations, annotations), jsonpatch.NewOperation("replace", "/spec/template", raw.Spec.Template))
	warning := fmt.Sprintf("The template of Deployment %s stays as it was. Countersign restarts the approved Pods instead", req.Name)
	return allowConfig(ctx, req, admission.Patched("", operations...).WithWarnings(warning), nil)
}

//guard:i2
func (w *RestartWebhook) mayRestart(ctx context.Context, req admission.Request, d *appsv1.Deployment) (bool, error) {
	user, referenced := req.UserInfo.Username, d.Labels[v1alpha1.TemplateOfLabel] != ""
	if !referenced && d.Labels[v1alpha1.ReleaseLabel] == "" || !receipt.IsSafeUser(user) {
		return false, nil
	}
	if (referenced || d.Labels[v1alpha1.PartLabel] != "") && restart.IsFromPerson(w.People, user) {
		return true, nil
	}
	policies, err := policiesOf(ctx, w.Reader, req.Namespace)
	return slices.Contains(approval.TrustedTo(policies, v1alpha1.RestartPods), user), err
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"gomodules.xyz/jsonpatch/v2"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/process/footprint"
	"github.com/countersign/countersign/controllers/rules/configcopy"
	"github.com/countersign/countersign/controllers/rules/digest"
	"github.com/countersign/countersign/controllers/rules/identity"
	"github.com/countersign/countersign/controllers/rules/mirror"
	"github.com/countersign/countersign/controllers/rules/receipt"
	"github.com/countersign/countersign/controllers/rules/resolved"
)

// DeploymentPath is the URL path of the webhook for Deployments and CronJobs.
const DeploymentPath = "/mutate-apps-v1-deployment"

// maxHashed is how many bytes of memory a template can take that the webhook hashes. The operator uses no larger one.
const maxHashed = 512 << 10

// DeploymentWebhook records who changes a Deployment or CronJob in a governed namespace, and keeps those in a workloadRef
// paused or suspended. It keeps their status as package mirror says. It records the authors of all of them, because Helm creates them before their Release. It never
// refuses a request.
type DeploymentWebhook struct {
	// Live finds the Release that names a new object.
	Live client.Reader
	// Reader reads the ApprovalPolicies and the metadata of ReleaseIndexes from a cache.
	Reader       client.Reader
	Signer       *receipt.Signer
	Logins       identity.Logins
	Cluster      string
	OperatorUser string
	Now          func() time.Time
}

// Handle reviews one request. If it cannot record a change, it removes the earlier record, as ConfigWebhook does.
//
//guard:i6
func (w *DeploymentWebhook) Handle(ctx context.Context, req admission.Request) admission.Response {
	ref := v1alpha1.ConfigRef{Kind: cmp.Or(v1alpha1.ConfigKind(req.Kind.Kind), v1alpha1.Deployment), Name: req.Name}
	now, was, creates := blankSource(ref.Kind), blankSource(ref.Kind), len(req.OldObject.Raw) == 0
	err := decode(req, string(ref.Kind), was, now)
	byOperator := req.UserInfo.Username == w.OperatorUser
	if err != nil || req.Namespace == v1alpha1.ProbeNamespace {
		return allowConfig(ctx, req, admission.Allowed(""), err)
	}
	if d, is := now.(*appsv1.Deployment); is && req.SubResource == "status" {
		status := mirror.Status(d, was.(*appsv1.Deployment).Status, w.Now())
		return admission.Patched("", jsonpatch.NewOperation("add", "/status", status))
	}
	if byOperator && ref.Kind == v1alpha1.Deployment {
		return allowConfig(ctx, req, admission.Allowed(""), nil)
	}
	annotations := editable(now.GetAnnotations())
	release := was.GetLabels()[v1alpha1.TemplateOfLabel]
	var lookup error
	if byOperator {
		release = now.GetLabels()[v1alpha1.TemplateOfLabel]
	} else if creates {
		delete(annotations, v1alpha1.RestartRequestAnnotation) // a backup has the request of another user
		release, lookup = releaseOf(ctx, w.Live, req.Namespace, ref)
	}
	operations := hold(now, release)
	if cronJob, is := now.(*batchv1.CronJob); is {
		operations = append(operations, recordSchedule(annotations, cronJob, was, release)...)
	}
	text, changed, err := w.receipt(ctx, req, ref.Kind, now, was)
	patch, err := withAuthors(now, annotations, text, err)
	response := admission.Patched("", append(patch, operations...)...)
	if state, _, held := pause(was); release != "" && held && (changed || ref.Kind == v1alpha1.Deployment && len(operations) > 0) {
		next := "Progress: kubectl get release"
		if !changed { // kubectl rollout restart refuses a paused Deployment, and tells people to resume it
			next = "To restart its Pods: kubectl countersign restart"
		}
		response = response.WithWarnings(fmt.Sprintf("%s %s stays %s, because Release %s runs its template after approval. %s %s -n %s", ref.Kind, req.Name, state, release, next, release, req.Namespace))
	}
	if release != "" && changed {
		warnings, err := w.warnOfSource(ctx, client.ObjectKey{Namespace: req.Namespace, Name: release}, was, now)
		response, lookup = response.WithWarnings(warnings...), errors.Join(lookup, err)
	}
	if release != "" && annotations[v1alpha1.ScheduledAnnotation] != "" && patchesNothing(req, now, was) {
		response = response.WithWarnings(fmt.Sprintf("This patch changes nothing, because CronJob %s is always suspended, and Release %s runs a copy. To suspend that copy: kubectl annotate cronjob %[1]s -n %[3]s %s-",
			req.Name, release, req.Namespace, v1alpha1.ScheduledAnnotation))
	}
	return allowConfig(ctx, req, response, errors.Join(err, lookup))
}

// blankSource returns an empty Deployment or CronJob.
func blankSource(kind v1alpha1.ConfigKind) client.Object {
	if kind == v1alpha1.CronJobKind {
		return &batchv1.CronJob{}
	}
	return &appsv1.Deployment{}
}

// receipt returns the receipt that the object gets, and whether the request changes its content.
//
//guard:i6
func (w *DeploymentWebhook) receipt(ctx context.Context, req admission.Request, kind v1alpha1.ConfigKind, now, was client.Object) (text string, changed bool, err error) {
	after, before := resolved.ContentOf(now), resolved.ContentOf(was)
	if footprint.Of(after) > maxHashed || footprint.Of(before) > maxHashed {
		return "", false, errors.New("the template is too large")
	}
	hash, err := digest.SourceHash(after)
	had, kept := "", was.GetAnnotations()[v1alpha1.ConfigAuthorsAnnotation]
	if len(req.OldObject.Raw) > 0 && err == nil {
		had, err = digest.SourceHash(before)
	}
	if err != nil || had == hash || dryRun(req) {
		return kept, had != hash, err
	}
	recorder := ConfigWebhook{Signer: w.Signer, Logins: w.Logins, Cluster: w.Cluster, Reader: w.Reader}
	text, err = recorder.sign(ctx, req, kind, kept, had, configcopy.Change{Hash: hash})
	return text, true, err
}

// pause says what people call the state in which an object starts nothing, which field has it, and whether it is set.
func pause(o client.Object) (state, path string, held bool) {
	if cronJob, is := o.(*batchv1.CronJob); is {
		return "suspended", "/spec/suspend", ptr.Deref(cronJob.Spec.Suspend, false)
	}
	return "paused", "/spec/paused", o.(*appsv1.Deployment).Spec.Paused
}

// hold returns the patch that pauses and labels the object of a Release. Without a Release, it removes the label.
//
//guard:i1
func hold(o client.Object, release string) (operations []jsonpatch.Operation) {
	if o.GetLabels()[v1alpha1.TemplateOfLabel] != release {
		labels := editable(o.GetLabels())
		if labels[v1alpha1.TemplateOfLabel] = release; release == "" {
			delete(labels, v1alpha1.TemplateOfLabel)
		}
		operations = append(operations, jsonpatch.NewOperation("add", "/metadata/labels", labels))
	}
	if _, path, held := pause(o); release != "" && !held {
		operations = append(operations, jsonpatch.NewOperation("add", path, true))
	}
	return operations
}

// recordSchedule records whether the manifest of a CronJob wants it to run, because hold overwrites that field.
//
// A manifest that begins to suspend the CronJob changes no value, so only the metadata shows it. Server-side apply owns
// the field then: the returned patch takes the field from each manager whose value hold overwrites.
//
//guard:i19
func recordSchedule(annotations map[string]string, now *batchv1.CronJob, was client.Object, release string) (operations []jsonpatch.Operation) {
	for i, entry := range now.ManagedFields {
		var fields struct {
			Spec map[string]json.RawMessage `json:"f:spec"`
		}
		if entry.Operation == metav1.ManagedFieldsOperationApply && entry.FieldsV1 != nil &&
			json.NewDecoder(entry.FieldsV1.GetRawReader()).Decode(&fields) == nil && fields.Spec["f:suspend"] != nil {
			operations = append(operations, jsonpatch.NewOperation("remove", fmt.Sprintf("/metadata/managedFields/%d/fieldsV1/f:spec/f:suspend", i), nil))
		}
	}
	var applied struct{ Spec struct{ Suspend bool } }
	if manifest := now.Annotations[corev1.LastAppliedConfigAnnotation]; manifest != was.GetAnnotations()[corev1.LastAppliedConfigAnnotation] {
		_ = json.Unmarshal([]byte(manifest), &applied) // only kubectl apply and Argo CD write it
	}
	switch suspended := ptr.Deref(now.Spec.Suspend, false); {
	case !suspended && release != "":
		annotations[v1alpha1.ScheduledAnnotation] = "true"
		return operations
	case !suspended || applied.Spec.Suspend || len(operations) > 0:
		delete(annotations, v1alpha1.ScheduledAnnotation)
	}
	return nil
}

// patchesNothing reports whether kubectl patch leaves an object as it is. Admission does not see the patch itself.
func patchesNothing(req admission.Request, now, was client.Object) bool {
	var options metav1.UpdateOptions
	return json.Unmarshal(req.Options.Raw, &options) == nil && options.FieldManager == "kubectl-patch" && equality.Semantic.DeepEqual(now, was)
}

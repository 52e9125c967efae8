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

	"k8s.io/apimachinery/pkg/util/validation"

	"gomodules.xyz/jsonpatch/v2"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/identity"
	"github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/revision/digest"
	"github.com/countersign/countersign/internal/revision/resolved"
	"github.com/countersign/countersign/internal/server/memsize"
	"github.com/countersign/countersign/internal/workload/mirror"
	"github.com/countersign/countersign/internal/workload/restart"
	"github.com/countersign/countersign/internal/workload/statefulset"
)

// DeploymentPath is the URL path of the webhook for Deployments, StatefulSets and CronJobs.
const DeploymentPath = "/mutate-apps-v1-deployment"

// maxHashedBytes is the size of the largest template that the webhook hashes, in bytes of memory. The operator uses no larger template.
const maxHashedBytes = 512 << 10

// DeploymentWebhook signs who changes a Deployment, StatefulSet or CronJob in a governed namespace. It does so for all of these objects,
// because Helm creates them before their Release. It denies only what it cannot read, what exceeds a limit, and requests without an effect.
//
// It also keeps the objects in spec.workloads from starting Pods of their templates, and gives them the status from package mirror.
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

	people identity.Rule
	helm   helmSignaler
}

// Handle reviews one request. If it cannot sign a change, it removes the earlier signature, as ConfigWebhook does.
func (w *DeploymentWebhook) Handle(ctx context.Context, req admission.Request) admission.Response {
	if req.SubResource == "scale" {
		return w.handleScale(ctx, req)
	}
	ref := v1alpha2.ConfigRef{Kind: cmp.Or(v1alpha2.ConfigKind(req.Kind.Kind), v1alpha2.Deployment), Name: req.Name}
	stored := blankSource(ref.Kind)
	sent := blankSource(ref.Kind)
	err := decodeObjects(req, string(ref.Kind), stored, sent)
	if err != nil {
		return responseToUndecodable(req, stored, err)
	}
	if req.Namespace == v1alpha2.ProbeNamespace {
		return allowConfig(ctx, req, admission.Allowed(""), nil)
	}
	if deployment, ok := sent.(*appsv1.Deployment); ok && req.SubResource == "status" {
		status := mirror.Status(deployment, stored.(*appsv1.Deployment), w.Now())
		return admission.Patched("", jsonpatch.NewOperation("add", "/status", status))
	}
	byOperator := req.UserInfo.Username == w.OperatorUser
	set, isStatefulSet := sent.(*appsv1.StatefulSet)
	if isStatefulSet && req.SubResource == "status" {
		return keepCurrentRevision(set, stored.(*appsv1.StatefulSet), byOperator)
	}
	if byOperator && ref.Kind == v1alpha2.Deployment {
		return allowConfig(ctx, req, admission.Allowed(""), nil)
	}

	// Find the Release that has the object in spec.workloads. Only the operator can change the label that names this Release.
	annotations := editableCopy(sent.GetAnnotations())
	release := stored.GetLabels()[v1alpha2.TemplateOfLabel]
	isCreate := len(req.OldObject.Raw) == 0
	if byOperator {
		release = sent.GetLabels()[v1alpha2.TemplateOfLabel]
	} else if isCreate {
		delete(annotations, v1alpha2.RestartRequestAnnotation) // a backup has the request of another user
		// If this fails, handleFirstPods holds the Pods until the operator has paused the object.
		release, _ = releaseOf(ctx, w.Live, req.Namespace, ref)
	}
	deletedHolder := ""
	if isStatefulSet && isCreate && release == "" {
		if holder, exists := holderOf(ctx, w.Live, req.Namespace, req.Name); exists {
			release = holder
		} else if holder != "" && statefulset.WhyUnsupported(set) == "" { // Helm creates the StatefulSet before the Release returns.
			deletedHolder = holder
			annotations[v1alpha2.PausedByAnnotation] = holder
		}
	}

	if why := whyRequestIsFutile(req, stored, sent, release, w.Now); why != "" {
		return admission.Denied(why)
	}
	if isStatefulSet && release != "" {
		if why := describeUnsupported(set, release); why != "" {
			return admission.Denied(why)
		}
		if !byOperator && !isCreate {
			keepOperatorAnnotations(annotations, stored.(*appsv1.StatefulSet))
		}
	}

	// Keep the object from starting Pods, and sign who changes it.
	pausePatch := pauseAndLabel(sent, release)
	if cronJob, ok := sent.(*batchv1.CronJob); ok {
		pausePatch = append(pausePatch, annotateSchedule(annotations, cronJob, stored, release)...)
	}
	receiptText, contentChanged, err := w.receiptFor(ctx, req, ref.Kind, sent, stored)
	former := formerReleaseOf(sent.GetAnnotations(), pauseFieldOf(sent).isSet)
	if isStatefulSet && release == "" && former == "" {
		// A manifest with partition: 0 must not end the hold that a deleted Release has left.
		former = formerReleaseOf(sent.GetAnnotations(), pauseFieldOf(stored).isSet && statefulset.WhyUnsupported(set) == "")
		former = cmp.Or(former, deletedHolder)
		if former != "" {
			pausePatch = append(pausePatch, holdPartition(set))
		}
	}
	if deployment, ok := sent.(*appsv1.Deployment); ok && cmp.Or(release, former) != "" {
		deferReplicas(annotations, stored.(*appsv1.Deployment).Spec.Replicas, deployment.Spec.Replicas, contentChanged)
	}
	annotationsPatch, err := patchWithReceipt(sent, annotations, receiptText, err)
	response := admission.Patched("", append(annotationsPatch, pausePatch...)...)
	if release == "" {
		if former != "" && contentChanged {
			response = response.WithWarnings(leftPausedWarning(ref, client.ObjectKey{Namespace: req.Namespace, Name: former}))
		}
		return allowConfig(ctx, req, response, err)
	}

	if contentChanged {
		if why := describeLimitsOfSource(ctx, w.Live, client.ObjectKey{Namespace: req.Namespace, Name: release}, stored, sent); why != "" {
			return admission.Denied(why)
		}
	}
	response.Patches = append(response.Patches, rebaseManifest(req, stored, sent)...)

	// Tell the user why the request does not have its usual effect.
	releaseKey := client.ObjectKey{Namespace: req.Namespace, Name: release}
	triesToResume := ref.Kind == v1alpha2.Deployment && len(pausePatch) > 0 && pauseFieldOf(stored).isSet
	if triesToResume && !contentChanged && !isApply(req) {
		response = response.WithWarnings(staysPausedWarning(req.Name, releaseKey))
	}
	if deployment, ok := sent.(*appsv1.Deployment); ok && !isCreate {
		if !ptr.Equal(deployment.Spec.Replicas, stored.(*appsv1.Deployment).Spec.Replicas) {
			replicas := ptr.Deref(deployment.Spec.Replicas, 1)
			problem := w.describeOverriddenReplicas(ctx, releaseKey, req.Name, replicas)
			response = w.respondToScaling(req, response, problem, contentChanged || isApply(req))
		}
		if patchesNothing(req, sent, stored) {
			response = response.WithWarnings(alwaysPausedWarning(req.Name, releaseKey))
		}
	}
	if isStatefulSet && contentChanged && !isCreate {
		switch denial, warning := w.reviewScaling(ctx, releaseKey, stored.(*appsv1.StatefulSet), set); {
		case denial != "":
			return admission.Denied(denial)
		case warning != "":
			response = response.WithWarnings(warning)
		}
	}
	if contentChanged || isApply(req) {
		response = response.WithWarnings(w.warnOfSource(ctx, req, releaseKey, stored, sent, contentChanged)...)
	}
	if annotations[v1alpha2.ScheduledAnnotation] != "" && patchesNothing(req, sent, stored) {
		response = response.WithWarnings(alwaysSuspendedWarning(req.Name, releaseKey))
	}
	return allowConfig(ctx, req, response, err)
}

// staysPausedWarning is for a user who resumes a Deployment in spec.workloads. kubectl rollout restart rejects a paused
// Deployment, and tells people to do that.
func staysPausedWarning(deployment string, release client.ObjectKey) string {
	return fmt.Sprintf("Deployment %s stays paused, because Release %s runs its template after approval. "+
		"To restart the Pods: kubectl rollout restart deployment -n %s -l %s=%[2]s. %[5]s",
		deployment, release.Name, release.Namespace, v1alpha2.ReleaseLabel, restart.KeepsDigests)
}

// alwaysPausedWarning is for a user who tries to hold a release by pausing a Deployment in spec.workloads.
func alwaysPausedWarning(deployment string, release client.ObjectKey) string {
	return fmt.Sprintf("This patch changes nothing. Deployment %s is always paused, which holds no promotion. "+
		"To hold one, set spec.paused in Release %s, or run: kubectl countersign pause %[2]s -n %s",
		deployment, release.Name, release.Namespace)
}

// formerReleaseOf returns the deleted Release because of which an object starts no Pods, or an empty string.
func formerReleaseOf(annotations map[string]string, isPaused bool) string {
	if name := annotations[v1alpha2.PausedByAnnotation]; isPaused && len(validation.IsDNS1123Subdomain(name)) == 0 {
		return name
	}
	return ""
}

// leftPausedWarning is for a user who changes an object whose Release has been deleted.
func leftPausedWarning(ref v1alpha2.ConfigRef, release client.ObjectKey) string {
	return fmt.Sprintf("This starts nothing, because %s %s has been stopped since the deletion of Release %s. "+
		"Create that Release again. To run without it, a countersign-release-owner runs: kubectl countersign leave %[3]s -n %s",
		ref.Kind, ref.Name, release.Name, release.Namespace)
}

// alwaysSuspendedWarning is for a user who tries to suspend a CronJob in spec.workloads with kubectl patch.
func alwaysSuspendedWarning(cronJob string, release client.ObjectKey) string {
	return fmt.Sprintf("This patch changes nothing, because CronJob %s is always suspended, and Release %s runs a copy. "+
		"To suspend that copy: kubectl annotate cronjob %[1]s -n %[3]s %s-",
		cronJob, release.Name, release.Namespace, v1alpha2.ScheduledAnnotation)
}

// blankSource returns an empty Deployment, StatefulSet or CronJob.
func blankSource(kind v1alpha2.ConfigKind) client.Object {
	switch kind {
	case v1alpha2.CronJobKind:
		return &batchv1.CronJob{}
	case v1alpha2.StatefulSetKind:
		return &appsv1.StatefulSet{}
	default:
		return &appsv1.Deployment{}
	}
}

// receiptFor returns the receipt that the object gets, and whether the request changes its content.
func (w *DeploymentWebhook) receiptFor(
	ctx context.Context, req admission.Request, kind v1alpha2.ConfigKind, sent, stored client.Object,
) (receiptText string, contentChanged bool, err error) {
	newContent := resolved.ContentOf(sent)
	oldContent := resolved.ContentOf(stored)
	if memsize.Of(newContent) > maxHashedBytes || memsize.Of(oldContent) > maxHashedBytes {
		return "", false, errors.New("the template is too large")
	}

	newHash, err := digest.SourceHash(newContent)
	var oldHash string
	if len(req.OldObject.Raw) > 0 && err == nil {
		oldHash, err = digest.SourceHash(oldContent)
	}
	contentChanged = oldHash != newHash
	oldReceipt := stored.GetAnnotations()[v1alpha2.ConfigAuthorsAnnotation]
	if err != nil || !contentChanged || isDryRun(req) {
		return oldReceipt, contentChanged, err
	}

	config := ConfigWebhook{Signer: w.Signer, Logins: w.Logins, Cluster: w.Cluster, Reader: w.Reader, Now: w.Now}
	receiptText, err = config.signChange(ctx, req, kind, sent, oldReceipt, oldHash, configcopy.Change{Hash: newHash})
	return receiptText, true, err
}

// pauseField is the field that keeps an object from starting Pods of its template.
type pauseField struct {
	isSet bool
	// set is the operation that sets it.
	set jsonpatch.Operation
}

func pauseFieldOf(object client.Object) pauseField {
	switch object := object.(type) {
	case *batchv1.CronJob:
		return pauseField{isSet: ptr.Deref(object.Spec.Suspend, false), set: jsonpatch.NewOperation("add", "/spec/suspend", true)}
	case *appsv1.StatefulSet:
		return pauseField{isSet: statefulset.IsHeld(object), set: holdPartition(object)}
	}
	return pauseField{isSet: object.(*appsv1.Deployment).Spec.Paused, set: jsonpatch.NewOperation("add", "/spec/paused", true)}
}

// pauseAndLabel returns the patch that pauses and labels the object of a Release. Without a Release, it removes the label.
func pauseAndLabel(object client.Object, release string) (operations []jsonpatch.Operation) {
	if object.GetLabels()[v1alpha2.TemplateOfLabel] != release {
		labels := editableCopy(object.GetLabels())
		labels[v1alpha2.TemplateOfLabel] = release
		if release == "" {
			delete(labels, v1alpha2.TemplateOfLabel)
		}
		operations = append(operations, jsonpatch.NewOperation("add", "/metadata/labels", labels))
	}
	if field := pauseFieldOf(object); release != "" && !field.isSet {
		operations = append(operations, field.set)
	}
	return operations
}

// The webhook overwrites spec.suspend of a CronJob in spec.workloads, so that field no longer says whether the manifest
// wants the CronJob to run. annotateSchedule keeps this wish in the ScheduledAnnotation. For example:
//
//  1. A chart applies suspend: false. The stored CronJob gets suspend: true and the annotation. The returned patch takes
//     the field from the chart's field manager, whose value the webhook has overwritten.
//  2. A user adds a label. That request has suspend: true only because it is the stored value, so the annotation stays.
//  3. The chart applies suspend: true. No value changes, but the metadata shows that a manifest has set the field. So the
//     annotation is removed.
func annotateSchedule(annotations map[string]string, sent *batchv1.CronJob, stored client.Object, release string) []jsonpatch.Operation {
	var disownPatch []jsonpatch.Operation
	for i, entry := range sent.ManagedFields {
		if appliesSuspend(entry) {
			path := fmt.Sprintf("/metadata/managedFields/%d/fieldsV1/f:spec/f:suspend", i)
			disownPatch = append(disownPatch, jsonpatch.NewOperation("remove", path, nil))
		}
	}

	isSuspended := ptr.Deref(sent.Spec.Suspend, false)
	if !isSuspended && release != "" {
		annotations[v1alpha2.ScheduledAnnotation] = "true"
		return disownPatch
	}
	serverSideApplySetsField := len(disownPatch) > 0
	if !isSuspended || serverSideApplySetsField || clientSideApplySuspends(sent, stored) {
		delete(annotations, v1alpha2.ScheduledAnnotation)
	}
	return nil
}

// appliesSuspend reports whether a field manager has set spec.suspend with server-side apply.
func appliesSuspend(entry metav1.ManagedFieldsEntry) bool {
	if entry.Operation != metav1.ManagedFieldsOperationApply || entry.FieldsV1 == nil {
		return false
	}
	var fields struct {
		Spec map[string]json.RawMessage `json:"f:spec"`
	}
	err := json.NewDecoder(entry.FieldsV1.GetRawReader()).Decode(&fields)
	return err == nil && fields.Spec["f:suspend"] != nil
}

// clientSideApplySuspends reports whether the request applies a changed manifest that has suspend: true.
func clientSideApplySuspends(sent *batchv1.CronJob, stored client.Object) bool {
	manifest := sent.Annotations[corev1.LastAppliedConfigAnnotation]
	if manifest == stored.GetAnnotations()[corev1.LastAppliedConfigAnnotation] {
		return false
	}
	var applied struct{ Spec struct{ Suspend bool } }
	_ = json.Unmarshal([]byte(manifest), &applied) // only kubectl apply and Argo CD write it
	return applied.Spec.Suspend
}

// patchesNothing reports whether kubectl patch leaves an object as it is. Admission does not see the patch itself.
func patchesNothing(req admission.Request, sent, stored client.Object) bool {
	return fieldManagerOf(req) == "kubectl-patch" && equality.Semantic.DeepEqual(sent, stored)
}

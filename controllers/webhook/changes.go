// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/semaphore"
	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	kubejson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/internal/workload/fingerprint"
	"github.com/countersign/countersign/internal/workload/unmanaged"
)

// ChangePath is the URL path of the webhook that signs who changes the objects of package fingerprint. It denies nothing.
const ChangePath = "/sign-change"

// toolManagers are the beginnings of the field managers of deployment tools. Their changes get a record each, and no hourly summary.
var toolManagers = []string{
	"kubectl", "helm", "argocd", "kustomize-controller", "kapp", "fleet", "kluctl", "skaffold", "Terraform", "HashiCorp", "pulumi",
	"OpenAPI-Generator", // Ansible
}

// HandleChange reviews one request.
func (w *Webhook) HandleChange(ctx context.Context, req admission.Request) admission.Response {
	if req.Operation == admissionv1.Delete {
		logUnsigned(ctx, req, w.storeDeleter(ctx, req))
		return admission.Allowed("")
	}
	var sent struct {
		Metadata struct {
			Annotations map[string]string `json:"annotations"`
		} `json:"metadata"`
	}
	if err := kubejson.Unmarshal(req.Object.Raw, &sent); err != nil {
		logUnsigned(ctx, req, err)
		return admission.Allowed("")
	}
	annotations := editableCopy(sent.Metadata.Annotations)
	w.signUnapprovedChange(ctx, req, annotations)
	return admission.Patched("", patchAnnotations(sent.Metadata.Annotations, annotations)...)
}

// signUnapprovedChange sets the receipt in the annotations that an object gets. Without a change, or without a signature, the stored
// receipt stays. The operator accepts each receipt only once, so such a change has an unknown author.
func (w *Webhook) signUnapprovedChange(ctx context.Context, req admission.Request, annotations map[string]string) {
	kind := fingerprint.KindNamed(req.Kind.Kind)
	key := kind.Annotation()
	if kind.Name == "Deployment" { // kubectl rollout undo copies it back, and the controller would then keep rewriting the ReplicaSet
		delete(annotations, fingerprint.KindNamed("ReplicaSet").Annotation())
	}
	isCovered := w.isCoveredByPolicy(ctx, req.Namespace)
	if !isCovered && annotations[key] == "" {
		return
	}

	stored := &fingerprint.Object{}
	var err error
	if len(req.OldObject.Raw) > 0 {
		stored, err = fingerprint.Parse(kind, req.OldObject.Raw)
		if err != nil {
			logUnsigned(ctx, req, err)
			return
		}
	}
	signed := ""
	if isCovered && !isDryRun(req) && provesSender(req.UserInfo, w.Logins) {
		signed, err = w.receiptOfChange(ctx, req, kind, stored)
	}
	annotations[key] = signed
	if signed != "" && err == nil {
		err = validation.ValidateAnnotationsSize(annotations)
	}
	if signed == "" || err != nil {
		annotations[key] = stored.Annotations[key]
	}
	if annotations[key] == "" {
		delete(annotations, key)
	}
	logUnsigned(ctx, req, err)
}

// receiptOfChange is empty if the request changes nothing that counts. stored is the zero value for a new object.
func (w *Webhook) receiptOfChange(
	ctx context.Context, req admission.Request, kind fingerprint.Kind, stored *fingerprint.Object,
) (string, error) {
	sent, err := fingerprint.Parse(kind, req.Object.Raw)
	if err != nil || sent.IsGated() {
		return "", err
	}
	key, err := w.ConfigKey(ctx)
	if err != nil {
		return "", err
	}
	sent.Namespace = req.Namespace
	after := sent.Digest(key)
	before := ""
	// An object that loses the label of its Release is new to the operator's ledger.
	wasOfRelease := kind.IsCopiedByReleases && metav1.HasLabel(stored.ObjectMeta, v1alpha2.ReleaseLabel)
	isLeavingRelease := wasOfRelease && !metav1.HasLabel(sent.ObjectMeta, v1alpha2.ReleaseLabel)
	if req.Operation == admissionv1.Update && !isLeavingRelease {
		before = stored.Digest(key)
	}
	if before == after {
		return "", nil
	}

	ctx, cancel := forRequiredReads(ctx)
	defer cancel()
	audience, err := receiptAudience(ctx, w.Reader, w.Cluster, req.Namespace)
	if err != nil {
		return "", err
	}
	change := receipt.Change{
		Cluster: audience, Namespace: req.Namespace, Kind: kind.Name, Name: kind.PublicName(sent.Name),
		User: req.UserInfo.Username, Generation: stored.Generation, IsTool: isFromTool(req),
	}

	// The API server calls a webhook again if a later one has changed the object. A new salt would cause another such round.
	proposed := sent.Annotations[kind.Annotation()]
	if earlier, err := w.Verifier.Change(proposed); err == nil && proposed != stored.Annotations[kind.Annotation()] {
		change.Salt = earlier.Salt
		if change.Between(before, after) == earlier {
			return proposed, nil
		}
	}
	change.Salt = rand.Text()[:16]
	return w.Signer.SignChange(ctx, change.Between(before, after))
}

// isFromTool goes by the field manager. For a request without one, the API server has derived it from the user agent, and has already
// added it to the managed fields.
func isFromTool(req admission.Request) bool {
	manager := fieldManagerOf(req)
	var sent metav1.PartialObjectMetadata
	if manager == "" && kubejson.Unmarshal(req.Object.Raw, &sent) == nil {
		var latest time.Time
		for _, entry := range sent.ManagedFields {
			if entry.Subresource == "" && entry.Time != nil && !entry.Time.Time.Before(latest) {
				latest = entry.Time.Time
				manager = entry.Manager
			}
		}
	}
	return slices.ContainsFunc(toolManagers, func(tool string) bool { return strings.HasPrefix(manager, tool) })
}

func (w *Webhook) isCoveredByPolicy(ctx context.Context, namespace string) bool {
	var policies v1alpha2.ApprovalPolicyList
	if err := w.Reader.List(ctx, &policies, client.UnsafeDisableDeepCopy); err != nil {
		return false
	}
	return unmanaged.IsCovered(policies.Items, namespace) && w.Scope.Has(namespace)
}

func logUnsigned(ctx context.Context, req admission.Request, err error) {
	if err != nil {
		log.FromContext(ctx).Info("Did not record who changed an object",
			"namespace", req.Namespace, "name", req.Name, "user", req.UserInfo.Username, "error", err.Error())
	}
}

// These limit the entries of receipt.ObjectDeletionsConfigMap, so that one namespace cannot fill it.
const (
	maxDeletions            = 1000
	maxDeletionsOfNamespace = 200
)

// deletionWrites lets the concurrent deletions of one apply take turns, instead of conflicting.
var deletionWrites = semaphore.NewWeighted(1)

// storeDeleter stores who deletes an object. Without isFromAPIServer, the AuditRecord names no user.
func (w *Webhook) storeDeleter(ctx context.Context, req admission.Request) error {
	if !isFromAPIServer(ctx) || isDryRun(req) || !w.isCoveredByPolicy(ctx, req.Namespace) {
		return nil
	}
	var stored metav1.PartialObjectMetadata
	if err := kubejson.Unmarshal(req.OldObject.Raw, &stored); err != nil || stored.DeletionTimestamp != nil {
		return err
	}
	request := receipt.Deleters{Cluster: w.Cluster, Name: req.Namespace, UID: string(stored.UID), Time: w.Now().Unix()}
	if provesSender(req.UserInfo, w.Logins) {
		request.Users = []string{req.UserInfo.Username}
	}

	ctx, cancel := forRequiredReads(ctx)
	defer cancel()
	if err := deletionWrites.Acquire(ctx, 1); err != nil {
		return err
	}
	defer deletionWrites.Release(1)
	key := client.ObjectKey{Namespace: w.Lease.Namespace, Name: receipt.ObjectDeletionsConfigMap}
	return retry.RetryOnConflict(retry.DefaultRetry, func() error {
		var deletions corev1.ConfigMap
		if err := w.Live.Get(ctx, key, &deletions); err != nil {
			return err
		}
		inNamespace := 0
		maps.DeleteFunc(deletions.Data, func(_, value string) bool {
			earlier := receipt.RecentDeleters(value, w.Now())
			if earlier.Name == req.Namespace {
				inNamespace++
			}
			return earlier.UID == ""
		})
		earlier := receipt.RecentDeleters(deletions.Data[request.UID], w.Now())
		isFull := len(deletions.Data) >= maxDeletions || inNamespace >= maxDeletionsOfNamespace
		if isFull && earlier.UID == "" {
			return fmt.Errorf("there are too many deletions within %s", receipt.DeletionMemory)
		}
		value, _ := json.Marshal(request.After(earlier)) // it has only strings and a number
		deletions.Data = labels.Merge(deletions.Data, labels.Set{request.UID: string(value)})
		return w.Writer.Update(ctx, &deletions)
	})
}

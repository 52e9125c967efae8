// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	authorizationv1 "k8s.io/api/authorization/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/approval/identity"
	"github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/internal/revision/digest"
	"github.com/countersign/countersign/internal/text/wording"
)

// BackupPath is the URL path of the webhook for objects from a backup.
const BackupPath = "/validate-backup"

// mayRestore reports whether RBAC allows the user to restore Releases in all namespaces, as it does for cluster-admin.
func (w *Webhook) mayRestore(ctx context.Context, r *request) (bool, error) {
	if w.Access == nil {
		return false, nil
	}
	restoreReleases := authorizationv1.ResourceAttributes{Verb: "restore", Group: v1alpha2.GroupVersion.Group, Resource: "releases"}
	ctx, cancel := forRequiredReads(ctx)
	defer cancel()
	return w.Access.May(ctx, r.rbacUser(), restoreReleases)
}

// isAdministrator reports whether the user is a person, or has a client certificate such as kubernetes-admin. After a
// disaster, that can be the only login.
func (r *request) isAdministrator() bool {
	if r.provesSender() && r.people.IsPerson(r.user) {
		return true
	}
	isCertificate := func(credentialID string) bool { return strings.HasPrefix(credentialID, "X509") }
	hasCertificate := slices.ContainsFunc(r.req.UserInfo.Extra[identity.CredentialID], isCertificate)
	return hasCertificate && !identity.OfKubernetes(r.user) && !r.people.NamesAutomation(r.user)
}

// checkRestorer denies automation that the policies do not name. RBAC is not enough: a GitOps controller has
// cluster-admin, and applies whatever developers commit. isTrusted is true if the policies name the user.
//
// Velero restores the ApprovalPolicies after the Services. So while no policy covers the namespace, any automation with
// the verb restore can create objects. But it cannot confirm the restore.
// See https://velero.io/docs/main/restore-reference/
func (w *Webhook) checkRestorer(ctx context.Context, r *request) (isTrusted bool, err error) {
	policies, err := w.policiesFor(ctx, r)
	if err != nil {
		return false, err
	}
	isTrusted = slices.Contains(approval.TrustedTo(policies, v1alpha2.RestoreBackups), r.user)
	createsBeforePolicies := r.isCreate() && len(policies) == 0
	if isTrusted || r.isAdministrator() || createsBeforePolicies {
		return isTrusted, nil
	}
	return false, deny("Restorer", "Only cluster administrators and trusted automation can restore a Release.\n"+
		"To trust %s, add it with RestoreBackups to spec.trustedAutomation of each ApprovalPolicy of namespace %s "+
		"(docs/operations/recovery.md).",
		r.user, r.new.Namespace)
}

// handleBackup reviews an object of a Release that a user with the verb restore creates from a backup. The admission
// policies leave these requests to the webhook, because they cannot read ApprovalPolicies and Releases.
func (w *Webhook) handleBackup(ctx context.Context, req admission.Request) admission.Response {
	response := admission.Allowed("")
	reason := ""
	if err := w.checkBackup(ctx, req); err != nil {
		response, reason = responseForError(err, http.StatusInternalServerError, "Error")
	}
	countDecision("backup", req, response, reason)
	return response
}

// checkBackup denies an object from a backup if its Pods belong to another Release, or if its Release is already running.
func (w *Webhook) checkBackup(ctx context.Context, req admission.Request) error {
	type labeled struct {
		Metadata struct {
			Labels map[string]string `json:"labels"`
		} `json:"metadata"`
	}
	var object struct {
		labeled
		Spec struct {
			Template    labeled `json:"template"`
			JobTemplate struct {
				Spec struct {
					Template labeled `json:"template"`
				} `json:"spec"`
			} `json:"jobTemplate"`
		} `json:"spec"`
	}
	if err := json.Unmarshal(req.Object.Raw, &object); err != nil {
		return fmt.Errorf("decode the %s: %w", req.Kind.Kind, err)
	}

	// The user needs the same trust as for restoring the Release of the object.
	r := &request{req: req, user: req.UserInfo.Username, logins: w.Logins, people: w.People, new: &v1alpha2.Release{}}
	r.new.Namespace = req.Namespace
	r.new.Name = object.Metadata.Labels[v1alpha2.ReleaseLabel]
	if _, err := w.checkRestorer(ctx, r); err != nil {
		return err
	}

	for _, template := range []labeled{object.Spec.Template, object.Spec.JobTemplate.Spec.Template} {
		if other, has := template.Metadata.Labels[v1alpha2.ReleaseLabel]; has && other != r.new.Name {
			return deny("Active", "You cannot restore an object of Release %s whose Pods belong to Release %s.\n"+
				"Restore it as the backup has it.", r.new.Name, other)
		}
	}

	ctx, cancel := forRequiredReads(ctx)
	defer cancel()
	var found v1alpha2.ReleaseList
	byName := client.MatchingFields{"metadata.name": r.new.Name}
	if err := w.Live.List(ctx, &found, client.InNamespace(r.new.Namespace), byName); err != nil {
		return fmt.Errorf("read Release %s/%s: %w", r.new.Namespace, r.new.Name, err)
	}
	isRunning := func(rel v1alpha2.Release) bool { return rel.Status.Active != nil || rel.Status.Switch != nil }
	if slices.ContainsFunc(found.Items, isRunning) {
		return deny("Active", "You cannot restore objects of Release %s, which has an active revision.\n"+
			"To restore only your own objects, add --selector '!%s'. Or restore the backup into another namespace.",
			r.new.Name, v1alpha2.ReleaseLabel)
	}
	return nil
}

// restoresRelease reports whether a user with the verb restore creates the Release from a backup.
func (w *Webhook) restoresRelease(ctx context.Context, r *request) (bool, error) {
	if _, restored := r.new.Labels[v1alpha2.RestoredLabel]; !restored || !r.isCreate() {
		return false, nil
	}
	return w.mayRestore(ctx, r)
}

// restoreRelease removes the votes, receipts and requests of a backup. The authors of the spec stay its authors.
func (w *Webhook) restoreRelease(ctx context.Context, r *request) error {
	isTrusted, err := w.checkRestorer(ctx, r)
	if err != nil {
		return err
	}
	maps.DeleteFunc(r.annotations, func(key, _ string) bool { return strings.Contains(key, v1alpha2.GroupVersion.Group+"/") })
	specHash, err := digest.SpecHash(r.new.Spec)
	authors := receipt.AuthorsInBackup(r.new, specHash)
	if err != nil || len(authors) == 0 {
		return w.updateAuthors(ctx, r)
	}
	if !isTrusted { // the user may have edited the manifest
		authors = append(authors, authorsOf(r.req.UserInfo, r.logins)...)
	}
	return w.signAuthors(ctx, r, specHash, authors)
}

// confirmRestore signs the confirmation that a revision comes from a backup. It also covers the authors in the backup.
func (w *Webhook) confirmRestore(ctx context.Context, r *request) error {
	value, has := r.new.Annotations[v1alpha2.RestoreAnnotation]
	if !has {
		delete(r.annotations, v1alpha2.RestoreReceiptAnnotation)
		return nil
	}
	if oldValue, _ := r.oldAnnotation(v1alpha2.RestoreAnnotation); value == oldValue {
		r.restoreAnnotation(v1alpha2.RestoreReceiptAnnotation)
		return nil
	}
	if err := w.checkConfirmation(ctx, r, value); err != nil {
		return err
	}

	specHash, err := digest.SpecHash(r.old.Spec)
	authors := receipt.AuthorsInBackup(r.old, specHash)
	if err == nil && len(authors) > 0 && !w.knownAuthors(r).Known {
		if err := w.signAuthors(ctx, r, specHash, authors); err != nil {
			return err
		}
	}
	return w.addReceipt(ctx, r, statementKind{Kind: receipt.Restore}, receipt.Statement{Suffix: receipt.RestoreSuffix, Digest: value})
}

func (w *Webhook) checkConfirmation(ctx context.Context, r *request, value string) error {
	if r.isCreate() || r.specChanged {
		return deny("WithChange", "You cannot confirm a restore together with a spec.\n"+
			"Remove the annotation %s from the manifest.", v1alpha2.RestoreAnnotation)
	}

	allowed, err := w.mayRestore(ctx, r)
	if err != nil {
		return err
	}
	if !allowed {
		return deny("Restorer", "Only cluster administrators and trusted automation can confirm a restore.\n"+
			"Ask the platform team. You are signed in as %s.", r.user)
	}
	isTrusted, err := w.checkRestorer(ctx, r)
	if err != nil {
		return err
	}

	command := fmt.Sprintf("kubectl countersign restore %s -n %s", r.new.Name, r.new.Namespace)
	switch pending := r.old.Status.Restore; {
	case pending == nil:
		return deny("Request", "Release %s waits for no restore.\n"+
			"Only a Release without an active revision can be restored. Details: %s", r.new.Name, r.kubectlDescribe())
	case value != pending.Digest:
		return deny("Digest", "You named %s, which is not the restored revision.\n"+
			"Check the revision first: %s", wording.ShortDigest(value), command)
	case !isTrusted && !isDeliberate(r.req): // even if an administrator applies it, or a pipeline with their certificate
		return deny("Restorer", "A manifest cannot confirm a restore.\n"+
			"Remove the annotation %s from it, and run: %s", v1alpha2.RestoreAnnotation, command)
	}
	return nil
}

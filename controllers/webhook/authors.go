// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"fmt"
	"slices"
	"strings"

	authenticationv1 "k8s.io/api/authentication/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/identity"
	"github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/internal/revision/digest"
	"github.com/countersign/countersign/internal/revision/speccheck"
	"github.com/countersign/countersign/internal/text/jsonsize"
)

// maxAuthors is how many authors the status of a Release can hold.
const maxAuthors = 64

// checkSpec rejects a spec that cannot be released. It ignores requests that do not change the
// revision, so that users can always annotate and delete a Release.
func (w *Webhook) checkSpec(_ context.Context, r *request) error {
	if !r.revisionChanged {
		return nil
	}
	if r.user == w.OperatorUser && !r.isSelfTest(w.OperatorUser) {
		return deny("Operator", "You cannot change the spec of a Release as the operator.\nUse your own account instead of %s.", r.user)
	}
	if !r.provesSender() {
		return deny("Credential", "You cannot change Release %s: the request does not prove who sent it.\n"+
			"Do not use --as. If you do not use it, ask the platform team to accept the credentials of %s "+
			"(docs/security/authentication.md).",
			r.new.Name, r.user)
	}
	if r.new.Name == "" {
		return deny("Name", "You cannot create a Release without a name.\nWrite metadata.name instead of metadata.generateName.")
	}
	if problems := speccheck.Problems(inlineSpec(r.new)); len(problems) > 0 {
		return deny("Spec", "The spec of Release %s is not valid:%s", r.new.Name, bulletList(problems))
	}
	return nil
}

// updateAuthors signs the list of users who have changed the spec since the last promotion.
//
// For example, alice changes the image, and the list is ["alice"]. Before the promotion, bob changes a check, and the list
// is ["alice","bob"]. After the promotion, carol changes the image, and the list is ["carol"].
func (w *Webhook) updateAuthors(ctx context.Context, r *request) error {
	if !r.revisionChanged {
		// A kubectl replace with a manifest that does not have these annotations must not remove them.
		r.protectAnnotation(v1alpha2.AuthorsAnnotation)
		r.protectAnnotation(v1alpha2.AuthorsReceiptAnnotation)
		return nil
	}
	if !receipt.IsSafeUser(r.user) {
		return deny("Username", "You cannot change Release %s, because your username has unsupported characters.\n"+usernameAdvice,
			r.new.Name, r.user)
	}
	specHash, err := digest.SpecHash(r.new.Spec)
	if err != nil {
		return deny("Spec", "The spec of Release %s is not valid:%s", r.new.Name, bulletList([]string{err.Error()}))
	}

	previous, err := w.previousAuthors(r, specHash)
	if err != nil {
		return err
	}
	authors := slices.Concat(previous.Names, authorsOf(r.req.UserInfo, r.logins))
	slices.Sort(authors)
	authors = slices.Compact(authors)
	if len(authors) > maxAuthors && !r.restoresActive(specHash) {
		return deny("TooManyAuthors", "You cannot change Release %s: it has %d authors since its last promotion, which is the limit.\n"+
			"First get the current candidate approved. Details: %s", r.new.Name, maxAuthors, r.kubectlDescribe())
	}
	return w.signAuthors(ctx, r, specHash, authors)
}

// signAuthors writes the authors of a spec with their receipt.
func (w *Webhook) signAuthors(ctx context.Context, r *request, specHash string, authors []string) error {
	text, err := receipt.FormatAuthors(authors)
	if err != nil {
		return fmt.Errorf("list the authors: %w", err)
	}
	statement := receipt.Authors{
		Cluster:   w.Cluster,
		Namespace: r.new.Namespace,
		Name:      r.new.Name,
		Revision:  specHash,
		Authors:   authors,
		At:        w.Now(),
		Nonce:     string(r.req.UID),
		DryRun:    isDryRun(r.req),
	}
	if r.old != nil {
		statement.UID = string(r.old.UID)
	}
	if latest := authorsOf(r.req.UserInfo, r.logins); r.old != nil && r.revisionChanged && len(latest) < len(authors) {
		statement.Latest = latest
	}
	envelope, err := w.Signer.SignAuthors(ctx, statement)
	if err != nil {
		return err
	}
	r.annotations[v1alpha2.AuthorsAnnotation] = text
	r.annotations[v1alpha2.AuthorsReceiptAnnotation] = receipt.FormatAuthorsReceipt(envelope)
	return nil
}

// authorsOf returns the authors of a change by a user. It returns nothing if the request does not prove who sent it.
// A credential such as a client certificate can have another person's name, so it also adds receipt.CertificateAuthor.
func authorsOf(user authenticationv1.UserInfo, logins identity.Logins) []string {
	switch {
	case !provesSender(user, logins):
		return nil
	case !identity.OfKubernetes(user.Username) && !logins.ProvePersonalLogin(user.Extra):
		return []string{user.Username, receipt.CertificateAuthor}
	}
	return []string{user.Username}
}

// restoresActive reports whether a change returns to the spec of the active revision. That is always
// possible, so that no user can lock others out of a Release by many small changes.
func (r *request) restoresActive(specHash string) bool {
	return r.old != nil && r.old.Status.Active != nil && r.old.Status.Active.HasSpecHash(specHash)
}

// previousAuthors returns the authors of earlier changes that are not promoted yet.
func (w *Webhook) previousAuthors(r *request, specHash string) (receipt.AuthorList, error) {
	if r.old == nil || nothingPending(r.old) {
		return receipt.AuthorList{}, nil
	}
	authors := w.knownAuthors(r)
	if authors.Known {
		return authors, nil
	}
	// The active revision is already approved, so restoring its spec needs no valid list of
	// authors. This is also how people recover from an invalid receipt.
	if r.restoresActive(specHash) {
		return receipt.AuthorList{Names: r.namedAuthors()}, nil
	}
	return receipt.AuthorList{}, deny("AuthorsUnknown",
		"You cannot change Release %s, because the list of its authors is not valid:\n- %s\n"+
			"First apply the spec of the active revision, then apply this change.\n"+
			"If there is no active revision, delete the Release and create it again.", r.new.Name, authors.Why)
}

// knownAuthors returns the authors that the receipt proves for the previous spec.
func (w *Webhook) knownAuthors(r *request) receipt.AuthorList {
	specHash, err := digest.SpecHash(r.old.Spec)
	if err != nil {
		return receipt.AuthorList{Why: err.Error()}
	}
	return receipt.KnownAuthors(r.old, specHash, w.Cluster, w.Verifier)
}

// namedAuthors returns the authors in the annotation, even without a valid signature. The admission
// policies deny the removal of an author. They ignore an annotation in another format, so this
// function returns nil for it.
func (r *request) namedAuthors() []string {
	var names []string
	text := r.old.Annotations[v1alpha2.AuthorsAnnotation]
	if err := jsonsize.Unmarshal([]byte(text), &names, jsonsize.SmallLimit); err != nil {
		return nil
	}
	isUnsafe := func(name string) bool { return !receipt.IsSafeUser(name) }
	expectedText := `["` + strings.Join(names, `","`) + `"]`
	if text != expectedText || slices.ContainsFunc(names, isUnsafe) {
		return nil
	}
	return names
}

// nothingPending reports whether the previous spec is completely promoted, as far as the operator knows. Other objects
// can still have made a candidate, for example because Helm writes the Deployment before the Release.
// The admission policies check the same fields, except for the hash of the spec.
func nothingPending(stored *v1alpha2.Release) bool {
	specHash, err := digest.SpecHash(stored.Spec)
	if err != nil {
		return false
	}
	status := stored.Status
	return v1alpha2.SpecIsPromoted(specHash, status.Active, status.Candidate) && status.ObservedGeneration == stored.Generation
}

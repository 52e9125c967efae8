// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/digest"
	"github.com/countersign/countersign/controllers/rules/identity"
	"github.com/countersign/countersign/controllers/rules/receipt"
	"github.com/countersign/countersign/controllers/rules/speccheck"
	authenticationv1 "k8s.io/api/authentication/v1"
)

// maxAuthors is how many authors the status of a Release can hold.
const maxAuthors = 64

// checkSpec refuses a spec that cannot be released. It ignores requests that do not change the
// revision, so that people can always annotate and delete a Release.
//
//guard:i6
func (w *Webhook) checkSpec(_ context.Context, r *request) error {
	if !r.revisionChanged {
		return nil
	}
	if r.user == w.OperatorUser && !r.isSelfTest(w.OperatorUser) {
		return refuse("Operator", "You cannot change the spec of a Release as the operator.\nUse your own account instead of %s.", r.user)
	}
	if !r.identified() {
		return refuse("Credential", "You cannot change Release %s: the request does not prove who sent it.\n"+
			"Do not use --as. If you do not use it, ask the platform team to accept the login of %s (docs/identity.md).", r.new.Name, r.user)
	}
	if r.new.Name == "" {
		return refuse("Name", "You cannot create a Release without a name.\nWrite metadata.name instead of metadata.generateName.")
	}
	if problems := speccheck.Problems(inlineSpec(r.new)); len(problems) > 0 {
		return refuse("Spec", "The spec of Release %s is not valid:%s", r.new.Name, items(problems))
	}
	return nil
}

// recordAuthors records who changed the spec since the last promotion.
//
//guard:i6
func (w *Webhook) recordAuthors(ctx context.Context, r *request) error {
	if !r.revisionChanged {
		// A kubectl replace with a manifest that does not have these annotations must not remove them.
		r.keep(v1alpha1.AuthorsAnnotation)
		r.keep(v1alpha1.AuthorsReceiptAnnotation)
		return nil
	}
	if !receipt.IsSafeUser(r.user) {
		return refuse("Username", "You cannot change Release %s, because your username has unsupported characters.\n"+usernames, r.new.Name, r.user)
	}
	revision, err := digest.SpecHash(r.new.Spec)
	if err != nil {
		return refuse("Spec", "The spec of Release %s is not valid:%s", r.new.Name, items([]string{err.Error()}))
	}
	previous, err := w.previousAuthors(r, revision)
	if err != nil {
		return err
	}
	authors := slices.Compact(slices.Sorted(slices.Values(append(previous.Names, author(r.req.UserInfo, r.logins)...))))
	if len(authors) > maxAuthors && !r.restoresActive(revision) {
		return refuse("TooManyAuthors", "You cannot change Release %s: it has %d authors since its last promotion, which is the limit.\nFirst get the current candidate approved. Details: %s", r.new.Name, maxAuthors, r.describe())
	}
	return w.signAuthors(ctx, r, revision, authors)
}

// signAuthors writes the authors of a spec with their receipt.
//
//guard:i6
func (w *Webhook) signAuthors(ctx context.Context, r *request, revision string, authors []string) error {
	text, err := receipt.FormatAuthors(authors)
	if err != nil {
		return fmt.Errorf("list the authors: %w", err)
	}
	statement := receipt.Authors{
		Cluster: w.Cluster, Namespace: r.new.Namespace, Name: r.new.Name, Revision: revision,
		Authors: authors, At: w.Now(), Nonce: string(r.req.UID), DryRun: dryRun(r.req),
	}
	if r.old != nil {
		statement.UID = string(r.old.UID)
	}
	envelope, err := w.Signer.SignAuthors(ctx, statement)
	if err != nil {
		return err
	}
	r.annotations[v1alpha1.AuthorsAnnotation] = text
	r.annotations[v1alpha1.AuthorsReceiptAnnotation] = receipt.FormatAuthorsReceipt(envelope)
	return nil
}

// author returns the user as an author. It returns nothing if the request does not prove who sent it.
//
//guard:i6
func author(user authenticationv1.UserInfo, logins identity.Logins) []string {
	switch {
	case !identified(user, logins):
		return nil
	case !identity.OfKubernetes(user.Username) && !logins.ProvePersonalLogin(user.Extra):
		return []string{user.Username, receipt.CertificateAuthor}
	}
	return []string{user.Username}
}

// restoresActive reports whether a change returns to the spec of the active revision. That is always
// possible, so that nobody can lock others out of a Release by many small changes.
func (r *request) restoresActive(revision string) bool {
	return r.old != nil && r.old.Status.Active != nil && r.old.Status.Active.HasSpecHash(revision)
}

// previousAuthors returns the authors of earlier changes that are not promoted yet.
//
//guard:i6
func (w *Webhook) previousAuthors(r *request, revision string) (receipt.AuthorList, error) {
	if r.old == nil || nothingPending(r.old) {
		return receipt.AuthorList{}, nil
	}
	record := w.knownAuthors(r)
	if record.Known {
		return record, nil
	}
	// The active revision is already approved, so restoring its spec needs no record of the
	// authors. This is also how people recover from an invalid record.
	if r.restoresActive(revision) {
		return receipt.AuthorList{Names: r.namedAuthors()}, nil
	}
	return receipt.AuthorList{}, refuse("AuthorsUnknown",
		"You cannot change Release %s, because the list of its authors is not valid:\n- %s\n"+
			"First apply the spec of the active revision, then apply this change.\n"+
			"If there is no active revision, delete the Release and create it again.", r.new.Name, record.Why)
}

// knownAuthors returns the authors that the receipt proves for the previous spec.
func (w *Webhook) knownAuthors(r *request) receipt.AuthorList {
	revision, err := digest.SpecHash(r.old.Spec)
	if err != nil {
		return receipt.AuthorList{Why: err.Error()}
	}
	return receipt.KnownAuthors(r.old, revision, w.Cluster, w.Verifier)
}

// namedAuthors returns the authors in the annotation, even without a valid receipt. The admission
// policies do not allow anybody to remove one. They ignore an annotation in another format, so this
// function returns nil for it.
func (r *request) namedAuthors() []string {
	var names []string
	text := r.old.Annotations[v1alpha1.AuthorsAnnotation]
	if err := json.Unmarshal([]byte(text), &names); err != nil {
		return nil
	}
	unsafe := func(name string) bool { return !receipt.IsSafeUser(name) }
	if text != `["`+strings.Join(names, `","`)+`"]` || slices.ContainsFunc(names, unsafe) {
		return nil
	}
	return names
}

// nothingPending reports whether the previous spec is completely promoted, as far as the operator
// knows. The admission policies check the same fields, except for the revision.
//
//guard:i6
func nothingPending(was *v1alpha1.Release) bool {
	s := was.Status
	revision, err := digest.SpecHash(was.Spec)
	return err == nil && s.Candidate == nil && s.Active != nil && s.Active.HasSpecHash(revision) && s.ObservedGeneration == was.Generation
}

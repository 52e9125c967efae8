// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package receipt creates and verifies the signatures of approvals and other requests. A vote is an
// annotation, so anyone who can write the Release could vote in the name of others. The webhook therefore
// adds a signed receipt, which proves that the API server authenticated a user, and what this user did:
//
//	approvals.countersign.dev/alice: sha256:1b2c...
//	receipts.approvals.countersign.dev/alice: v1 alice@example.com sha256:1b2c... <envelope>
//
// A receipt names the Release and the digest. So it is not valid if a user copies it to another Release, or
// changes the vote.
//
// The webhook signs a receipt for each Statement: a vote, a break-glass request, or the review of a break-glass.
// It also signs who changed a Release, and the objects that the Release uses.
//
// The envelope uses the format DSSE with an Ed25519 signature and a JSON payload. A KeySet has the public keys.
// The package accepts only the encoding that the webhook writes, so two parsers cannot read one receipt
// differently.
package receipt

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"time"
)

// AuthorsPayloadType is the payload type of the receipts of authors. The signature includes the
// type, so a receipt of one type is never valid as another.
const AuthorsPayloadType = "application/vnd.countersign.authors.v1+json"

// safeUser matches the usernames that annotations and admission policies can handle without
// confusion.
var safeUser = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9@._:/#+=-]{0,252}$`)

// IsSafeUser reports whether a receipt can record a username.
func IsSafeUser(name string) bool { return safeUser.MatchString(name) }

// Authors proves who changed the spec since the last promotion.
type Authors struct {
	// Cluster is the ID of the cluster. Namespace and Name identify the Release.
	Cluster   string `json:"cluster"`
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	// UID is the UID of the Release. It is empty if the request created the Release, because the
	// API server assigns the UID later.
	UID string `json:"uid,omitempty"`
	// Revision is the revision of the spec.
	Revision string `json:"revision"`
	// Authors are the usernames, sorted.
	Authors []string `json:"authors"`
	// Latest are the authors of the last change. It is empty if that can be any of them.
	Latest []string `json:"latest,omitempty"`
	// At is the time of the request, in UTC and whole seconds.
	At time.Time `json:"at"`
	// Nonce is the UID of the admission request.
	Nonce string `json:"nonce"`
	// DryRun is true if the request was a dry run.
	DryRun bool `json:"dryRun,omitempty"`
}

// canonicalForm returns the authors in the only format that is valid.
func (a Authors) canonicalForm() Authors {
	a.At = wholeSecondsUTC(a.At)
	a.Authors = sortedUnique(a.Authors)
	return a
}

func (a Authors) checkFields() error {
	required := map[string]string{
		"cluster":   a.Cluster,
		"namespace": a.Namespace,
		"name":      a.Name,
		"revision":  a.Revision,
		"nonce":     a.Nonce,
	}
	if err := requireFields(required); err != nil {
		return err
	}
	if len(a.Authors) == 0 {
		return errors.New("authors are missing")
	}
	if slices.ContainsFunc(a.Authors, func(name string) bool { return !IsSafeUser(name) }) {
		return errors.New("an author has unsupported characters")
	}
	return nil
}

// requireFields returns an error for the first empty field, in the order of the names.
func requireFields(fields map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if fields[name] == "" {
			return fmt.Errorf("%s is missing", name)
		}
	}
	return nil
}

func wholeSecondsUTC(t time.Time) time.Time { return t.UTC().Truncate(time.Second) }

func sortedUnique(names []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package receipt

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/countersign/countersign/internal/text/jsonsize"
)

// version is the first word of each annotation with a receipt.
const version = "v1"

// Annotation is the parsed annotation with the receipt of a statement. User and Summary repeat a part
// of the signed envelope, because the admission policies cannot decode it.
type Annotation struct {
	User     string
	Summary  string
	Envelope string
}

// Format returns the value of the annotation with the receipt of a statement.
func Format(user, summary, envelope string) string {
	return strings.Join([]string{version, user, summary, envelope}, " ")
}

// Parse parses the output of Format.
func Parse(s string) (Annotation, error) {
	fields := strings.Split(s, " ")
	if len(fields) != 4 || fields[0] != version {
		return Annotation{}, fmt.Errorf("the signature does not have the form %q", version+" <user> <vote> <envelope>")
	}
	a := Annotation{User: fields[1], Summary: fields[2], Envelope: fields[3]}
	if !IsSafeUser(a.User) {
		return Annotation{}, errors.New("the signature has no valid user")
	}
	if a.Summary == "" || a.Envelope == "" {
		return Annotation{}, errors.New("the signature is incomplete")
	}
	return a, nil
}

// Owner returns the user in a receipt's annotation, even if the rest is damaged. The admission
// policies read the same part. It does not prove who voted.
func Owner(s string) (user string, named bool) {
	fields := strings.SplitN(s, " ", 3)
	if len(fields) < 3 || fields[0] != version || !IsSafeUser(fields[1]) {
		return "", false
	}
	return fields[1], true
}

// CertificateAuthor is an additional author of each change by a user with a client certificate. People who can
// approve certificates can get a certificate in any name. CertificateAuthor is no person, so the change counts as
// a change by an unknown author.
const CertificateAuthor = "system:certificate"

// FormatAuthors returns the value of the annotation with the authors. It is a JSON array of sorted
// usernames, and each list has only one format.
func FormatAuthors(names []string) (string, error) {
	names = sortedUnique(names)
	for _, name := range names {
		if !IsSafeUser(name) {
			return "", fmt.Errorf("username %q has characters that are not allowed", name)
		}
	}
	raw, err := json.Marshal(append([]string{}, names...)) // an empty list is [], not null
	return string(raw), err
}

// ParseAuthors parses the output of FormatAuthors.
func ParseAuthors(s string) ([]string, error) {
	var names []string
	if err := jsonsize.Unmarshal([]byte(s), &names, jsonsize.SmallLimit); err != nil {
		return nil, errors.New("the list of authors is not a JSON array of usernames")
	}
	formatted, err := FormatAuthors(names)
	if err != nil {
		return nil, err
	}
	if formatted != s {
		return nil, errors.New("the list of authors does not have the format of the webhook")
	}
	return slices.Clip(names), nil
}

// FormatAuthorsReceipt returns the value of the annotation with the receipt of the authors.
func FormatAuthorsReceipt(envelope string) string { return version + " " + envelope }

// ParseAuthorsReceipt returns the envelope in the output of FormatAuthorsReceipt.
func ParseAuthorsReceipt(s string) (string, error) {
	envelope, ok := strings.CutPrefix(s, version+" ")
	if !ok || envelope == "" {
		return "", errors.New("the list of authors has no signature, so the webhook did not write it")
	}
	return envelope, nil
}

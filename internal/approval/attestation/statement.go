// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package attestation signs and verifies attestations. The cluster cannot see who wrote the code in an image. So
// a pipeline signs a list of the latest commits with their authors, for an image or for the manifests of a
// Release:
//
//	subject: registry.example.com/shop/api@sha256:1b2c...
//	changes: 9f2c "Add invoices" by github:alice, 41d0 "Fix the tax" by github:dana, ...
//
// An attestation is an in-toto statement (https://github.com/in-toto/attestation, v1) in a DSSE envelope, so
// that other tools can verify it too. Package provenance finds out which of its changes are new in a candidate.
package attestation

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
)

// The types of an attestation, from the outside to the inside.
const (
	PayloadType   = "application/vnd.in-toto+json"
	StatementType = "https://in-toto.io/Statement/v1"
	PredicateType = "https://countersign.dev/changes/v1"
)

// MaxChanges is the largest number of changes in an attestation.
const MaxChanges = 200

// Statement is the payload of an attestation.
type Statement struct {
	Type          string    `json:"_type"`
	Subject       []Subject `json:"subject"`
	PredicateType string    `json:"predicateType"`
	Predicate     Predicate `json:"predicate"`
	// Payload has the signed bytes. Only Open sets it.
	Payload []byte `json:"-"`
}

// Subject is an image with or without a tag, or release:NAMESPACE/NAME for manifests. Digest has the key sha256, with 64 hex digits.
type Subject struct {
	Name   string            `json:"name"`
	Digest map[string]string `json:"digest"`
}

// Predicate says where the subjects come from.
type Predicate struct {
	// Repository is the address of the Git repository, without credentials. Commit is the one that the pipeline built.
	Repository string `json:"repository"`
	Commit     string `json:"commit"`
	// Paths limits Changes to those that touch these files or directories. It is empty for the whole repository.
	Paths []string `json:"paths,omitempty"`
	// Changes are the latest ones, latest first.
	Changes []v1alpha2.Change `json:"changes"`
	// Teams has the reviewers who belong to teams of the Git host, by names such as github:acme/reviewers.
	Teams map[string][]string `json:"teams,omitempty"`
	// Bots are the accounts that the pipeline treats as bots. Their reviews count in no attestation of the same revision.
	Bots []string `json:"bots,omitempty"`
	// Complete is true if the repository has no earlier change.
	Complete bool `json:"complete,omitempty"`
	// Manifests is the content of the Release in its normal form. Only an attestation of manifests has it.
	Manifests json.RawMessage `json:"manifests,omitempty"`
}

// Origin identifies what a list of changes is about. Another repository, or other paths, could leave out changes.
func (p *Predicate) Origin() string {
	return strings.Join(append([]string{p.Repository}, slices.Sorted(slices.Values(p.Paths))...), " ")
}

var hostAccount = regexp.MustCompile(`^([a-z]+:)[^\s#@]*(#[0-9]+)$`)

// SplitAccount splits an account such as github:alice#583231 into github:alice and github:#583231. People can
// change their login, but not their ID. For any other name, SplitAccount returns that name and an empty ID.
func SplitAccount(account string) (login, id string) {
	if !strings.Contains(account, "#") { // Most names have no ID, and the regular expression is slow.
		return account, ""
	}
	if m := hostAccount.FindStringSubmatch(account); m != nil {
		host := m[1]   // github:
		number := m[2] // #583231
		return strings.TrimSuffix(account, number), host + number
	}
	return account, ""
}

// NamesAccount reports whether a name from a list of bots stands for an account. If the name has an ID, only that ID counts.
func NamesAccount(name, account string) bool {
	login, id := SplitAccount(account)
	if _, namedID := SplitAccount(name); namedID != "" {
		return namedID == id
	}
	return strings.EqualFold(name, login)
}

// dependencyBots write what the configuration in the repository tells them. Renovate has an ID, because
// anyone can give an app that name on their own GitHub server.
var dependencyBots = []string{"github:dependabot[bot]", "github:renovate[bot]#29139614"}

// IsIndependentBot reports whether a person can review what a bot writes, because they cannot control it.
// That holds for Dependabot, Renovate, and the trusted bots that attest --bot names.
func IsIndependentBot(account string, trustedBots []string) bool {
	return slices.ContainsFunc(slices.Concat(dependencyBots, trustedBots), func(bot string) bool { return NamesAccount(bot, account) })
}

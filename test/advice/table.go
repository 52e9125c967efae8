// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package advice has the table of all messages that say what to run or set.
//
// TestEveryMessageHasARow compares the table with the source, and prints the line to add for a new message. TestAdvice in
// test/integration/policies follows each row of followed.yaml under the sample policies light and regulated. A message that no test
// follows belongs in not-followed.yaml, under its reason.
package advice

import (
	_ "embed"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"
)

var (
	//go:embed followed.yaml
	followed []byte
	//go:embed not-followed.yaml
	notFollowed []byte
)

// Row has exactly one of Mistake, Run, Scenario, Why and NoAdvice. The first three are in the order of their cost.
type Row struct {
	// Says has a line for each message: any part of its text in the source that no other message has.
	Says string `json:"says"`
	// Only is light or regulated, if the message cannot appear under the other policy.
	Only string `json:"only"`

	// Mistake is a merge patch for the part At of a valid manifest. Fix is merged next, and does what the message says.
	// Both are sent as dry runs.
	At      string         `json:"at"`
	Mistake map[string]any `json:"mistake"`
	Fix     map[string]any `json:"fix"`

	// Run is a command that fails for the user Who, on a Release whose second version awaits approval. Then has to succeed, as ThenWho.
	// They default to the last command in the message, and to Who. Fill replaces placeholders. Each kubectl command is a dry run.
	Who     string            `json:"who"`
	Run     string            `json:"run"`
	ThenWho string            `json:"thenWho"`
	Then    string            `json:"then"`
	Fill    map[string]string `json:"fill"`

	// Scenario names a function of TestAdvice that has its own Release.
	Scenario string `json:"scenario"`

	// Why is the reason why no test follows these messages.
	Why string `json:"why"`
	// NoAdvice says what these texts are, if they only look like advice.
	NoAdvice string `json:"noAdvice"`
}

// Table returns all rows.
func Table() (rows []Row, err error) {
	err = yaml.UnmarshalStrict(slices.Concat(followed, notFollowed), &rows)
	return rows, err
}

// Fragments returns the lines of Says.
func (r Row) Fragments() []string { return strings.Split(strings.TrimSpace(r.Says), "\n") }

// IsFollowed reports whether TestAdvice runs the row.
func (r Row) IsFollowed() bool { return r.Mistake != nil || r.Run != "" || r.Scenario != "" }

// Shows reports whether an output of the product has a fragment. It ignores line breaks and case, because a message can begin a sentence.
func Shows(output, fragment string) bool {
	pattern := strings.ReplaceAll(regexp.QuoteMeta(fragment), regexp.QuoteMeta(Wildcard), ".*")
	return regexp.MustCompile("(?i)" + pattern).MatchString(strings.Join(strings.Fields(output), " "))
}

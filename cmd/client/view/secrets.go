// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"fmt"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
)

// secretNotes names the keys of Secrets that the candidate changes, and the Secrets that rotate.
func secretNotes(c *v1alpha1.CandidateStatus) (notes []string) {
	for _, s := range c.SecretChanges {
		for _, list := range []struct {
			what string
			keys []string
		}{{"has new keys", s.Added}, {"has other values in", s.Changed}, {"no longer has", s.Removed}} {
			if len(list.keys) > 0 {
				notes = append(notes, fmt.Sprintf("Secret %s %s: %s", s.Name, list.what, strings.Join(list.keys, ", ")))
			}
		}
		if s.More > 0 {
			notes = append(notes, fmt.Sprintf("Secret %s also differs in %s", s.Name, plural(int(s.More), "other key")))
		}
	}
	return append(notes, rotationNotes(c)...)
}

// rotationNotes tells approvers what they accept with each Secret that rotates.
func rotationNotes(c *v1alpha1.CandidateStatus) (notes []string) {
	for _, copied := range c.Config {
		if copied.Rotates {
			notes = append(notes, fmt.Sprintf("Secret %s rotates: trusted programs change its values without an approval. Anybody who controls its source controls its values", copied.Name))
		}
	}
	return notes
}

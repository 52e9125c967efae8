// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package configcopy

import (
	"slices"
	"testing"
)

func TestAuthorsSince(t *testing.T) {
	changes := []Change{{Hash: "1", Authors: []string{"dana"}}, {Hash: "2", Authors: []string{"bob"}}, {Hash: "1", Authors: []string{"dev"}}, {Hash: "3", Authors: []string{"erin", "bob"}}}
	for name, tc := range map[string]struct {
		changes []Change
		since   string
		authors []string
		known   bool
	}{
		"all":                          {changes, "", []string{"dana", "bob", "dev", "erin", "bob"}, true},
		"since the last time":          {changes, "1", []string{"erin", "bob"}, true},
		"since an earlier change":      {changes, "2", []string{"dev", "erin", "bob"}, true},
		"sec/184 since unknown data":   {changes, "4", []string{"dana", "bob", "dev", "erin", "bob"}, false},
		"none since":                   {changes, "3", nil, false},
		"no record":                    {nil, "", nil, false},
		"one author is unknown":        {append([]Change{{Hash: "0"}}, changes...), "", []string{"dana", "bob", "dev", "erin", "bob"}, false},
		"the unknown one was approved": {append([]Change{{Hash: "0"}}, changes...), "0", []string{"dana", "bob", "dev", "erin", "bob"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			if authors, known := AuthorsSince(tc.changes, tc.since); !slices.Equal(authors, tc.authors) || known != tc.known {
				t.Errorf("got %v (%v), want %v (%v)", authors, known, tc.authors, tc.known)
			}
		})
	}
}

// TestForReceipt checks that a receipt contains neither the hash of the status nor the same for all keys.
func TestForReceipt(t *testing.T) {
	one, other := hasher(), NewHasher(make([]byte, KeySize))
	if a, b, c := one.ForReceipt("x"), one.ForReceipt("y"), other.ForReceipt("x"); a == b || a == c || a == "x" {
		t.Errorf("the receipts have %s, %s and %s", a, b, c)
	}
}

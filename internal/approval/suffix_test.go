// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval_test

import (
	"strings"
	"testing"

	"github.com/countersign/countersign/internal/approval"
)

func TestSuggestSuffix(t *testing.T) {
	for _, row := range []struct{ user, taken, want string }{
		{"alice@example.com", "", "alice"},
		{"alice@example.com", "alice", "alice-example.com"},
		{"oidc:alice", "", "oidc-alice"},
		{"-.-", "", "user-1"},
		{"-.-", "user-1", "user-2"},
		{strings.Repeat("a", 62) + "-b", "", strings.Repeat("a", 62)},
	} {
		if got := approval.SuggestSuffix(row.user, func(suffix string) bool { return suffix == row.taken }); got != row.want {
			t.Errorf("slot of %s when %q is taken: %q, want %q", row.user, row.taken, got, row.want)
		}
	}
}

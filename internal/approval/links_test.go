// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import "testing"

// Each search shortens the links, so that a long list of accounts cannot slow down the operator.
func TestLinksGetShorter(t *testing.T) {
	next := accountLinks{"a": "b", "b": "c", "c": "c"}
	if last := next.lastAccount("a"); last != "c" || next["a"] != "c" {
		t.Errorf("the last account is %s, and the links are %v", last, next)
	}
}

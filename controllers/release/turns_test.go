// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package release

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/types"
)

func TestTurnsAreFair(t *testing.T) {
	named := func(name string) types.NamespacedName {
		return types.NamespacedName{Namespace: name[:1], Name: name[1:]}
	}
	queue := &turns{limit: 4}
	wants := func(when, want string) {
		t.Helper()
		if got := strings.ReplaceAll(fmt.Sprint(queue.holders), "/", ""); got != want {
			t.Errorf("%s, the turns are with %s, want %s", when, got, want)
		}
	}

	for _, name := range []string{"a1", "a2", "a3", "a4", "b1", "c1", "d1"} {
		if hasTurn, wait := queue.take(named(name)); hasTurn == (wait != nil) {
			t.Errorf("%s has its turn: %t, and waits: %t", name, hasTurn, wait != nil)
		}
	}
	wants("at first", "[a1 a2 b1 c1]")
	if hasTurn, wait := queue.take(named("a3")); hasTurn || wait != nil {
		t.Error("a3 has joined the queue twice")
	}

	queue.end(named("a3"))
	wants("after the end of a turn that a3 does not have", "[a1 a2 b1 c1]")
	queue.end(named("b1"))
	wants("after b1", "[a1 a2 c1 d1]")
	for _, name := range []string{"a1", "c1", "d1"} {
		queue.end(named(name))
	}
	wants("after three more", "[a2 a3]")
}

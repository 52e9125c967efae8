// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"strings"
	"testing"
	"testing/fstest"
)

func TestMutantsMeetTheTestsAboveThem(t *testing.T) {
	repository := fstest.MapFS{"main_test.go": {}, "a/core/x_test.go": {}, "a/core/gate/x_test.go": {}, "a/other/x_test.go": {}}
	for file, want := range map[string]string{
		"a/core/gate/x.go": "a/core/gate a/core", "a/core/world/x.go": "a/core", "a/x.go": "", "main.go": ".",
	} {
		if got := strings.Join(testDirs(repository, file), " "); got != want {
			t.Errorf("the tests of %s are in %q, want %q", file, got, want)
		}
	}
}

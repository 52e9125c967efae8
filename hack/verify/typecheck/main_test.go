// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"testing"
	"testing/fstest"
)

func TestFindsWhatOnlyLinuxHas(t *testing.T) {
	for _, caller := range []string{"caller.go", "caller_test.go"} {
		dir := t.TempDir()
		err := os.CopyFS(dir, fstest.MapFS{
			"go.mod":         {Data: []byte("module example.com/node\n")},
			"doc.go":         {Data: []byte("package node\n")},
			"enter_linux.go": {Data: []byte("package node\nfunc enter() {}\n")},
			caller:           {Data: []byte("package node\nfunc start() { enter() }\n")},
		})
		if err != nil {
			t.Fatal(err)
		}
		if err := check("linux/amd64", dir); err != nil {
			t.Errorf("%s: %v", caller, err)
		}
		if check("darwin/arm64", dir) == nil {
			t.Errorf("%s passes for macOS", caller)
		}
	}
}

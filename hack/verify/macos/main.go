// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Command macos checks that the modules in the given directories have no compile errors on macOS:
//
//	hack/run verify/macos . hack test
//
// It checks the types of their source code and tests. With GOOS=darwin, go vet would first compile all libraries
// again, which takes many minutes with empty caches.
package main

import (
	"log"
	"os"

	"golang.org/x/tools/go/packages"
)

func main() {
	log.SetFlags(0)
	for _, dir := range os.Args[1:] {
		all, err := packages.Load(&packages.Config{
			Mode: packages.NeedTypes | packages.NeedSyntax | packages.NeedImports | packages.NeedDeps,
			Dir:  dir, Tests: true, Env: append(os.Environ(), "GOOS=darwin", "GOARCH=arm64"),
		}, "./...")
		if err != nil {
			log.Fatal(err)
		}
		if packages.PrintErrors(all) > 0 || len(all) == 0 {
			log.Fatalf("the module in %s does not build for macOS", dir)
		}
	}
}

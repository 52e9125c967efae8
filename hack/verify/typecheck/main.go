// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Command typecheck reports the type errors that modules and their tests have on another system.
//
//	hack/run verify/typecheck darwin/arm64 MODULE...
//
// It works on the source code. go vet would first compile every library for that system, which takes many times as long.
package main

import (
	"fmt"
	"log"
	"os"
	"strings"

	"golang.org/x/tools/go/packages"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) < 3 {
		log.Fatal("usage: hack/run verify/typecheck GOOS/GOARCH MODULE...")
	}
	for _, module := range os.Args[2:] {
		if err := check(os.Args[1], module); err != nil {
			log.Fatal(err)
		}
	}
}

// check prints the errors of the module in a directory.
func check(platform, dir string) error {
	goos, goarch, _ := strings.Cut(platform, "/")
	config := &packages.Config{
		Mode:  packages.NeedImports | packages.NeedDeps | packages.NeedTypes, // without NeedDeps, it compiles the libraries
		Dir:   dir,
		Env:   append(os.Environ(), "GOOS="+goos, "GOARCH="+goarch),
		Tests: true,
	}
	loaded, err := packages.Load(config, "./...")
	if err != nil {
		return fmt.Errorf("load the module in %s: %w", dir, err)
	}
	if packages.PrintErrors(loaded) > 0 {
		return fmt.Errorf("the module in %s does not compile for %s", dir, platform)
	}
	return nil
}

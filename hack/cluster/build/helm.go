// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package build

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
)

var condaHelm3 = condaRelease{"3.19.0", []string{"kubernetes-helm"}, []string{"helm"}}

// Helm3 returns the program of Helm 3. It comes from conda-forge if possible. Otherwise Helm3 builds it into dir.
func Helm3(ctx context.Context, dir string, out io.Writer) (string, error) {
	bin, err := condaHelm3.install(ctx, out)
	if err == nil {
		return filepath.Join(bin, "helm"), nil
	}
	fmt.Fprintf(out, "building Helm 3, which takes some minutes the first time: %v\n", err)
	program := filepath.Join(dir, "helm")
	return program, Program(ctx, dir, "helm.sh/helm/v3/cmd/helm@v"+condaHelm3.version, program)
}

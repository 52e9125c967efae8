// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package pipelines

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/countersign/countersign/test/framework"
)

// TestGitHubSchemas validates our GraphQL and REST queries against the schemas that GitHub publishes.
func TestGitHubSchemas(t *testing.T) {
	framework.RequirePackages(t, "npm")
	script := filepath.Join(framework.Root(t), "test/e2e/pipelines/github/schemas.sh")
	t.Log(framework.ExecWithoutCluster(t, framework.Command{Path: script, Env: os.Environ()}))
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package pipelines

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/framework"
)

func TestMain(m *testing.M) { framework.Main(m) }

// pluginCommand returns the command that runs kubectl countersign in dir.
func pluginCommand(t *testing.T, dir string, args ...string) framework.Command {
	t.Helper()
	return framework.Command{Path: framework.PluginBinary(t), Args: args, Dir: dir}
}

// runPlugin runs a subcommand of kubectl countersign for the app's Release, as a user.
func runPlugin(t *testing.T, app *framework.App, user, subcommand string, flags ...string) string {
	t.Helper()
	args := slices.Concat(strings.Fields(subcommand), []string{app.Name, "-n", app.Namespace, "--context", user}, flags)
	return app.Exec(t, framework.Command{Path: framework.PluginBinary(t), Args: args})
}

// deleteCluster deletes a cluster before its test ends, to show that an audit does not need it.
func deleteCluster(t *testing.T, c *framework.Cluster) {
	t.Helper()
	if t.Failed() {
		t.FailNow() // the artifacts come from the cluster
	}
	_, err := local.Down(framework.Context(), c.Local.Name(), t.Output())
	framework.Must(t, err)
}

func writeFile(t *testing.T, path, content string) {
	t.Helper()
	framework.Must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	framework.Must(t, os.WriteFile(path, []byte(content), 0o600))
}

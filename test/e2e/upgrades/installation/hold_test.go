// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/test/framework"
)

// holdSwitches denies the operator's changes to Service selectors until release is called. The operator can still record a
// switch in the status.
func holdSwitches(t *testing.T, app *framework.App) (release func()) {
	t.Helper()
	const policy = "test/e2e/upgrades/installation/testdata/hold.yaml"
	app.Kubectl(t, framework.Admin, "apply", "-f", policy)
	awaitHold(t, app, true)
	return func() {
		app.Kubectl(t, framework.Admin, "delete", "-f", policy)
		awaitHold(t, app, false)
	}
}

// awaitHold sends dry runs, because the API server loads admission policies asynchronously.
func awaitHold(t *testing.T, app *framework.App, wantHeld bool) {
	t.Helper()
	patch := fmt.Sprintf(`{"metadata":{"annotations":{%q:"99"}},"spec":{"selector":{%q:"green","test":"hold"}}}`,
		v1alpha1.EpochAnnotation, v1alpha1.ColorLabel)
	framework.Eventually(t, "the policy change takes effect", func() error {
		output, _ := app.TryKubectl(t, framework.Admin, "patch", "service", app.Name, "-n", app.Namespace,
			"--dry-run=server", "--as", framework.OperatorUser, "--type=merge", "-p", patch) // the output has the denial
		if strings.Contains(output, "held by the test") != wantHeld {
			return errors.New(output)
		}
		return nil
	})
}

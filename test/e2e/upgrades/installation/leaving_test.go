// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/framework"
)

// Helm keeps these objects when it uninstalls Countersign.
const (
	keptKinds  = "validatingadmissionpolicybinding,validatingadmissionpolicy"
	keptPolicy = "leave-before-deploying.countersign.dev"
)

// TestUninstallationGuide follows docs/getting-started/installation.md with the sample policies light and regulated, under load.
// A third application has lost its Release, and a fourth misses the first step. In the end, Helm upgrades all four.
func TestUninstallationGuide(t *testing.T) {
	framework.RequireRoot(t)
	framework.PluginBinary(t)
	cluster := framework.StartCluster(t, framework.ClusterOptions{Name: "leaving"})
	oneReplica := []string{"--set", "operator.replicas=1,webhook.replicas=1"}
	cluster.Install(t, framework.InstallOptions{Helm: &framework.HelmOptions{Args: oneReplica}})
	cluster.Kubectl(t, framework.Admin, "apply", "-f", "config/samples/policies/light.yaml", "-f", "config/samples/policies/regulated.yaml")
	cluster.Kubectl(t, framework.Admin, "create", "clusterrolebinding", "owners",
		"--clusterrole=countersign-release-owner", "--group=developers")

	light := installStore(t, cluster, "team-store")
	regulated := installStore(t, cluster, "prod-store")
	deleted := installStore(t, cluster, "prod-deleted")
	loads := map[*framework.App]*framework.Load{}
	for _, app := range []*framework.App{light, regulated, deleted} {
		loads[app] = promoteStore(t, app)
	}
	deleted.Kubectl(t, framework.Developer, "delete", "release", "store", "-n", deleted.Namespace, "--timeout=2m")

	// The first attempt changes nothing, and its message has the command that lets the second one succeed.
	out, err := leave(t, cluster, framework.Developer, "--all-namespaces")
	refusal := fmt.Sprint(out, err)
	_, advice, _ := strings.Cut(refusal, "kubectl patch approvalpolicy regulated --type=merge -p '")
	patch, _, hasAdvice := strings.Cut(advice, "'")
	if err == nil || !hasAdvice {
		t.Fatalf("leave does not say what to do under the policy regulated: %s", refusal)
	}
	light.Release(t)
	regulated.Release(t)
	cluster.Kubectl(t, framework.Admin, "patch", "approvalpolicy", "regulated", "--type=merge", "-p", patch)
	for _, app := range []*framework.App{regulated, deleted} {
		framework.Eventually(t, "the changed policy applies", func() error {
			rules := app.Kubectl(t, framework.Admin, "get", "releaseindex", "releases", "-n", app.Namespace, "-o=jsonpath={.denyRules}")
			if rules != "" {
				return fmt.Errorf("it still has %s", rules)
			}
			return nil
		})
	}
	_, err = leave(t, cluster, framework.Developer, "--all-namespaces")
	framework.Must(t, err)

	forgotten := installStore(t, cluster, "team-forgotten")
	loads[forgotten] = promoteStore(t, forgotten)
	uninstall(t, cluster)
	_, err = forgotten.TryExec(t, storeCommand(t, forgotten, framework.Admin, "upgrade", "v2", "--set", "countersign=true"))
	framework.ExpectDenied(t, "an upgrade of a held application", err, "kubectl countersign leave store -n team-forgotten")
	_, err = leave(t, cluster, framework.Admin, "store", "-n", forgotten.Namespace)
	framework.Must(t, err)

	for app := range loads {
		app.Exec(t, storeCommand(t, app, framework.Admin, "upgrade", "v2", "--wait", "--timeout=3m", "--reset-values"))
	}
	for app, load := range loads {
		app.AwaitServing(t, app.Name, "v2")
		load.ExpectNoLoss(t)
		const want = "deployment.apps/store service/store configmap/kube-root-ca.crt configmap/store"
		framework.Eventually(t, "only the chart's objects remain in "+app.Namespace, func() error {
			out := app.Kubectl(t, framework.Admin, "get", "releases,deployments,services,configmaps", "-n", app.Namespace, "-o", "name")
			if got := strings.Join(strings.Fields(out), " "); got != want {
				return fmt.Errorf("got %s", got)
			}
			return nil
		})
	}
}

// installStore installs v1 of the chart in a new namespace, which a sample policy covers.
func installStore(t *testing.T, cluster *framework.Cluster, namespace string) *framework.App {
	cluster.Kubectl(t, framework.Admin, "create", "namespace", namespace)
	app := cluster.App(t, namespace, "store")
	app.Grant(t, "countersign-release-approver", "qa", "security", "developers")
	app.AwaitGoverned(t)
	app.Exec(t, storeCommand(t, app, framework.Developer, "install", "v1", "--set", "countersign=true"))
	return app
}

// promoteStore gets the approvals that the namespace's sample policy requires, and starts the application's users.
func promoteStore(t *testing.T, app *framework.App) *framework.Load {
	approvers := []string{"dana"}
	if strings.HasPrefix(app.Namespace, "prod-") {
		approvers = []string{framework.QA, framework.Security}
	}
	digest := app.AwaitCandidate(t)
	for _, approver := range approvers {
		app.Approve(t, approver, digest)
	}
	app.AwaitActive(t, digest)
	app.AwaitServing(t, app.Name, "v1")
	return app.StartLoad(t, framework.LoadOptions{Rate: 20})
}

func storeCommand(t *testing.T, app *framework.App, user, subcommand, version string, flags ...string) framework.Command {
	chart := filepath.Join("test", "e2e", "upgrades", "installation", "testdata", "store")
	args := []string{subcommand, app.Name, chart, "--namespace", app.Namespace, "--kube-context", user}
	args = append(args, "--set", "image="+local.DemoImage(version))
	return framework.Command{Path: framework.HelmBinary(t), Args: append(args, flags...)}
}

func leave(t *testing.T, cluster *framework.Cluster, user string, args ...string) (string, error) {
	return cluster.TryExec(t, framework.Command{Path: framework.PluginBinary(t), Args: append([]string{"leave", "--context", user}, args...)})
}

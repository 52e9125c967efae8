// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

// newcomer has only the files of make dist and the plugin of go install, in a directory outside the checkout.
type newcomer struct {
	*framework.Cluster
	home string
}

func (n newcomer) tryPlugin(t *testing.T, user string, args ...string) (string, error) {
	command := n.KubectlCommand(user, args...)
	command.Path, command.Dir = filepath.Join(n.home, "kubectl-countersign"), n.home
	out, err := n.TryExec(t, command)
	if err != nil {
		out += err.Error()
	}
	return strings.Join(strings.Fields(out), " "), err
}

func (n newcomer) plugin(t *testing.T, user string, args ...string) {
	t.Helper()
	_, err := n.tryPlugin(t, user, args...)
	framework.Must(t, err)
}

func (n newcomer) kubectl(t *testing.T, args ...string) string {
	t.Helper()
	command := n.KubectlCommand(framework.Admin, args...)
	command.Dir = n.home
	return n.Exec(t, command)
}

func startNewcomer(t *testing.T, cluster string) newcomer {
	framework.RequireRoot(t)
	n := newcomer{Cluster: framework.StartCluster(t, framework.ClusterOptions{Name: cluster}), home: t.TempDir()}
	n.Exec(t, framework.Command{Path: "go", Args: []string{"install", "./cmd/kubectl-countersign"}, Env: []string{"GOBIN=" + n.home}})
	return n
}

// approveAndRollBack releases two versions, and rolls the second one back.
func (n newcomer) approveAndRollBack(t *testing.T) *framework.App {
	app := newSampleApp(t, n.Cluster)
	app.Promote(t, "v1")
	app.AwaitStable(t)
	digest := app.Deploy(t, "v2")
	for _, approver := range []string{framework.QA, framework.Security} {
		n.plugin(t, approver, "approve", app.Name, "-n", app.Namespace, "--digest", digest)
	}
	app.AwaitActive(t, digest)
	n.plugin(t, framework.Developer, "rollback", app.Name, "-n", app.Namespace, "--yes")
	app.AwaitRolledBack(t)
	return app
}

func TestInstallationWithThePackagedChart(t *testing.T) {
	n := startNewcomer(t, "packaged")
	chart, imageArchive := framework.Package(t, framework.Root(t), framework.ImageRepository+":"+currentTag)
	n.LoadImage(t, imageArchive)
	install := []string{"install", "countersign", chart, "--set", "image.tag=" + currentTag, "--create-namespace"}
	install = slices.Concat(install, helmWait, []string{"--namespace", framework.SystemNamespace})
	n.Exec(t, framework.Command{Path: framework.HelmBinary(t), Args: install, Dir: n.home})
	n.AwaitInstallation(t)
	n.approveAndRollBack(t)
}

func TestInstallationWithKubectl(t *testing.T) {
	n := startNewcomer(t, "manifests")
	n.Exec(t, framework.Command{Path: "go", Args: []string{"-C", "hack/gen/chart", "run", ".", "-manifests", n.home}})
	n.LoadOperatorImage(t, framework.HelmOptions{})
	expectPreflight(t, n)

	n.kubectl(t, "apply", "-f", "crds.yaml", "-f", "install.yaml")
	n.AwaitInstallation(t)
	if policies := n.kubectl(t, "get", "approvalpolicies", "-o", "name"); strings.Contains(policies, "/") {
		t.Errorf("the installation has the policies %s", policies)
	}
	app := n.approveAndRollBack(t)

	records := n.kubectl(t, "get", "auditrecords", "-o", "name")
	configKey := []string{"get", "secret", "countersign-config-key", "-n", framework.SystemNamespace, "-o", "jsonpath={.metadata.uid}"}
	before := n.kubectl(t, configKey...)
	n.kubectl(t, "delete", "-f", "install.yaml")
	n.kubectl(t, "wait", "--for=delete", "pods", "--all", "-n", framework.SystemNamespace, "--timeout=90s")
	n.kubectl(t, "apply", "-f", "crds.yaml", "-f", "install.yaml")
	n.AwaitInstallation(t)
	if after := n.kubectl(t, "get", "auditrecords", "-o", "name"); !strings.HasPrefix(after, records) {
		t.Errorf("the AuditRecords were\n%s\nand now are\n%s", records, after)
	}
	if after := n.kubectl(t, configKey...); after != before {
		t.Errorf("the key for the digests of Secrets has the UID %s, want %s", after, before)
	}
	app.Apply(t, framework.Developer, app.Manifest("v1"))
	app.AwaitPhase(t, v1alpha2.PhaseStable)
	app.Promote(t, "v3")
	archive := filepath.Join(n.home, "archive")
	n.plugin(t, framework.Admin, "audit", "export", archive)
	n.plugin(t, framework.Admin, "audit", "list", archive)
}

// expectPreflight runs doctor before the installation: as an administrator, and as a user who has only the role view.
func expectPreflight(t *testing.T, n newcomer) {
	const namespace = "legacy"
	n.Create(t, &corev1.Namespace{Name: namespace})
	n.kubectl(t, "create", "rolebinding", "view", "-n", namespace, "--clusterrole=view", "--group=qa")
	n.kubectl(t, "create", "rolebinding", "edit", "-n", namespace, "--clusterrole=edit", "--group=developers")
	n.kubectl(t, "create", "deployment", "cache", "-n", namespace, "--image=countersign.local/demoapp:v1")
	n.kubectl(t, "rollout", "status", "deployment/cache", "-n", namespace)
	sample, err := os.ReadFile(filepath.Join(framework.Root(t), "config/samples/policies/regulated.yaml"))
	framework.Must(t, err)
	policy := strings.Replace(string(sample), "  namespaces: [", "  namespaces: ["+namespace+", ", 1)
	framework.Must(t, os.WriteFile(filepath.Join(n.home, "policy.yaml"), []byte(policy), 0o600))

	for user, texts := range map[string][]string{
		framework.QA:    {"fits the default installation", "signed in personally and can approve", "You cannot see who can"},
		framework.Admin: {"group developers (RoleBinding legacy/edit)"},
	} {
		out, err := n.tryPlugin(t, user, "doctor", "-n", namespace, "--policy", "policy.yaml")
		texts = append(texts, "is supported", "deployment/cache", "ApprovalPolicy regulated denies", "Countersign is not installed")
		for _, text := range texts {
			if err == nil || !strings.Contains(out, text) {
				t.Errorf("doctor ends with %v for %s, want an error and %q:\n%s", err, user, text, out)
			}
		}
	}
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/test/framework"
)

const migrationPage = "docs/operations/migration.md"

// TestMigration tries helm upgrade over version 0.3.0, and then runs the commands of the page that the error names.
func TestMigration(t *testing.T) {
	chart := filepath.Join(framework.Root(t), "charts", "countersign")
	steps := readSteps(t,
		"dist/countersign-0.4.0.tgz", chart,
		"image.digest=sha256:DIGEST", "image.tag="+currentTag,
		"TIME", time.Now().Add(time.Hour).UTC().Format(time.RFC3339),
		"leave shop", "leave shop --yes",
	)
	framework.RequirePackages(t, "jq")
	newPluginDir := filepath.Dir(framework.PluginBinary(t))
	c := startOldCluster(t, "migration")
	helm(t, c.Cluster, "install", "countersign", filepath.Join(c.source, "charts", "countersign"), "--create-namespace",
		"--set", "image.tag="+oldTag+",operator.replicas=1,webhook.replicas=1,podDisruptionBudget.create=false")
	loads := c.deployShop(t)
	const strict = "spec: {otherWorkloads: {action: Refuse}, unknownAuthorPolicy: Refuse, requirements: {start: AfterApproval}}"
	c.run(t, framework.Admin, "kubectl patch approvalpolicy regulated --type=merge -p '"+strict+"'")

	c.upgradeWithHelmByMistake(t, chart)

	c.run(t, framework.Admin, steps.script(t, "1. Save the configuration"))
	c.run(t, framework.Developer, steps.script(t, "2. Leave"))
	export := c.run(t, framework.Admin, steps.script(t, "3. Export the AuditRecords"))
	c.expectPlainApplication(t)
	c.run(t, framework.Admin, steps.script(t, "4. Uninstall"))

	c.pluginDir = newPluginDir
	c.expectArchiveWithPromotion(t, export)
	c.run(t, framework.Admin, steps.script(t, "5. Install"))
	c.AwaitWebhook(t)
	c.AwaitGoverned(t)
	onboarding := steps["6. Onboard the applications"]
	c.run(t, framework.Developer, onboarding[0])
	// In place, the worker gets the same name as under version 0.3.0.
	c.run(t, framework.Developer, `
		sed -i 's/shop-mail, strategy: BlueGreen/shop-mail, strategy: InPlace/' shop/templates/release.yaml
		echo '  observationSeconds: 1' >> shop/templates/release.yaml`)
	c.run(t, framework.Developer, onboarding[1])
	digest := c.AwaitCandidate(t)
	for _, user := range approvers {
		c.Approve(t, user, digest)
	}
	c.AwaitActive(t, digest)
	color := c.AwaitStable(t).Status.Active.Color

	c.run(t, framework.Admin, fmt.Sprintf("kubectl get deployment/shop-%s deployment/shop-mail-active cronjob/shop-report-active", color))
	c.run(t, framework.Admin, "kubectl wait --for=delete pods --selector='app,!countersign.dev/release' --timeout=2m")
	expectNoErrors(t, loads)
}

func (c *oldCluster) upgradeWithHelmByMistake(t *testing.T, chart string) {
	const installation = "helm history countersign -n countersign-system -o json; " +
		"kubectl get crds,validatingadmissionpolicies,deployments -n countersign-system " +
		"-o jsonpath='{.items[*].metadata.generation}'"
	before := c.run(t, framework.Admin, installation)
	records := c.auditRecords(t)

	upgrade := fmt.Sprintf("helm upgrade countersign %s -n countersign-system --reset-then-reuse-values --rollback-on-failure", chart)
	_, err := c.TryExec(t, c.shell(t, framework.Admin, upgrade))
	framework.ExpectDenied(t, "helm upgrade over 0.3.0", err, migrationPage)

	if after := c.run(t, framework.Admin, installation); after != before {
		t.Errorf("helm upgrade changed the installation from\n%s\nto\n%s", before, after)
	}
	c.expectAuditRecords(t, records)
}

// expectPlainApplication waits until the namespace has nothing of version 0.3.0 that the new operator could mistake for its own.
func (c *oldCluster) expectPlainApplication(t *testing.T) {
	c.await(t, "no object has a label or a selector of Countersign", `
		objects=$(kubectl get deployments,replicasets,cronjobs,jobs,services,pdb,configmaps,controllerrevisions --no-headers \
			-o custom-columns=:.kind,:.metadata.name,:.metadata.labels,:.spec.selector)
		! grep countersign <<<"$objects"`)
}

var headLine = regexp.MustCompile(`(?m)^Head: (\S+)$`)

func (c *oldCluster) expectArchiveWithPromotion(t *testing.T, export string) {
	head := headLine.FindStringSubmatch(export)
	if head == nil {
		t.Fatal("the export printed no head")
	}
	list := c.run(t, framework.Admin, "kubectl countersign audit list archive-0.3.0 --head "+head[1])
	if !strings.Contains(list, "Promote") {
		t.Error("the archive lacks the promotion")
	}
}

// pageSteps has the code blocks of a page, by the heading of their section.
type pageSteps map[string][]string

// readSteps replaces placeholders, given as pairs of old and new text.
func readSteps(t *testing.T, replacements ...string) pageSteps {
	page, err := os.ReadFile(filepath.Join(framework.Root(t), migrationPage))
	framework.Must(t, err)
	steps := pageSteps{}
	for section := range strings.SplitSeq(strings.NewReplacer(replacements...).Replace(string(page)), "\n## ") {
		heading, text, _ := strings.Cut(section, "\n")
		for i, part := range strings.Split(text, "```\n") {
			if isCode := i%2 == 1; isCode {
				steps[heading] = append(steps[heading], part)
			}
		}
	}
	return steps
}

func (s pageSteps) script(t *testing.T, heading string) string {
	if len(s[heading]) == 0 {
		t.Fatalf("%s has no commands under %q", migrationPage, heading)
	}
	return strings.Join(s[heading], "")
}

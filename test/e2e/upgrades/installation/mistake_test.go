// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

// TestKubectlApplyOverOldVersion covers what Helm prevents: kubectl continues after an error, so the new admission policies,
// webhook configuration and Deployments meet the old CRDs.
func TestKubectlApplyOverOldVersion(t *testing.T) {
	c := startOldCluster(t, "mistake")
	applyOldVersion := fmt.Sprintf(`
		kubectl apply -k %s/config/crd
		kubectl wait --for=jsonpath='{.status.acceptedNames.listKind}' -f %[1]s/config/crd/bases
		kubectl wait --for=condition=Established -f %[1]s/config/crd/bases
		kubectl apply --server-side -k %s
		kubectl rollout status deployment/countersign-operator deployment/countersign-webhook -n countersign-system --timeout=2m`,
		c.source, writeKustomization(t, c.source, oldTag))
	c.run(t, framework.Admin, applyOldVersion)
	loads := c.deployShop(t)
	records := c.auditRecords(t)

	// The policy no-internal-addresses matches all namespaces, so no Service can be written while its paramKind is missing.
	c.run(t, framework.Developer, "kubectl create service clusterip plain --tcp=80:8080")

	applyCRDs := c.KubectlCommand(framework.Admin, "apply", "-k", "config/crd")
	applyCRDs.Quiet = true // the error repeats each schema
	_, err := c.TryExec(t, applyCRDs)
	framework.ExpectDenied(t, "the new CRDs", err, "status.storedVersions")
	_, err = c.TryKubectl(t, framework.Admin, "apply", "--server-side", "-k", writeKustomization(t, framework.Root(t), currentTag))
	framework.ExpectDenied(t, "the new default policy", err, `no matches for kind "ApprovalPolicy"`)

	c.awaitPoliciesWithoutCRD(t)
	c.expectWorkloadsToRun(t)
	for _, component := range []string{"operator", "webhook"} {
		c.await(t, "the "+component+" says what to do", fmt.Sprintf(
			"kubectl describe pods -n countersign-system -l app.kubernetes.io/component=%s | grep -c %s", component, migrationPage))
	}
	c.expectAuditRecords(t, records)

	c.await(t, "version 0.3.0 applies without an error", applyOldVersion) // kubectl sends Services before policies
	c.await(t, "the gate is on again", `
		denial=$(! kubectl delete deployment shop-mail-active --dry-run=server 2>&1)
		grep workloads-run-as-approved <<<"$denial"`)
	c.await(t, "the webhook responds", "kubectl annotate release shop --dry-run=server example.com/test=true")
	c.run(t, framework.Developer, "helm upgrade shop ./shop --set tag=v2 --force-conflicts")
	c.promoteWithOldVersion(t, "v2")
	c.expectAuditRecords(t, records)
	expectNoErrors(t, loads)
}

// writeKustomization returns a directory with the kustomization of docs/getting-started/installation.md.
func writeKustomization(t *testing.T, source, imageTag string) string {
	dir := t.TempDir()
	base, err := filepath.Rel(dir, filepath.Join(source, "config", "default"))
	framework.Must(t, err)
	text := fmt.Appendf(nil, "resources: [%s]\nimages: [{name: %s, newTag: %s}]\n", base, framework.ImageRepository, imageTag)
	framework.Must(t, os.WriteFile(filepath.Join(dir, "kustomization.yaml"), text, 0o600))
	return dir
}

// awaitPoliciesWithoutCRD waits until the API server enforces the new policies. They deny each Pod in a namespace that they match.
func (c *oldCluster) awaitPoliciesWithoutCRD(t *testing.T) {
	c.run(t, framework.Admin, "kubectl create namespace matched; kubectl label namespace matched "+v1alpha2.GovernedLabel+"=true")
	c.await(t, "the new policies are enforced", `
		denial=$(! kubectl run test -n matched --image=countersign.local/demoapp:v1 --dry-run=server 2>&1)
		grep paramKind <<<"$denial"`)
}

// expectWorkloadsToRun needs new Pods, new endpoints and the scale subresource, for a Release and for a plain Deployment.
func (c *oldCluster) expectWorkloadsToRun(t *testing.T) {
	c.run(t, framework.Developer, `
		kubectl delete jobs --all
		kubectl scale deployment shop shop-mail --replicas=3
		kubectl create deployment plain --image=countersign.local/demoapp:v1
		kubectl scale deployment plain --replicas=3`)
	for _, service := range []string{"shop", "shop-mail", "plain"} {
		c.await(t, "Service "+service+" has three endpoints", fmt.Sprintf(`
			ready=$(kubectl get endpointslices -l kubernetes.io/service-name=%s -o jsonpath='{..conditions.ready}')
			echo "$ready"; test "$ready" = 'true true true'`, service))
	}
	c.await(t, "the CronJob has run", "kubectl get jobs | grep -c 'shop-report-active.*Complete'")
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package pipelines

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

// TestChangeManagement checks the CheckTemplate samples against real systems. Production promotes only what has an approved
// ticket in Gitea and has passed in a second cluster, and it rolls back when Alertmanager has an alert.
func TestChangeManagement(t *testing.T) {
	framework.RequireRoot(t)
	framework.PluginBinary(t) // the compiler would starve a running cluster of CPU
	systems := startExternalSystems(t)
	staging := newStaging(t)
	production := newProduction(t, systems, staging)
	production.Promote(t, "v1", withImage(production.PinnedDemoImage(t, "v1")))
	production.AwaitStable(t)

	// A failed trial of a check has no effect on the Release.
	framework.Must(t, systems.writeRequestMetrics(t.Context(), 100))
	expectFailedTrial(t, production, "error-rate")

	production.Kubectl(t, framework.Admin, "patch", "approvalpolicy", production.Namespace, "--type=merge",
		"-p", `{"spec":{"requirements":{"preconditions":["change-ticket","staging"]}}}`)
	traffic := production.StartLoad(t, framework.LoadOptions{Rate: 100})

	// v2 has passed staging, and waits for its ticket. It then needs no new approvals.
	image := production.PinnedDemoImage(t, "v2")
	passStaging(t, staging, "v2", image)
	digest := production.Deploy(t, "v2", withImage(image))
	ticket := systems.openTicket(digest)
	production.Approve(t, framework.QA, digest)
	production.Approve(t, framework.Security, digest)
	expectBlockedBy(t, production, "change-ticket", image)
	expectFailedTrial(t, production, "change-ticket")
	systems.approveTicket(ticket)
	production.AwaitActive(t, digest)
	production.AwaitStable(t)
	if !hasMigrationJob(t, production, image) {
		t.Fatal("v2 was promoted without its migration")
	}

	// v3 has an approved ticket, and waits for staging.
	image = production.PinnedDemoImage(t, "v3")
	digest = production.Deploy(t, "v3", withImage(image))
	systems.approveTicket(systems.openTicket(digest))
	production.Approve(t, framework.QA, digest)
	production.Approve(t, framework.Security, digest)
	expectBlockedBy(t, production, "staging", image)
	passStaging(t, staging, "v3", image)
	production.AwaitActive(t, digest)

	// v3 passes its probes, but an alert fires.
	framework.Must(t, systems.fireAlert(t.Context(), "CheckoutFails"))
	evidence := production.AwaitRolledBack(t).Status.RolledBack.Evidence
	runPlugin(t, production, framework.Admin, "history")
	if evidence.Check != "alerts" {
		t.Fatalf("the rollback has another cause: %s", evidence.Message)
	}
	traffic.ExpectNoErrors(t)

	dir := t.TempDir()
	production.Exec(t, pluginCommand(t, dir, "audit", "export", "archive"))
	deleteCluster(t, production.Cluster)
	deleteCluster(t, staging.Cluster)
	shown := framework.ExecWithoutCluster(t, pluginCommand(t, dir, "audit", "show", "archive", "shop/shop", "2"))
	if !strings.Contains(shown, "change-ticket passed (ticket 1); staging passed") {
		t.Errorf("the record of v2 lacks its preconditions:\n%s", shown)
	}
}

// newEnvironment starts a cluster for an application with a migration.
func newEnvironment(t *testing.T, name string, policy func(*v1alpha2.ApprovalPolicySpec), option framework.ReleaseOption) *framework.App {
	cluster := framework.StartCluster(t, framework.ClusterOptions{Name: name})
	cluster.Install(t, framework.InstallOptions{})
	app := cluster.NewApp(t, framework.AppOptions{
		Namespace:      "shop",
		Policy:         policy,
		WithoutService: true,
		Defaults: []framework.ReleaseOption{
			framework.WithSpec("prePromotionJobs: [{name: migrate, args: [migrate]}]"),
			framework.WithHTTPProbe(2),
			framework.WithContainer(func(c *corev1.Container) { c.ReadinessProbe.TimeoutSeconds = 5 }),
			option,
		},
	})
	service := framework.NewService(app.Namespace, app.Name)
	service.Spec.Ports[0].TargetPort = intstr.FromString("http")
	app.Apply(t, framework.Developer, service)
	return app
}

func withImage(image string) framework.ReleaseOption {
	return framework.WithContainer(func(c *corev1.Container) { c.Image = image })
}

const stagingReader = `
{apiVersion: v1, kind: ServiceAccount, metadata: {namespace: default, name: production}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: read-releases}
rules: [{apiGroups: [countersign.dev], resources: [releases], verbs: [get]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: production}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: read-releases}
subjects: [{kind: ServiceAccount, namespace: default, name: production}]
`

const checkCredentials = `
apiVersion: v1
kind: Secret
metadata: {namespace: %[1]s, name: gitea-login, labels: {countersign.dev/check-headers: "true"}}
stringData: {Authorization: %[2]q}
---
apiVersion: v1
kind: Secret
metadata: {namespace: %[1]s, name: staging-reader, labels: {countersign.dev/check-headers: "true"}}
stringData: {Authorization: %[3]q}
---
{apiVersion: v1, kind: ConfigMap, metadata: {namespace: %[1]s, name: staging-ca}, data: {ca.crt: %[4]q}}
`

// newStaging requires no approval, and lets production read its Releases.
func newStaging(t *testing.T) *framework.App {
	withoutApproval := func(spec *v1alpha2.ApprovalPolicySpec) {
		spec.Rules = nil
		spec.Promotion = v1alpha2.WithoutApproval
	}
	staging := newEnvironment(t, "staging", withoutApproval, framework.WithObservation(2))
	staging.KubectlApply(t, framework.Admin, stagingReader)
	return staging
}

// newProduction installs four CheckTemplate samples, with the Services and credentials that they name.
func newProduction(t *testing.T, systems *externalSystems, staging *framework.App) *framework.App {
	production := newEnvironment(t, "production", nil, framework.WithSpec(`
observationSeconds: 15
checks:
  postPromotion:
  - {name: alerts, templateRef: {name: no-alert}}
  - {name: errors, templateRef: {name: error-rate}}`))

	production.Kubectl(t, framework.Admin, "create", "namespace", "monitoring")
	production.Kubectl(t, framework.Admin, "create", "namespace", "tickets")
	expose(t, production.Cluster, "monitoring", "alertmanager", 9093, systems.alertmanager)
	expose(t, production.Cluster, "monitoring", "influxdb", 8086, systems.influxDB)
	expose(t, production.Cluster, "tickets", "gitea", 3000, strings.TrimPrefix(systems.tickets.URL, "http://"))
	expose(t, production.Cluster, "default", "staging", 6443, strings.TrimPrefix(staging.Config(t, framework.Admin).Host, "https://"))

	token, err := staging.Local.ServiceAccountToken(framework.Context(), "default", "production")
	framework.Must(t, err)
	stagingCA := staging.Kubectl(t, framework.Admin, "get", "configmap", "kube-root-ca.crt", "-o", `jsonpath={.data.ca\.crt}`)
	credentials := fmt.Sprintf(checkCredentials, framework.SystemNamespace, systems.ticketAuthorization(), "Bearer "+token, stagingCA)
	production.KubectlApply(t, framework.Admin, credentials)

	for _, name := range []string{"alertmanager", "influxdb", "gitea", "staging"} {
		sample, err := os.ReadFile(filepath.Join(framework.Root(t), "config/samples/checktemplates", name+".yaml"))
		framework.Must(t, err)
		production.KubectlApply(t, framework.Admin, strings.ReplaceAll(string(sample), "staging.example.com", "staging.default.svc"))
	}
	return production
}

// passStaging applies an image in staging, and waits until it has passed its observation period.
func passStaging(t *testing.T, staging *framework.App, version, image string) {
	t.Helper()
	staging.PinnedDemoImage(t, version) // the node then knows the image by its digest
	staging.Apply(t, framework.Developer, staging.Manifest(version, withImage(image)))
	_, digest, _ := strings.Cut(image, "@")
	staging.Await(t, version+" has passed staging", func(r *v1alpha2.Release) bool {
		_, hasPassed := r.Status.PassedImages[digest]
		return hasPassed
	})
}

// expectBlockedBy waits until only one precondition blocks the candidate. Its migration must not have started.
func expectBlockedBy(t *testing.T, app *framework.App, precondition, image string) {
	t.Helper()
	isUnexpected := func(p v1alpha2.PreconditionStatus) bool {
		if p.Name == precondition {
			return p.State != v1alpha2.CheckFailed
		}
		return p.State != v1alpha2.CheckPassed
	}
	app.Await(t, "only "+precondition+" blocks the candidate", func(r *v1alpha2.Release) bool {
		approved := meta.FindStatusCondition(r.Status.Conditions, v1alpha2.ConditionApproved)
		return approved.Reason == v1alpha2.ReasonPreconditionNotMet && !slices.ContainsFunc(r.Status.Preconditions, isUnexpected)
	})
	runPlugin(t, app, framework.QA, "status")
	if hasMigrationJob(t, app, image) {
		t.Fatalf("the migration of %s has a Job, although %s has failed", image, precondition)
	}
}

func hasMigrationJob(t *testing.T, app *framework.App, image string) bool {
	var jobs batchv1.JobList
	framework.Must(t, app.Client(t, framework.Admin).List(framework.Context(), &jobs, client.InNamespace(app.Namespace)))
	return slices.ContainsFunc(jobs.Items, func(job batchv1.Job) bool { return job.Spec.Template.Spec.Containers[0].Image == image })
}

func expectFailedTrial(t *testing.T, app *framework.App, checkTemplate string) {
	t.Helper()
	output := runPlugin(t, app, framework.Admin, "try", "--template", checkTemplate)
	if !strings.Contains(output, "No.") {
		t.Fatalf("the trial of %s did not fail", checkTemplate)
	}
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package workloads

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// followDenial upgrades a chart with a new hook, and runs the command of the denial that changes a field.
func followDenial(t *testing.T, s harness.WholeChart, tag, values, field string) {
	t.Helper()
	before := s.Release(t).Generation
	output, err := s.TryUpgrade(t, tag, values, "--timeout=1m")
	harness.WantsOutput(t, output, err != nil, []string{"You cannot run hook"})
	if s.Release(t).Generation != before || strings.Contains(fmt.Sprint(s.List(t, "deployments"), s.List(t, "pods")), "demoapp:"+tag) {
		t.Fatalf("the denied upgrade has changed or run something: %s", framework.Describe(s.Release(t)))
	}
	command := regexp.MustCompile(`(?m)^  (kubectl patch .*` + field + `.*)$`).FindStringSubmatch(output)
	if command == nil {
		t.Fatalf("the denial has no command for %s:\n%s", field, output)
	}
	s.Says(t, "dev", command[1], true)
}

func awaitVersion(t *testing.T, s harness.WholeChart, tag string) {
	t.Helper()
	s.Await(t, "approvers can decide on "+tag, func(r *v1alpha2.Release) bool {
		return r.Status.Review != nil && r.Status.CandidateVersion == tag && r.Status.ObservedGeneration == r.Generation
	})
}

func TestANewMigrationHookWaitsForTheApproval(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenWholeChart(t)
	s.Ship(t, "v1", harness.WebOnly)
	first := s.Release(t).Status.Active.Digest

	// Only its name shows the chart of the hook. That name changes with each attempt, and the chart has another name for its entry.
	values := `apps: {shop: {}}, objects: [` + harness.HookOfChart(`"shop-db-{{ .Release.Revision }}"`, "pre-upgrade") + `],
		release: {prePromotionJobs: [{name: migrate, jobRef: {name: shop-db-*}}]}`
	followDenial(t, s, "v2", values, "prePromotionJobs")
	s.DeployChart(t, "v2", values)
	awaitVersion(t, s, "v2")
	if pods := s.CountWith(t, "pods", "job-name,!"+v1alpha2.PinLabel); pods > 0 {
		t.Errorf("the hook has %d Pods before the approval", pods)
	}
	rel := s.AwaitActive(t, s.VoteAtGate(t))
	if runs := rel.Status.PrePromotionJobs; len(rel.Spec.PrePromotionJobs) != 1 || len(runs) != 1 || runs[0].State != v1alpha2.JobSucceeded {
		t.Errorf("the spec has %+v, and the status has %+v", rel.Spec.PrePromotionJobs, runs)
	}

	s.Helm.Run(t, "rollback", "shop", "1")
	if left := s.AwaitActive(t, first).Spec.PrePromotionJobs; len(left) > 0 {
		t.Errorf("helm rollback has left %+v", left)
	}
}

func TestTheEntryForADeniedHookStopsNoRollback(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenWholeChart(t)
	s.Ship(t, "v1", harness.WebOnly)
	first := s.Release(t).Status.Active.Digest
	s.Ship(t, "v2", harness.WebOnly)
	followDenial(t, s, "v3", harness.WebOnly+`, objects: [`+harness.HookOfChart("shop-migrate", "pre-upgrade")+`]`, "prePromotionJobs")

	s.Helm.Run(t, "rollback", "shop", "1")
	s.AwaitActive(t, first)
}

func TestANewBackupHookRunsOnceItIsListed(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenWholeChart(t)
	s.Ship(t, "v1", harness.WebOnly)
	first := s.Release(t).Status.Active.Digest

	// The team runs the command, and forgets the entry in its chart.
	values := harness.WebOnly + `, objects: [` + harness.HookOfChart("shop-backup", "pre-upgrade") + `]`
	followDenial(t, s, "v2", values, "immediateHooks")
	s.DeployChart(t, "v2", values)
	if pods := s.CountWith(t, "pods", "job-name=shop-backup"); pods != 1 {
		t.Errorf("the backup has %d Pods", pods)
	}
	awaitVersion(t, s, "v2")
	s.AwaitInSummary(t, "immediateHooks")
	harness.NewPlugin(t, s.Shop).Says(t, "alice", true, harness.Words("diff shop"), "Immediate hooks", "shop-backup")
	s.AwaitActive(t, s.VoteAtGate(t))

	s.Helm.Run(t, "rollback", "shop", "1")
	s.AwaitActive(t, first)
}

func TestTheListOfHooksOverridesNoPolicy(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenWholeChart(t)
	s.Regulate(t, "")
	s.Ship(t, "v1", harness.WebOnly)
	s.Says(t, "dev", `kubectl patch release shop --type=merge -p '{"spec":{"immediateHooks":["shop-backup"]}}'`, true)

	output, err := s.TryUpgrade(t, "v2", harness.WebOnly+`, objects: [`+harness.HookOfChart("shop-backup", "pre-upgrade")+`]`)
	harness.WantsOutput(t, output, err != nil, []string{"denies its Pods", "/spec/prePromotionJobs", "exception"})
	if strings.Contains(output, "/spec/immediateHooks") || s.CountWith(t, "jobs", "!"+v1alpha2.ReleaseLabel) > 0 {
		t.Errorf("the denial advises the list, or the hook exists:\n%s", output)
	}
}

// A team that comes from 0.5.0 has such a hook. Here, it ran at the installation.
func TestAnUnnamedHookThatHasRunBlocksOnlyNewCode(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenWholeChart(t)
	with := func(password string) string {
		return `apps: {shop: {envFrom: [{secretRef: {name: login}}]}}, release: {paused: false}, objects: [` +
			harness.HookOfChart("shop-migrate", "pre-install,pre-upgrade") +
			`, {apiVersion: v1, kind: Secret, metadata: {name: login}, stringData: {password: ` + password + `}}]`
	}
	s.Ship(t, "v1", with("one"))
	harness.NewPlugin(t, s.Shop).Says(t, "admin", true, harness.Words("doctor shop"), "does not name hook shop-migrate", "immediateHooks")
	s.Ship(t, "v1", with("two"))
	output, err := s.TryUpgrade(t, "v2", with("two"))
	harness.WantsOutput(t, output, err != nil, []string{"Release shop does not name it"})
}

func TestARevertIsNotDeniedTheHookOfItsRevision(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenWholeChart(t)
	withHooks := `apps: {shop: {}}, release: {immediateHooks: [shop-backup], prePromotionJobs: [{name: migrate, jobRef: {name: shop-migrate}}]},
		objects: [` + harness.HookOfChart("shop-migrate", "pre-install,pre-upgrade") + `, ` + harness.HookOfChart("shop-backup", "pre-upgrade") + `]`
	s.Ship(t, "v1", withHooks)
	first := s.Release(t).Status.Active.Digest
	s.Ship(t, "v2", harness.WebOnly)

	s.DeployChart(t, "v1", withHooks, "A rollback runs no such Job")
	s.AwaitActive(t, first)
	migration, err := s.Admin.Resource("jobs", s.Namespace).Get(framework.Context(), "shop-migrate", metav1.GetOptions{})
	framework.Must(t, err)
	if pods := s.CountWith(t, "pods", "controller-uid="+string(migration.GetUID())); pods > 0 {
		t.Errorf("the revert has run the migration in %d Pods", pods)
	}
	if pods := s.CountWith(t, "pods", "job-name=shop-backup"); pods != 1 {
		t.Errorf("the backup has %d Pods", pods)
	}
}

func TestANewHookThatIsAPodIsDeniedToo(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenWholeChart(t)
	s.Ship(t, "v1", harness.WebOnly)
	values := harness.WebOnly + `, objects: [{apiVersion: v1, kind: Pod, metadata: {name: shop-prepare, annotations: {helm.sh/hook: pre-upgrade}},
		spec: {restartPolicy: Never, containers: [{name: app, image: "countersign.local/demoapp:v2"}]}}]`
	followDenial(t, s, "v2", values, "immediateHooks")
	pod := s.Object("v1", "Pod", "shop-prepare",
		harness.FieldsOf{"annotations": harness.FieldsOf{"helm.sh/hook": "pre-upgrade", "meta.helm.sh/release-name": "shop"}},
		harness.FieldsOf{"spec": harness.FieldsOf{"containers": []any{harness.FieldsOf{"name": "app", "image": "countersign.local/demoapp:v2"}}}})
	framework.Must(t, s.TryPod(t, pod))
}

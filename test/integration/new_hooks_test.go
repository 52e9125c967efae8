// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

// followDenial upgrades a chart with a new hook, and runs the command of the denial that changes a field.
func (s wholeChart) followDenial(t *testing.T, tag, values, field string) {
	t.Helper()
	before := s.Release(t).Generation
	output, err := s.tryUpgrade(t, tag, values, "--timeout=1m")
	wantsOutput(t, output, err != nil, []string{"You cannot run hook"})
	if s.Release(t).Generation != before || strings.Contains(fmt.Sprint(s.list(t, "deployments"), s.list(t, "pods")), "demoapp:"+tag) {
		t.Fatalf("the denied upgrade has changed or run something: %s", framework.Describe(s.Release(t)))
	}
	command := regexp.MustCompile(`(?m)^  (kubectl patch .*` + field + `.*)$`).FindStringSubmatch(output)
	if command == nil {
		t.Fatalf("the denial has no command for %s:\n%s", field, output)
	}
	s.says(t, "dev", command[1], true)
}

func (s wholeChart) awaitVersion(t *testing.T, tag string) {
	t.Helper()
	s.Await(t, "approvers can decide on "+tag, func(r *v1alpha2.Release) bool {
		return r.Status.Review != nil && r.Status.CandidateVersion == tag && r.Status.ObservedGeneration == r.Generation
	})
}

func TestANewMigrationHookWaitsForTheApproval(t *testing.T) {
	sharedPool.join(t)
	s := openWholeChart(t)
	s.ship(t, "v1", webOnly)
	first := s.Release(t).Status.Active.Digest

	// Only its name shows the chart of the hook. That name changes with each attempt, and the chart has another name for its entry.
	values := `apps: {shop: {}}, objects: [` + hookOfChart(`"shop-db-{{ .Release.Revision }}"`, "pre-upgrade") + `],
		release: {prePromotionJobs: [{name: migrate, jobRef: {name: shop-db-*}}]}`
	s.followDenial(t, "v2", values, "prePromotionJobs")
	s.deploy(t, "v2", values)
	s.awaitVersion(t, "v2")
	if pods := s.countWith(t, "pods", "job-name,!"+v1alpha2.PinLabel); pods > 0 {
		t.Errorf("the hook has %d Pods before the approval", pods)
	}
	rel := s.AwaitActive(t, s.voteAtGate(t))
	if runs := rel.Status.PrePromotionJobs; len(rel.Spec.PrePromotionJobs) != 1 || len(runs) != 1 || runs[0].State != v1alpha2.JobSucceeded {
		t.Errorf("the spec has %+v, and the status has %+v", rel.Spec.PrePromotionJobs, runs)
	}

	s.helm.run(t, "rollback", "shop", "1")
	if left := s.AwaitActive(t, first).Spec.PrePromotionJobs; len(left) > 0 {
		t.Errorf("helm rollback has left %+v", left)
	}
}

func TestTheEntryForADeniedHookStopsNoRollback(t *testing.T) {
	sharedPool.join(t)
	s := openWholeChart(t)
	s.ship(t, "v1", webOnly)
	first := s.Release(t).Status.Active.Digest
	s.ship(t, "v2", webOnly)
	s.followDenial(t, "v3", webOnly+`, objects: [`+hookOfChart("shop-migrate", "pre-upgrade")+`]`, "prePromotionJobs")

	s.helm.run(t, "rollback", "shop", "1")
	s.AwaitActive(t, first)
}

func TestANewBackupHookRunsOnceItIsListed(t *testing.T) {
	sharedPool.join(t)
	s := openWholeChart(t)
	s.ship(t, "v1", webOnly)
	first := s.Release(t).Status.Active.Digest

	// The team runs the command, and forgets the entry in its chart.
	values := webOnly + `, objects: [` + hookOfChart("shop-backup", "pre-upgrade") + `]`
	s.followDenial(t, "v2", values, "immediateHooks")
	s.deploy(t, "v2", values)
	if pods := s.countWith(t, "pods", "job-name=shop-backup"); pods != 1 {
		t.Errorf("the backup has %d Pods", pods)
	}
	s.awaitVersion(t, "v2")
	s.awaitInSummary(t, "immediateHooks")
	newPlugin(t, s.shop).says(t, "alice", true, words("diff shop"), "Immediate hooks", "shop-backup")
	s.AwaitActive(t, s.voteAtGate(t))

	s.helm.run(t, "rollback", "shop", "1")
	s.AwaitActive(t, first)
}

func TestTheListOfHooksOverridesNoPolicy(t *testing.T) {
	sharedPool.join(t)
	s := openWholeChart(t)
	s.regulate(t, "")
	s.ship(t, "v1", webOnly)
	s.says(t, "dev", `kubectl patch release shop --type=merge -p '{"spec":{"immediateHooks":["shop-backup"]}}'`, true)

	output, err := s.tryUpgrade(t, "v2", webOnly+`, objects: [`+hookOfChart("shop-backup", "pre-upgrade")+`]`)
	wantsOutput(t, output, err != nil, []string{"denies its Pods", "/spec/prePromotionJobs", "exception"})
	if strings.Contains(output, "/spec/immediateHooks") || s.countWith(t, "jobs", "!"+v1alpha2.ReleaseLabel) > 0 {
		t.Errorf("the denial advises the list, or the hook exists:\n%s", output)
	}
}

// A team that comes from 0.5.0 has such a hook. Here, it ran at the installation.
func TestAnUnnamedHookThatHasRunBlocksOnlyNewCode(t *testing.T) {
	sharedPool.join(t)
	s := openWholeChart(t)
	with := func(password string) string {
		return `apps: {shop: {envFrom: [{secretRef: {name: login}}]}}, release: {paused: false}, objects: [` +
			hookOfChart("shop-migrate", "pre-install,pre-upgrade") +
			`, {apiVersion: v1, kind: Secret, metadata: {name: login}, stringData: {password: ` + password + `}}]`
	}
	s.ship(t, "v1", with("one"))
	newPlugin(t, s.shop).says(t, "admin", true, words("doctor shop"), "does not name hook shop-migrate", "immediateHooks")
	s.ship(t, "v1", with("two"))
	output, err := s.tryUpgrade(t, "v2", with("two"))
	wantsOutput(t, output, err != nil, []string{"Release shop does not name it"})
}

func TestARevertIsNotDeniedTheHookOfItsRevision(t *testing.T) {
	sharedPool.join(t)
	s := openWholeChart(t)
	withHooks := `apps: {shop: {}}, release: {immediateHooks: [shop-backup], prePromotionJobs: [{name: migrate, jobRef: {name: shop-migrate}}]},
		objects: [` + hookOfChart("shop-migrate", "pre-install,pre-upgrade") + `, ` + hookOfChart("shop-backup", "pre-upgrade") + `]`
	s.ship(t, "v1", withHooks)
	first := s.Release(t).Status.Active.Digest
	s.ship(t, "v2", webOnly)

	s.deploy(t, "v1", withHooks, "A rollback runs no such Job")
	s.AwaitActive(t, first)
	migration, err := s.admin.resource("jobs", s.Namespace).Get(framework.Context(), "shop-migrate", metav1.GetOptions{})
	framework.Must(t, err)
	if pods := s.countWith(t, "pods", "controller-uid="+string(migration.GetUID())); pods > 0 {
		t.Errorf("the revert has run the migration in %d Pods", pods)
	}
	if pods := s.countWith(t, "pods", "job-name=shop-backup"); pods != 1 {
		t.Errorf("the backup has %d Pods", pods)
	}
}

func TestANewHookThatIsAPodIsDeniedToo(t *testing.T) {
	sharedPool.join(t)
	s := openWholeChart(t)
	s.ship(t, "v1", webOnly)
	values := webOnly + `, objects: [{apiVersion: v1, kind: Pod, metadata: {name: shop-prepare, annotations: {helm.sh/hook: pre-upgrade}},
		spec: {restartPolicy: Never, containers: [{name: app, image: "countersign.local/demoapp:v2"}]}}]`
	s.followDenial(t, "v2", values, "immediateHooks")
	pod := s.object("v1", "Pod", "shop-prepare",
		fieldsOf{"annotations": fieldsOf{"helm.sh/hook": "pre-upgrade", "meta.helm.sh/release-name": "shop"}},
		fieldsOf{"spec": fieldsOf{"containers": []any{fieldsOf{"name": "app", "image": "countersign.local/demoapp:v2"}}}})
	framework.Must(t, s.tryPod(t, pod))
}

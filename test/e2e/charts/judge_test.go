// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/countersign/countersign/cmd/kubectl-countersign/scaffold"
)

const plainShop = `
apiVersion: v1
kind: List
items:
- {apiVersion: v1, kind: Service, metadata: {name: shop}, spec: {ports: [{port: 80, protocol: TCP}]}}
- {apiVersion: v1, kind: ConfigMap, metadata: {name: settings, annotations: {}}, data: {password: first}}
- {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: shop}, status: {disruptionsAllowed: 1}}
- {apiVersion: batch/v1, kind: CronJob, metadata: {name: invoices}, spec: {suspend: false}}
- apiVersion: discovery.k8s.io/v1
  kind: EndpointSlice
  metadata: {name: shop-x, labels: {kubernetes.io/service-name: shop}}
  ports: [{port: 8080}]
  endpoints: [{targetRef: {name: web}, conditions: {ready: true}}]
- apiVersion: v1
  kind: Pod
  metadata: {name: web, labels: {pod-template-hash: x}, ownerReferences: [{kind: ReplicaSet, name: shop-x, controller: true}]}
  spec:
    containers: [{name: app, image: "shop:v1", command: [serve], ports: [{containerPort: 8080}], envFrom: [{configMapRef: {name: settings}}]}]
  status: {phase: Running}
`

// releasedShop is the same application with each expected difference.
var releasedShop = strings.NewReplacer(
	"name: settings", "name: copy",
	"annotations: {}", "annotations: {countersign.dev/copy-of: settings}",
	"shop:v1", fmt.Sprintf("shop:v1@sha256:%x", sha256.Sum256([]byte("shop:v1"))),
	"pod-template-hash: x", "countersign.dev/release: app, countersign.dev/color: blue",
).Replace(plainShop) + `
- {apiVersion: v1, kind: Service, metadata: {name: shop-preview, labels: {countersign.dev/role: preview}}}
- {apiVersion: v1, kind: Pod, metadata: {name: step, labels: {batch.kubernetes.io/job-name: step}}, status: {phase: Succeeded}}
- apiVersion: v1
  kind: Pod
  metadata: {name: idle, labels: {countersign.dev/release: app, countersign.dev/color: green}}
  spec: {containers: [{name: app, image: "shop:v2"}]}
  status: {phase: Running}
- apiVersion: countersign.dev/v1alpha1
  kind: Release
  metadata: {name: app}
  spec: {workloadRef: {name: shop}}
  status: {phase: Stable, active: {color: blue}, conditions: [{type: Ready, status: "True"}]}
`

func readSnapshot(t *testing.T, text string, replacements ...string) snapshot {
	t.Helper()
	manifests, err := scaffold.Read(strings.NewReader(strings.NewReplacer(replacements...).Replace(text)))
	if err != nil {
		t.Fatal(err)
	}
	return snapshotOf(manifests)
}

func TestEachFaultFailsItsJudges(t *testing.T) {
	twin := readSnapshot(t, plainShop)
	before := readSnapshot(t, releasedShop)
	approved := sets.New(twin.codeOf(twin["Pod web"]))
	for _, row := range []struct{ fault, from, to, judges string }{
		{"none", "", "", "[]"},
		{"deleted Service", "Service, metadata: {name: shop}", "Service, metadata: {name: store}", "[after gone waiting]"},
		{"fewer endpoints", "ready: true", "ready: false", "[after waiting]"},
		{"undeclared target", "{port: 8080}", "{port: 8081}", "[after waiting]"},
		{"other port", "port: 80,", "port: 81,", "[after waiting]"},
		{"traffic to the idle color", "targetRef: {name: web}", "targetRef: {name: idle}", "[after waiting]"},
		{"digest of another image", "@sha256:", "@sha256:1", "[after unapproved waiting]"},
		{"other command", "[serve]", "[debug]", "[after unapproved waiting]"},
		{"other configuration", "password: first", "password: second", "[after unapproved waiting]"},
		{"missing copy", "metadata: {name: copy", "metadata: {name: other", "[after gone unapproved waiting]"},
		{"blocked budget", "disruptionsAllowed: 1", "disruptionsAllowed: 0", "[after]"},
		{"suspended CronJob", "suspend: false", "suspend: true", "[after]"},
		{"left worker", "countersign.dev/color: green", "countersign.dev/part: mail", "[after gone]"},
		{"halted Release", "phase: Stable", "phase: Halted", "[stuck]"},
		{"invalid Release", "True", "False", "[stuck]"},
		{"outdated status", "metadata: {name: app}", "metadata: {name: app, generation: 2}", "[stuck]"},
	} {
		t.Run(row.fault, func(t *testing.T) {
			now := readSnapshot(t, releasedShop, row.from, row.to)
			var r result
			r.addFindings(judgeWaiting(before, now))
			r.addFindings(judgeUnapproved(now, []*corev1.Pod{now["Pod web"].(*corev1.Pod)}, approved))
			r.addFindings(judgeStuck(now, "app"))
			r.addFindings(judgeAfter(twin, now, nil))
			r.addFindings(judgeGone(before, now))
			if got := fmt.Sprint(sets.List(sets.KeySet(r.evidence))); got != row.judges {
				t.Errorf("the judges %s fail, want %s: %v", got, row.judges, r.findings)
			}
		})
	}
}

func TestAnAdoptionHasToKeepItsEndpoints(t *testing.T) {
	if len(judgeWaiting(readSnapshot(t, plainShop), readSnapshot(t, releasedShop, "ready: true", "ready: false"))) == 0 {
		t.Error("the judge holds for a Service without endpoints")
	}
}

func TestOnlyTheRenderedRandomValueIsAccepted(t *testing.T) {
	twin := readSnapshot(t, plainShop)
	varying := variations{}
	varying.learn(twin, readSnapshot(t, plainShop, "first", "second"))
	for password, holds := range map[string]bool{"second": true, "third": false} {
		findings := judgeAfter(twin, readSnapshot(t, releasedShop, "first", password), varying)
		if holds != (len(findings) == 0) {
			t.Errorf("the password %s has the findings %v", password, findings)
		}
	}
}

func TestARefusalNeedsAdvice(t *testing.T) {
	const denied = `Error: admission webhook "releases.countersign.dev" denied the request: You cannot remove Service shop.`
	for messages, holds := range map[string]bool{
		denied:                    false,
		denied + " Ask an owner.": true,
		"Warning: It waits. Run this command.\nError: context deadline exceeded": false,
	} {
		if holds != (len(judgeRefused(messages)) == 0) {
			t.Errorf("the judge should hold (%t) for %q", holds, messages)
		}
	}
}

func TestSilence(t *testing.T) {
	for messages, isSilent := range map[string]bool{
		"Release shop makes it a candidate": true,
		"Service shop-mail changes at once": true,
		"This changes Service shop.":        false,
		"Services api, mail and shop":       false,
		`services \"shop\" is forbidden`:    false,
	} {
		if isSilent != (finding{object: "Service shop"}).isSilent(messages) {
			t.Errorf("%q should be silent: %t", messages, isSilent)
		}
	}
}

func TestTotals(t *testing.T) {
	const warning = "Service shop changes at once"
	for _, row := range []struct {
		judge             judge
		messages, totals  string
		forgetful, passes bool
	}{
		{judge: after, messages: warning, totals: "silent=0 stuck=0", passes: true},
		{judge: after, totals: "silent=1 stuck=0"},
		{judge: waiting, messages: warning, totals: "silent=0 stuck=0"},
		{judge: stuck, messages: warning, totals: "silent=0 stuck=1"},
		{judge: stuck, messages: warning, forgetful: true, totals: "silent=0 stuck=0", passes: true},
		{judge: stuck, forgetful: true, totals: "silent=1 stuck=1"},
	} {
		var out strings.Builder
		r := newReport(&out, 1)
		findings := []finding{{judge: row.judge, object: "Service shop"}}
		r.addResult(&chart{name: "shop"}, &result{change: change{forgetful: row.forgetful}, messages: row.messages, findings: findings})
		err := r.printTotals()
		printed := fmt.Sprint(&out, err)
		if row.passes != (err == nil) || !strings.Contains(printed, "charts: charts=1 changes=1 differences=1 "+row.totals) {
			t.Errorf("%+v prints\n%s", row, printed)
		}
	}
}

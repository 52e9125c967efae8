// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package differential

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/countersign/countersign/test/framework"
)

// A difference is a way in which an application with a Release cannot behave as on plain Kubernetes. Only an entry of
// knownDifferences excuses a finding, and only if its warning was really printed. Try to fix a finding before you add one.
type difference struct {
	id string
	// These are published, in Markdown.
	title, cause, workaround string
	// warning is a part of what the user's tool must print, and inStatus of what the Release's status must warn of. inEvent is a part
	// of an event.
	warning, inStatus, inEvent string
	matches                    func(finding, situation) bool
}

// A situation is what a person did before a finding, and what they were told.
type situation struct {
	// told is the output of their commands, and status has the warnings of the Release.
	told, status string
	// events has the messages of the Release's warning events.
	events string

	usesHelm3, onlyLateWorkloadIsBroken, rollsBackWithHelm3, freesNodePort, isRolloutVerb, hookIsNew, isAdoption, isHelmRollback bool
	// forgetsRelease is true if a change of the chart calls for a change of the Release, which the team does not make.
	forgetsRelease bool
	// wasDropped is true if an earlier upgrade has removed the finding's object from the chart.
	wasDropped bool
	// isListed is true if the finding's object is a Service that its Release still lists.
	isListed bool
	// isSlow is true on a slow cluster, where the webhook has no time for the reads of some warnings.
	isSlow bool
	// isNew is true if the finding's object did not serve before.
	isNew bool
	// These say what the team's last change has done to its StatefulSet.
	addsStatefulSet, changesStatefulSet, hasRemovedStatefulSet bool
}

var knownDifferences = []difference{
	{
		id:         "helm-wait",
		title:      "--wait in Helm 3",
		cause:      "Helm 3 waits neither for a paused Deployment nor for a condition. Its `--wait` succeeds even if the new version cannot start.",
		warning:    "With Helm 3, --wait does not wait",
		workaround: "Use Helm 4. Or run `kubectl countersign wait --for tested` after the upgrade.",
		matches:    func(f finding, s situation) bool { return f.object == mustNotStart && s.usesHelm3 },
	},
	{
		id:    "helm-wait-late",
		title: "--wait and workloads that start after the approval",
		cause: "Helm 4 returns when the candidate awaits approval. Waiting for people would lock out a hotfix, and undo the upgrade at its timeout. " +
			"So `--wait` does not cover in-place workloads, or Pods that start after the approval.",
		warning:    "Until then, no change runs in",
		workaround: "After Helm, run `kubectl countersign wait`, or `kubectl rollout status` for that Deployment. Both wait for the approvers.",
		matches:    func(f finding, s situation) bool { return f.object == mustNotStart && s.onlyLateWorkloadIsBroken },
	},
	{
		id:    "helm3-statefulset",
		title: "--wait in Helm 3 when a StatefulSet changes",
		cause: "The operator holds back `observedGeneration` of a StatefulSet until its Pods have the new template, " +
			"so that `kubectl rollout status` waits. " +
			"Helm 3 reads that field too. Its `--wait` therefore waits for the approvers, and `--atomic` undoes the upgrade at its timeout.",
		warning:    "Until then, no change runs in",
		workaround: "Use Helm 4. Or omit `--wait` and `--atomic`, and run `kubectl countersign wait --for tested` after the upgrade.",
		matches: func(f finding, s situation) bool {
			return f.object == mustWork && f.isTimeout() && s.usesHelm3 && s.changesStatefulSet
		},
	},
	{
		id:    "new-statefulset",
		title: "--wait and a new StatefulSet",
		cause: "A new StatefulSet starts after the approval, and the operator never reports Pods as ready that are not. " +
			"So `--wait` in Helm 3 and 4 waits for the approvers, and fails if they take longer than its timeout.",
		workaround: "Omit `--wait`, `--atomic` and `--rollback-on-failure` for that upgrade, and run `kubectl countersign wait` after it. " +
			"A HelmRelease with [the health checks](../user-guide/gitops.md#ready-status-of-a-helmrelease) does not wait.",
		matches: func(f finding, s situation) bool { return f.object == mustWork && f.isTimeout() && s.addsStatefulSet },
	},
	{
		id:    "statefulset-rollout",
		title: "kubectl rollout status for a failed StatefulSet",
		cause: "kubectl knows no failed state for a StatefulSet. If its template is rejected, fails or is rolled back, " +
			"`kubectl rollout status` can only time out. Without `--timeout`, it keeps waiting.",
		workaround: "Run `kubectl countersign wait`, which fails as soon as the candidate does.",
		matches:    func(f finding, s situation) bool { return f.object == mustNotTimeOut && s.changesStatefulSet },
	},
	{
		id:    "helm3-rollback",
		title: "Rollbacks with Helm 3",
		cause: "When an upgrade removes a Service or a ServiceAccount, the operator keeps it for the active revision and for a rollback. " +
			"Helm 3.19 cannot roll back to an object that exists but is missing from its latest revision.",
		warning: "helm rollback can fail on a kept object",
		workaround: "Upgrade to the earlier version, or run `kubectl countersign rollback`. " +
			"If `helm rollback` has already failed, first roll back to the Helm revision before that attempt. " +
			"If that fails too, upgrade to the version of that revision instead.",
		matches: func(f finding, s situation) bool {
			return f.object == mustWork && s.rollsBackWithHelm3 && f.mentions("with the name")
		},
	},
	{
		id:    "new-hook",
		title: "New hooks",
		cause: "Helm and Argo CD create a `pre-upgrade` or `PreSync` hook before they write the Release. " +
			"An upgrade that adds such a hook therefore fails once, even if it also adds the `jobRef`.",
		warning: "The hook is created before the Release is applied",
		workaround: "Run the command in the message, and deploy again. " +
			"Or [name the hook](../user-guide/workloads.md#new-hooks) in an earlier release.",
		matches: func(f finding, s situation) bool {
			return f.judge == exitCodes && f.object == mustWork && s.hookIsNew
		},
	},
	{
		id:    "node-port",
		title: "Rollbacks that free a node port",
		cause: "Any Service can take a free node port, and with it the traffic of a load balancer. So only an approval frees one. " +
			"If earlier manifests lack a node port, applying them rolls the traffic back, and leaves a candidate for that change.",
		workaround: "Approve the candidate, or keep the node port in your manifests.",
		matches: func(f finding, s situation) bool {
			return f.judge == settled && f.mentions(needsApproval) && s.freesNodePort
		},
	},
	{
		id:    "rollout",
		title: "kubectl rollout restart, pause and undo",
		cause: "The operator keeps your Deployment paused, so that its template cannot run without approval. " +
			"It also has no ReplicaSets, and so no history. kubectl denies these commands itself, without a request that Countersign could respond to.",
		warning:    "paused",
		workaround: "Run `kubectl countersign restart`, `pause` or `rollback`.",
		matches:    func(f finding, s situation) bool { return f.object == mustWork && s.isRolloutVerb },
	},
	{
		id:    "route-port",
		title: "Routes to a new port",
		cause: "A Service gets its new ports at the promotion, but an Ingress or an HTTPRoute changes when you apply it. " +
			"A route that references the new port number is broken in between.",
		warning:    "Until then, a route to",
		inStatus:   "has no port",
		workaround: "Reference the port by name. Or add the new port in one release, and update the route in the next.",
		matches:    func(f finding, s situation) bool { return f.judge == routesWaiting && !f.isSilent(s.told) },
	},
	{
		id:    "listed-service",
		title: "Services that only the Release still lists",
		cause: "The operator prevents Helm from deleting a listed Service, and Helm then sends no request for it. " +
			"If an upgrade removes the Service from the chart but not from the Release, it keeps serving, and nothing warns of that. " +
			"It also keeps the application running after `helm uninstall`.",
		workaround: "Remove the Service from `spec.services`, and delete it after the promotion.",
		matches: func(f finding, s situation) bool {
			isKept := f.judge == after && strings.HasPrefix(f.object, "Service ") && f.onlyMentions(onlyWithCountersign)
			return isKept && s.forgetsRelease && s.isListed
		},
	},
	{
		id:    "removed-service",
		title: "Services that a Helm upgrade has removed",
		cause: "The operator keeps a removed Service until the observation period ends, and Helm forgets an object that it has skipped. " +
			"So the Service remains, with its node ports and its load balancer. " +
			"If its workload still runs, it keeps reaching the active revision, and the Release has a warning. " +
			"The operator deletes such a Service if you uninstall the application before you delete the Release.",
		inEvent:    "Helm does not delete a Service that the operator has kept",
		workaround: "Run the `kubectl delete service` command in that event.",
		matches: func(f finding, s situation) bool {
			return f.judge == leftByHelm && strings.Contains(s.events, "kubectl delete service "+nameIn(f.object)+" -n ")
		},
	},
	{
		id:    "rolled-back-service",
		title: "Services that a rollback has left",
		cause: "A rollback needs no approval, so it does not end the protection of a Service that only the rolled-back revision lists. " +
			"Until the next promotion, that Service reaches no workload outside the Release.",
		warning:    "Until a promotion, it gets no traffic from",
		workaround: "List the workload and its Service in the Release again.",
		matches: func(f finding, s situation) bool {
			return f.judge == after && strings.HasPrefix(f.object, "Service ") && s.forgetsRelease && s.wasDropped && !f.isSilent(s.told)
		},
	},
	{
		id:    "unlisted-workload",
		title: "Workloads that the Release does not list",
		cause: "A policy that denies unmanaged workloads lets only approved Pods run. " +
			"If an upgrade adds a workload to the chart but not to the Release, Helm succeeds with a warning, and that workload gets no Pods.",
		warning:    "Otherwise, it cannot run (ApprovalPolicy",
		workaround: "List the workload and its Service in the Release.",
		matches: func(f finding, s situation) bool {
			return f.judge == after && f.impact == unavailable && s.forgetsRelease && s.isNew && !f.isSilent(s.told)
		},
	},
	{
		id:    "hook-config",
		title: "helm rollback with a ConfigMap or Secret that is a hook",
		cause: "`helm rollback` does not restore an object that is a `pre-upgrade` hook, so plain Kubernetes runs the earlier code with the newer data. " +
			"That combination has no approval. The operator restores the whole earlier revision, with its data.",
		warning:    "Its Pods then have the earlier data of",
		workaround: "To keep the newer data, upgrade to the earlier image instead, and approve that candidate.",
		matches: func(f finding, s situation) bool {
			return f.judge == after && s.isHelmRollback && differsOnlyInData(f.details) && !f.isSilent(s.told)
		},
	},
	{
		id:    "shared-service",
		title: "Services that select several Deployments",
		cause: "A listed Service reaches one workload. The webhook denies a Release that would take such a Service from running Pods. " +
			"In a new installation, the Service reaches only the first Deployment.",
		inStatus:   "a listed Service reaches only one",
		workaround: "If only monitoring uses the Service, do not list it. Otherwise give each Deployment a Service of its own.",
		matches: func(f finding, s situation) bool {
			return f.judge == after && strings.HasPrefix(f.object, "Service ") && f.mentions("* target of port") && !isUnnamed(f.object, s.status)
		},
	},
	{
		id:    "kept-dependency",
		title: "ServiceAccounts and claims that an upgrade has removed",
		cause: "The operator keeps these objects for the serving revision and for a rollback, and never deletes them. " +
			"Helm forgets an object that it has skipped, so it remains after an uninstallation.",
		workaround: "Delete the object. An event of the Release has the command.",
		matches: func(f finding, s situation) bool {
			kind, _, _ := strings.Cut(f.object, " ")
			return f.judge == gone && (kind == "ServiceAccount" || kind == "PersistentVolumeClaim") && s.wasDropped
		},
	},
	{
		id:    "removed-statefulset",
		title: "StatefulSets that an upgrade has removed",
		cause: "The operator never deletes a StatefulSet, and protects it from pruning " +
			"while the active revision or its rollback target has it. " +
			"Argo CD prunes it afterward. Helm and Flux forget an object that they have skipped, so it stays, even after an uninstallation.",
		workaround: "Delete the StatefulSet when no rollback needs it. An event of the Release then has the command.",
		matches: func(f finding, s situation) bool {
			return strings.HasPrefix(f.object, "StatefulSet ") && f.onlyMentions(onlyWithCountersign) && s.hasRemovedStatefulSet
		},
	},
	{
		id:    "adopted-cronjob",
		title: "CronJobs during onboarding",
		cause: "A policy that denies unmanaged workloads also denies the Pods of a CronJob that is not approved yet. " +
			"An existing CronJob therefore misses its runs until the first promotion.",
		warning:    "starts no Job until the first promotion",
		inStatus:   "starts no Job until the first promotion",
		workaround: "Onboard the application when its approvers are available.",
		matches: func(f finding, s situation) bool {
			return f.judge == waiting && s.isAdoption && strings.HasPrefix(f.object, "CronJob ") && !f.isSilent(s.told)
		},
	},
}

// findDifference returns the entry that excuses a finding, or nil.
func findDifference(f finding, s situation) *difference {
	for i, d := range knownDifferences {
		isReported := strings.Contains(s.status, d.inStatus) && strings.Contains(s.events, d.inEvent)
		if d.matches(f, s) && (s.isSlow || strings.Contains(s.told, d.warning)) && isReported {
			return &knownDifferences[i]
		}
	}
	return nil
}

func (f finding) mentions(text string) bool {
	return strings.Contains(strings.Join(f.details, "\n"), text)
}

// isTimeout reports whether a finding is about a wait of Helm or kubectl that has reached its timeout.
func (f finding) isTimeout() bool {
	return f.mentions("timed out waiting") || f.mentions("context deadline exceeded")
}

// onlyMentions reports whether each detail begins with one of some texts.
func (f finding) onlyMentions(prefixes ...string) bool {
	return !slices.ContainsFunc(f.details, func(detail string) bool {
		return !slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(detail, prefix) })
	})
}

const differencesPage = "docs/reference/known-differences.md"

var writePage = flag.Bool("write", false, "write "+differencesPage+" from the list of known differences")

// restoreDifference excuses no finding, because this suite restores no backup. The integration tests do.
const restoreDifference = `
## Restores with revision Services

A restore gives each Service a new address, and the restored Pods still have the old ones. The calls between their workloads fail until the restore is confirmed.

- **Status:** the Release is stalled, with ` + "`calls between the workloads fail`" + `.
- **Workaround:** [Confirm the restore](../operations/recovery.md#restore-from-a-backup). The operator then replaces the Pods.
`

// pruningDifferences excuse no finding, because this suite neither prunes with kubectl, nor removes an object while it adds the Release.
const pruningDifferences = `
## Pruning with kubectl

` + "`kubectl apply --prune`" + ` ignores the annotations that keep Helm, Argo CD and Flux from pruning. It deletes a ServiceAccount or a PersistentVolumeClaim that the serving revision still needs, which then cannot replace a Pod.

- **Status:** the Release has a warning that names the missing object.
- **Workaround:** Keep the object in your manifests until no rollback needs it.

## The upgrade that adds the Release

The operator protects objects from pruning once their Release exists. The upgrade that adds the Release can therefore delete a ServiceAccount or a PersistentVolumeClaim that the running Pods need until the first promotion.

- **Status:** the Release has a warning that names the missing object.
- **Workaround:** Add the Release in an upgrade that renames and removes nothing. If the object is already gone, recreate it.
`

// selectorDifference excuses no finding, because this suite names each Deployment.
const selectorDifference = `
## Commands with a label selector

The operator's Deployments inherit the labels of yours, because dashboards and cost reports select by them. A command such as ` +
	"`kubectl scale deployment -l app=shop`" + ` changes your Deployment, is denied for those copies, and exits with 1.

- **Workaround:** Name the Deployment, or leave out the copies: ` + "`-l 'app=shop,!countersign.dev/release'`" + `.
`

func formatDifferences() string {
	var page strings.Builder
	page.WriteString(`# Known differences

<!-- Generated from test/e2e/differential/differences_test.go. Do not edit. -->

Until a promotion, your users get what they got before. After it, they get what plain Kubernetes would give them. A command that waits for a rollout succeeds only if the new version has started.

This page lists the exceptions, where Kubernetes, Helm or kubectl leaves no other way. The [differential test](../../test/e2e/differential/doc.go) compares applications with and without Countersign, and accepts no other difference.
`)
	for _, d := range knownDifferences {
		fmt.Fprintf(&page, "\n## %s\n\n%s\n\n", d.title, d.cause)
		if d.warning != "" {
			fmt.Fprintf(&page, "- **Warning:** the command prints a message with `%s`.\n", d.warning)
		}
		if d.inStatus != "" {
			fmt.Fprintf(&page, "- **Status:** the Release has a warning with `%s`.\n", d.inStatus)
		}
		if d.inEvent != "" {
			fmt.Fprintf(&page, "- **Event:** the Release has an event with `%s`.\n", d.inEvent)
		}
		fmt.Fprintf(&page, "- **Workaround:** %s\n", d.workaround)
	}
	page.WriteString(selectorDifference + restoreDifference + pruningDifferences)
	return page.String()
}

func TestThePageListsTheKnownDifferences(t *testing.T) {
	file := filepath.Join(framework.Root(t), differencesPage)
	if *writePage {
		framework.Must(t, os.WriteFile(file, []byte(formatDifferences()), 0o644))
	}
	page, err := os.ReadFile(file)
	framework.Must(t, err)
	if string(page) != formatDifferences() {
		t.Errorf("%s is outdated; run: go -C test test ./e2e/differential -run %s -write", differencesPage, t.Name())
	}
}

func TestADifferenceNeedsItsSituationAndItsWarnings(t *testing.T) {
	type example struct {
		finding
		situation
	}
	timeout := finding{judge: exitCodes, object: mustWork, details: []string{"context deadline exceeded"}}
	remains := finding{judge: settled, object: databaseID, details: []string{onlyWithCountersign}}
	examples := map[string]example{
		"helm3-statefulset":   {timeout, situation{usesHelm3: true, changesStatefulSet: true}},
		"new-statefulset":     {timeout, situation{addsStatefulSet: true}},
		"statefulset-rollout": {finding{judge: exitCodes, object: mustNotTimeOut}, situation{changesStatefulSet: true}},
		"removed-statefulset": {remains, situation{hasRemovedStatefulSet: true}},
		"helm-wait":           {finding{judge: exitCodes, object: mustNotStart}, situation{usesHelm3: true}},
		"helm-wait-late":      {finding{judge: exitCodes, object: mustNotStart}, situation{onlyLateWorkloadIsBroken: true}},
		"helm3-rollback":      {finding{judge: exitCodes, object: mustWork, details: []string{`no Service with the name "www" found`}}, situation{rollsBackWithHelm3: true}},
		"new-hook":            {finding{judge: exitCodes, object: mustWork}, situation{hookIsNew: true}},
		"node-port":           {finding{judge: settled, object: "Release shop", details: []string{needsApproval}}, situation{freesNodePort: true}},
		"rollout":             {finding{judge: exitCodes, object: mustWork}, situation{isRolloutVerb: true}},
		"route-port":          {finding{judge: routesWaiting, object: "Ingress shop"}, situation{}},
		"listed-service":      {finding{judge: after, object: "Service shop", details: []string{onlyWithCountersign}}, situation{forgetsRelease: true, isListed: true}},
		"removed-service":     {finding{judge: leftByHelm, object: "Service shop"}, situation{}},
		"rolled-back-service": {finding{judge: after, object: "Service api"}, situation{forgetsRelease: true, wasDropped: true}},
		"unlisted-workload":   {finding{judge: after, object: "Deployment api", impact: unavailable}, situation{forgetsRelease: true, isNew: true}},
		"hook-config":         {finding{judge: after, object: "ConfigMap shop", details: []string{"ConfigMap shop: VERSION"}}, situation{isHelmRollback: true}},
		"shared-service":      {finding{judge: after, object: "Service metrics", details: []string{"* target of port 80/TCP"}}, situation{}},
		"kept-dependency":     {finding{judge: gone, object: "ServiceAccount shop"}, situation{wasDropped: true}},
		"adopted-cronjob":     {finding{judge: waiting, object: "CronJob report"}, situation{isAdoption: true}},
	}
	for _, d := range knownDifferences {
		t.Run(d.id, func(t *testing.T) {
			e := examples[d.id]
			e.told = e.object + ": " + d.warning
			e.status = e.object + ": " + d.inStatus
			e.events = d.inEvent + ": kubectl delete service shop -n prod"
			if found := findDifference(e.finding, e.situation); found == nil || found.id != d.id {
				t.Fatalf("the example matches %v", found)
			}

			silent := e.situation
			silent.told = e.object + ": another warning"
			silent.status = silent.told
			silent.events = d.inEvent + ": kubectl delete service shop-api -n prod"
			if d.warning+d.inStatus+d.inEvent != "" && findDifference(e.finding, silent) != nil {
				t.Error("it matches without its warning")
			}
			if !reflect.ValueOf(examples[d.id].situation).IsZero() && findDifference(e.finding, situation{told: e.told, status: e.status, events: e.events}) != nil {
				t.Error("its warning alone is a pass")
			}
			lost := finding{judge: lostRequests, object: "Service shop:80", details: []string{"connection refused"}}
			if findDifference(lost, e.situation) != nil {
				t.Error("it excuses a lost request")
			}
		})
	}
}

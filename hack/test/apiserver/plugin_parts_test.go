// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"strings"
	"testing"
)

// partsForPlugin is a Release without Services, and the Deployment and the CronJob that it names.
const partsForPlugin = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  selector: {matchLabels: {app: shop}}
  template: {metadata: {labels: {app: shop}}, spec: {containers: [{name: app, image: "countersign.local/demoapp:VERSION"}]}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: shop-invoices}
spec:
  schedule: "SCHEDULE"
  jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: app, image: "countersign.local/demoapp:v1"}]}}}}
---
apiVersion: countersign.dev/v1alpha1
kind: Release
metadata: {name: shop}
spec:
  observationSeconds: 1
  workloadRef: {name: shop}
  cronJobs: [{name: invoices, workloadRef: {name: shop-invoices}}]
  steps: STEPS
`

// TestPluginShowsParts checks that the plugin shows the parts of a revision, with only role release-approver.
func TestPluginShowsParts(t *testing.T) {
	together(t)
	p := buildPlugin(t, openShop(t))
	p.allow(t, p.namespace, "edit", email("dev"))
	apply := func(text string) {
		for document := range strings.SplitSeq(text, "---\n") {
			o := object(t, document)
			o.SetNamespace(p.namespace)
			p.mustApply(t, "dev", o)
		}
	}
	apply(strings.NewReplacer("VERSION", "v1", "SCHEDULE", "0 0 1 1 *", "STEPS", "[]").Replace(partsForPlugin))
	p.says(t, "dev", true, words("wait shop --for tested --timeout 2m"), "It is not tested")
	first := p.awaitTested(t)
	p.says(t, "alice", true, words("diff shop"), "Worker main (added)", "CronJob invoices (added)", "has no Pods and is not tested", "Digest verified")
	p.mustVote(t, "alice", first)
	p.mustVote(t, "bob", first)
	p.awaitActive(t, first)
	p.awaitStable(t)
	p.says(t, "alice", true, words("status shop"), "shop-main-active", "shop-invoices-active", "scheduled")

	const migrate = `[{name: migrate, job: {template: {spec: {containers: [{name: app, image: "countersign.local/demoapp:v2"}]}}}}]`
	apply(strings.NewReplacer("VERSION", "v2", "SCHEDULE", "0 0 2 1 *", "STEPS", migrate).Replace(partsForPlugin))
	p.says(t, "dev", true, words("wait shop --for tested --timeout 2m"))
	p.says(t, "alice", true, words("diff shop"), "demoapp:v1 -> countersign.local/demoapp:v2", "schedule: 0 0 1 1 * -> 0 0 2 1 *", "Step migrate will run", "Digest verified")
}

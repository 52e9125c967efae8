// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/test/integration/harness"
)

const changesPolicy = "changes-name-their-author.countersign.dev"

// withChangeReceipt returns an object of a kind whose changes are recorded.
func withChangeReceipt(kind, user, labels, rest string) string {
	return "{apiVersion: v1, kind: " + kind + ", metadata: {name: made, labels: {" + labels + "}, annotations: {changes.countersign.dev/" +
		strings.ToLower(kind) + "s: 'v1 " + harness.Email(user) + " a'}}, " + rest + "}"
}

// changesStage has a ServiceAccount that alice has changed last, and a Deployment in its second generation.
func changesStage(t *testing.T) *harness.Stage {
	s := harness.NewStage(t)
	s.Put(t, "alice", harness.Object(t, strings.Replace(withChangeReceipt("ServiceAccount", "alice", "", ""), "made", "app", 1)))
	s.Put(t, "dev", harness.Object(t, "{apiVersion: apps/v1, kind: Deployment, metadata: {name: app}, spec: {replicas: 0, "+
		"selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {containers: [{name: a, image: a}]}}}}"))
	s.Alter(t, "dev", "deployments/app", harness.Set("spec.minReadySeconds", int64(1)))
	return s
}

func TestChangesPolicy(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := changesStage(t)
	for _, r := range changesRules() {
		t.Run(r.says, func(t *testing.T) { run(t, s, r) })
	}
}

func changesRules() []rule {
	const key = "changes.countersign.dev/serviceaccounts"
	const account = "serviceaccounts/app"
	ofGeneration := func(number string) func(*unstructured.Unstructured) {
		return harness.Annotate("changes.countersign.dev/deployments", "v1 "+harness.Email("alice")+" "+number+" a")
	}
	return []rule{{
		policy: changesPolicy, row: "sec/1030",
		says: "You cannot write who changed ",
		refused: []harness.Attempt{
			{What: "another receipt of a colleague", Who: "dev", On: account, Change: harness.Annotate(key, "v1 "+harness.Email("alice")+" b")},
			{What: "a name that begins with one's own", Who: "dev", On: account, Change: harness.Annotate(key, "v1 "+harness.Email("dev")+".org b")},
			{What: "a receipt for the next generation", Who: "dev", On: "deployments/app", Change: ofGeneration("2")},
			{What: "a receipt for the current one", Who: "dev", On: "deployments/app/status", Change: ofGeneration("1")},
			{What: "a negative generation", Who: "dev", On: "deployments/app", Change: ofGeneration("-1")},
			{What: "a new Secret", Who: "dev", Create: withChangeReceipt("Secret", "alice", "", "")},
			{What: "a new Service", Who: "dev", Create: withChangeReceipt("Service", "alice", "", "spec: {ports: [{port: 80}]}")},
			{Row: "sec/45", What: "the label of a Release on a kind that no other policy protects", Who: "dev",
				Create: withChangeReceipt("ServiceAccount", "alice", "countersign.dev/release: shop", "")},
		},
		admitted: []harness.Attempt{
			{What: "one's own receipt", Who: "dev", On: account, Change: harness.Annotate(key, "v1 "+harness.Email("dev")+" b")},
			{What: "a change that keeps the stored receipt", Who: "dev", On: account, Change: harness.Set("automountServiceAccountToken", false)},
			{What: "an outdated receipt, as from kubectl rollout undo", Who: "dev", On: "deployments/app", Change: ofGeneration("0")},
			{What: "the receipt removed", Who: "dev", On: account, Change: harness.Drop("metadata.annotations")},
		},
	}}
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/test/integration/harness"
)

// recordRules are rules about the list of authors.
func recordRules() []rule {
	dev, dana, mallory, alice := harness.Email("dev"), harness.Email("dana"), harness.Email("mallory"), harness.Email("alice")
	byRobot := func(more ...string) func(*unstructured.Unstructured) {
		return func(o *unstructured.Unstructured) {
			robot := "system:serviceaccount:" + o.GetNamespace() + ":robot"
			harness.All(harness.Image("v2"), harness.Stamp(append([]string{dev, robot}, more...)...))(o)
		}
	}
	return []rule{{
		says: "has no credential ID", row: "sec/55",
		refused: []harness.Attempt{
			{What: "mallory impersonates alice and changes the spec", Who: "mallory as alice", On: "releases/shop", Change: harness.All(harness.Image("v2"), harness.Stamp(alice, dev, "system:certificate"))},
			{What: "mallory impersonates alice and changes the spec after a promotion", Who: "mallory as alice", On: "releases/calm",
				Change: harness.All(harness.Image("v2"), harness.Stamp(alice, "system:certificate"))},
			{What: "mallory impersonates alice and creates a Release", Who: "mallory as alice",
				Create: withAnnotations(harness.ReleaseText("brought"), harness.Stamp(alice, "system:certificate"))},
		},
		admitted: []harness.Attempt{
			{What: "mallory changes the spec", Who: "mallory", On: "releases/shop", Change: harness.All(harness.Image("v2"), harness.Stamp(dev, mallory))},
			{What: "a user with a client certificate changes the spec", Who: "admin", On: "releases/calm",
				Change: harness.All(harness.Image("v2"), harness.Stamp(harness.Email("admin"), "system:certificate"))},
			{What: "mallory impersonates a ServiceAccount of the tenant", Who: "mallory as robot", On: "releases/shop", Change: byRobot()},
			{What: "mallory impersonates alice and changes the replicas", Who: "mallory as alice", On: "releases/shop",
				Change: harness.Set("spec.replicas", int64(2))},
		},
	}, {
		says: "The webhook countersign did not record ", row: "sec/25",
		refused: []harness.Attempt{
			{What: "a changed spec without a list of authors", Who: "dana", On: "releases/shop", Change: harness.Image("v2")},
			{What: "an earlier author is missing", Who: "dana", On: "releases/shop", Change: harness.All(harness.Image("v2"), harness.Stamp(dana))},
			{What: "an additional author is listed", Who: "mallory", On: "releases/shop", Change: harness.All(harness.Image("v2"), harness.Stamp(alice, dev, mallory))},
			{What: "another author is listed", Who: "mallory", On: "releases/shop", Change: harness.All(harness.Image("v2"), harness.Stamp(dana, dev))},
			{What: "the list is not JSON", Who: "dev", On: "releases/shop", Change: harness.All(harness.Image("v2"), harness.Annotate("countersign.dev/authors", dev))},
			{What: "a client certificate as the proof of an author", Row: "sec/149", Who: "admin", On: "releases/shop", Change: harness.All(harness.Image("v2"), harness.Stamp(harness.Email("admin"), dev))},
			{What: "a ServiceAccount lists a person", Row: "sec/51", Who: "robot", On: "releases/shop", Change: byRobot(alice)},
			{What: "a new Release without a list of authors", Who: "dev", Create: harness.ReleaseText("brought")},
			{What: "other Services", Who: "dana", On: "releases/shop", Change: harness.Set("spec.services", []any{map[string]any{"name": "other"}})},
			{What: "other checks", Who: "dana", On: "releases/shop", Change: harness.Set("spec.checks", map[string]any{
				"postPromotion": []any{map[string]any{"name": "live", "http": map[string]any{"port": int64(80)}}}})},
			{What: "other minReadySeconds", Who: "dana", On: "releases/shop", Change: harness.Set("spec.minReadySeconds", int64(5))},
			{What: "other observationSeconds", Who: "dana", On: "releases/shop", Change: harness.Set("spec.observationSeconds", int64(5))},
			{What: "other scaleDownDelaySeconds", Who: "dana", On: "releases/shop", Change: harness.Set("spec.scaleDownDelaySeconds", int64(5))},
			{What: "other progressDeadlineSeconds", Who: "dana", On: "releases/shop", Change: harness.Set("spec.progressDeadlineSeconds", int64(50))},
			{What: "workloads instead of a template", Who: "dana", On: "releases/shop", Change: harness.All(harness.Drop("spec.template"), harness.ListsBlueGreen("other"))},
			{What: "marked irreversible", Who: "dana", On: "releases/shop", Change: harness.Set("spec.irreversible", true)},
			{What: "other readinessGraceSeconds", Who: "dana", On: "releases/shop", Change: harness.Set("spec.readinessGraceSeconds", int64(5))},
		},
		admitted: []harness.Attempt{
			{What: "the editor is added to the authors", Who: "dana", On: "releases/shop", Change: harness.All(harness.Image("v2"), harness.Stamp(dana, dev))},
			{What: "a new list of authors after a promotion", Who: "dana", On: "releases/calm", Change: harness.All(harness.Image("v2"), harness.Stamp(dana))},
			{What: "another previewReplicas, which needs no approval", Who: "dana", On: "releases/shop",
				Change: harness.Set("spec.previewReplicas", int64(1))},
			{What: "another value of paused, which needs no approval", Who: "dana", On: "releases/shop", Change: harness.Set("spec.paused", true)},
		},
	}, {
		says: "The webhook countersign did not sign the authors of Release ",
		refused: []harness.Attempt{{What: "a list of authors without a receipt", Who: "dana", On: "releases/shop",
			Change: harness.All(harness.Image("v2"), harness.Stamp(dana, dev), harness.Annotate("receipts.countersign.dev/authors", ""))}},
		admitted: []harness.Attempt{{What: "a list of authors with a receipt", Who: "dana", On: "releases/shop",
			Change: harness.All(harness.Image("v2"), harness.Stamp(dana, dev))}},
	}, {
		says: "You cannot write countersign.dev/authors or receipts.countersign.dev/authors", row: "sec/25",
		refused: []harness.Attempt{
			{What: "the list of authors removed", Who: "dev", On: "releases/shop", Change: harness.Annotate("countersign.dev/authors", "")},
			{What: "the list of authors changed", Who: "dev", On: "releases/shop", Change: harness.Annotate("countersign.dev/authors", `["`+dana+`"]`)},
			{What: "the receipt changed", Who: "dev", On: "releases/shop", Change: harness.Annotate("receipts.countersign.dev/authors", "v1 x")},
			{What: "the list of authors changed by the operator", Who: "operator", On: "releases/shop",
				Change: harness.Annotate("countersign.dev/authors", `["`+dana+`"]`)},
		},
		admitted: []harness.Attempt{{What: "another annotation", Who: "dev", On: "releases/shop", Change: harness.Annotate("example.com/team", "till")}},
	}, {
		says: "You can only approve, reject or pause Release ",
		refused: []harness.Attempt{
			{What: "an approver changes the spec", Who: "approver", On: "releases/shop", Change: harness.All(harness.Image("v2"), harness.Stamp(harness.Email("approver"), dev)), Not: []string{"update"}},
			{What: "an approver changes replicas", Who: "approver", On: "releases/shop",
				Change: harness.Set("spec.replicas", int64(7)), Not: []string{"update"}},
			{What: "an approver changes previewReplicas", Who: "approver", On: "releases/shop", Change: harness.Set("spec.previewReplicas", int64(1)), Not: []string{"update"}},
			{What: "an approver changes abortScaleDownDelaySeconds", Who: "approver", On: "releases/shop", Change: harness.Set("spec.abortScaleDownDelaySeconds", int64(7)), Not: []string{"update"}},
			{What: "an approver changes what kubectl apply acts on", Row: "sec/145", Who: "approver", On: "releases/shop",
				Change: harness.Annotate("kubectl.kubernetes.io/last-applied-configuration", "{}"), Not: []string{"update"}},
			{What: "an approver adds a label", Row: "sec/145", Who: "approver", On: "releases/shop", Change: harness.Label("tier", "front"), Not: []string{"update"}},
		},
		admitted: []harness.Attempt{
			{What: "an approver pauses the Release", Who: "approver", On: "releases/shop",
				Change: harness.Set("spec.paused", true), Not: []string{"update"}},
			{What: "a user with the verb update adds an annotation", Who: "dev", On: "releases/shop", Change: harness.Annotate("example.com/note", "seen")},
			{What: "a user with the verb update changes the spec", Who: "dev", On: "releases/shop", Change: harness.All(harness.Image("v2"), harness.Stamp(dev))},
		},
	}}
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// recordRules are rules about the list of authors.
func recordRules() []rule {
	dev, dana, mallory, alice := email("dev"), email("dana"), email("mallory"), email("alice")
	byRobot := func(more ...string) func(*unstructured.Unstructured) {
		return func(o *unstructured.Unstructured) {
			robot := "system:serviceaccount:" + o.GetNamespace() + ":robot"
			all(image("v2"), stamp(append([]string{dev, robot}, more...)...))(o)
		}
	}
	return []rule{{
		says: "has no credential ID", row: "sec/55",
		refused: []attempt{
			{what: "mallory impersonates alice and changes the spec", who: "mallory as alice", on: "releases/shop", change: all(image("v2"), stamp(alice, dev, "system:certificate"))},
			{what: "mallory impersonates alice and changes the spec after a promotion", who: "mallory as alice", on: "releases/calm",
				change: all(image("v2"), stamp(alice, "system:certificate"))},
			{what: "mallory impersonates alice and creates a Release", who: "mallory as alice",
				create: withAnnotations(releaseText("brought"), stamp(alice, "system:certificate"))},
		},
		admitted: []attempt{
			{what: "mallory changes the spec", who: "mallory", on: "releases/shop", change: all(image("v2"), stamp(dev, mallory))},
			{what: "a user with a client certificate changes the spec", who: "admin", on: "releases/calm",
				change: all(image("v2"), stamp(email("admin"), "system:certificate"))},
			{what: "mallory impersonates a ServiceAccount of the tenant", who: "mallory as robot", on: "releases/shop", change: byRobot()},
			{what: "mallory impersonates alice and changes the replicas", who: "mallory as alice", on: "releases/shop",
				change: set("spec.replicas", int64(2))},
		},
	}, {
		says: "The webhook countersign did not record ", row: "sec/25",
		refused: []attempt{
			{what: "a changed spec without a list of authors", who: "dana", on: "releases/shop", change: image("v2")},
			{what: "an earlier author is missing", who: "dana", on: "releases/shop", change: all(image("v2"), stamp(dana))},
			{what: "an additional author is listed", who: "mallory", on: "releases/shop", change: all(image("v2"), stamp(alice, dev, mallory))},
			{what: "another author is listed", who: "mallory", on: "releases/shop", change: all(image("v2"), stamp(dana, dev))},
			{what: "the list is not JSON", who: "dev", on: "releases/shop", change: all(image("v2"), annotate("countersign.dev/authors", dev))},
			{what: "a client certificate as the proof of an author", row: "sec/149", who: "admin", on: "releases/shop", change: all(image("v2"), stamp(email("admin"), dev))},
			{what: "a ServiceAccount lists a person", row: "sec/51", who: "robot", on: "releases/shop", change: byRobot(alice)},
			{what: "a new Release without a list of authors", who: "dev", create: releaseText("brought")},
			{what: "other Services", who: "dana", on: "releases/shop", change: set("spec.services", []any{map[string]any{"name": "other"}})},
			{what: "other checks", who: "dana", on: "releases/shop", change: set("spec.checks", map[string]any{
				"postPromotion": []any{map[string]any{"name": "live", "http": map[string]any{"port": int64(80)}}}})},
			{what: "other minReadySeconds", who: "dana", on: "releases/shop", change: set("spec.minReadySeconds", int64(5))},
			{what: "other observationSeconds", who: "dana", on: "releases/shop", change: set("spec.observationSeconds", int64(5))},
			{what: "other scaleDownDelaySeconds", who: "dana", on: "releases/shop", change: set("spec.scaleDownDelaySeconds", int64(5))},
			{what: "other progressDeadlineSeconds", who: "dana", on: "releases/shop", change: set("spec.progressDeadlineSeconds", int64(50))},
			{what: "workloads instead of a template", who: "dana", on: "releases/shop", change: all(drop("spec.template"), listsBlueGreen("other"))},
			{what: "marked irreversible", who: "dana", on: "releases/shop", change: set("spec.irreversible", true)},
			{what: "other readinessGraceSeconds", who: "dana", on: "releases/shop", change: set("spec.readinessGraceSeconds", int64(5))},
		},
		admitted: []attempt{
			{what: "the editor is added to the authors", who: "dana", on: "releases/shop", change: all(image("v2"), stamp(dana, dev))},
			{what: "a new list of authors after a promotion", who: "dana", on: "releases/calm", change: all(image("v2"), stamp(dana))},
			{what: "another previewReplicas, which needs no approval", who: "dana", on: "releases/shop",
				change: set("spec.previewReplicas", int64(1))},
			{what: "another value of paused, which needs no approval", who: "dana", on: "releases/shop", change: set("spec.paused", true)},
		},
	}, {
		says: "The webhook countersign did not sign the authors of Release ",
		refused: []attempt{{what: "a list of authors without a receipt", who: "dana", on: "releases/shop",
			change: all(image("v2"), stamp(dana, dev), annotate("receipts.countersign.dev/authors", ""))}},
		admitted: []attempt{{what: "a list of authors with a receipt", who: "dana", on: "releases/shop",
			change: all(image("v2"), stamp(dana, dev))}},
	}, {
		says: "You cannot write countersign.dev/authors or receipts.countersign.dev/authors", row: "sec/25",
		refused: []attempt{
			{what: "the list of authors removed", who: "dev", on: "releases/shop", change: annotate("countersign.dev/authors", "")},
			{what: "the list of authors changed", who: "dev", on: "releases/shop", change: annotate("countersign.dev/authors", `["`+dana+`"]`)},
			{what: "the receipt changed", who: "dev", on: "releases/shop", change: annotate("receipts.countersign.dev/authors", "v1 x")},
			{what: "the list of authors changed by the operator", who: "operator", on: "releases/shop",
				change: annotate("countersign.dev/authors", `["`+dana+`"]`)},
		},
		admitted: []attempt{{what: "another annotation", who: "dev", on: "releases/shop", change: annotate("example.com/team", "till")}},
	}, {
		says: "You can only approve, reject or pause Release ",
		refused: []attempt{
			{what: "an approver changes the spec", who: "approver", on: "releases/shop", change: all(image("v2"), stamp(email("approver"), dev)), not: []string{"update"}},
			{what: "an approver changes replicas", who: "approver", on: "releases/shop",
				change: set("spec.replicas", int64(7)), not: []string{"update"}},
			{what: "an approver changes previewReplicas", who: "approver", on: "releases/shop", change: set("spec.previewReplicas", int64(1)), not: []string{"update"}},
			{what: "an approver changes abortScaleDownDelaySeconds", who: "approver", on: "releases/shop", change: set("spec.abortScaleDownDelaySeconds", int64(7)), not: []string{"update"}},
			{what: "an approver changes what kubectl apply acts on", row: "sec/145", who: "approver", on: "releases/shop",
				change: annotate("kubectl.kubernetes.io/last-applied-configuration", "{}"), not: []string{"update"}},
			{what: "an approver adds a label", row: "sec/145", who: "approver", on: "releases/shop", change: label("tier", "front"), not: []string{"update"}},
		},
		admitted: []attempt{
			{what: "an approver pauses the Release", who: "approver", on: "releases/shop",
				change: set("spec.paused", true), not: []string{"update"}},
			{what: "a user with the verb update adds an annotation", who: "dev", on: "releases/shop", change: annotate("example.com/note", "seen")},
			{what: "a user with the verb update changes the spec", who: "dev", on: "releases/shop", change: all(image("v2"), stamp(dev))},
		},
	}}
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"fmt"
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
)

const (
	configPolicy = "config-stays-as-approved.countersign.dev"
	copyName     = "shop-settings-0123456789abcdef0123456789abcdef"
)

// configText returns a ConfigMap or Secret like the operator's copies.
func configText(kind, name, more string) string {
	return fmt.Sprintf(`
apiVersion: v1
kind: %s
metadata: {name: %s, labels: {countersign.dev/release: shop}, annotations: {countersign.dev/copy-of: settings}}
immutable: true
%s
`, kind, name, more)
}

const storedName = "shop.countersign-revision-0123456789abcdef0123456789abcdef"

// revisionText returns a ControllerRevision with the label of a Release.
func revisionText(name string) string {
	return "apiVersion: apps/v1\nkind: ControllerRevision\nmetadata: {name: " + name + ", labels: {countersign.dev/release: shop}}\nrevision: 1\ndata: {a: b}"
}

// configStage has copies for Release shop, a copy of a deleted Release, and other objects.
func configStage(t *testing.T) *stage {
	s := newStage(t)
	for _, name := range []string{"generic-garbage-collector", "namespace-controller"} {
		s.actors[name] = s.account(t, "system:serviceaccount:kube-system:"+name)
	}
	s.actors["controller-manager"] = s.account(t, "system:kube-controller-manager")
	s.put(t, "operator", object(t, configText("ConfigMap", copyName, "data: {a: b}")))
	s.put(t, "operator", object(t, configText("Secret", copyName, "stringData: {a: b}")))
	s.put(t, "operator", object(t, configText("ConfigMap", "returned", "data: {a: b}")))
	s.alter(t, "operator", "configmaps/returned", label("countersign.dev/release", ""))
	s.put(t, "operator", object(t, transform(configText("ConfigMap", "mutable", "data: {a: b}"), drop("immutable"))))
	s.put(t, "operator", object(t, revisionText(storedName)))
	s.put(t, "dev", object(t, transform(revisionText("own"), drop("metadata.labels"))))
	unguarded := all(drop("metadata.labels"), drop("metadata.annotations"), drop("immutable"))
	for _, kind := range []string{"ConfigMap", "Secret"} {
		s.put(t, "dev", object(t, transform(configText(kind, "own", ""), unguarded)))
	}
	return s
}

func TestConfigPolicy(t *testing.T) {
	policyPool.join(t)
	s := configStage(t)
	for _, r := range configRules() {
		t.Run(r.says, func(t *testing.T) { s.run(t, r) })
	}
}

func configRules() []rule {
	own := func(kind string) string {
		return transform(configText(kind, "made", ""), all(drop("metadata.labels"), drop("metadata.annotations")))
	}
	const release = "countersign.dev/release"
	return []rule{{
		policy: configPolicy, row: "sec/11",
		says: ", a snapshot that ",
		refused: []attempt{
			{row: "sec/11 sec/13", what: "the label of a copy removed", who: "dev", on: "configmaps/" + copyName, change: label(release, "")},
			{what: "a copy moved to another Release", who: "dev", on: "secrets/" + copyName, change: label(release, "other")},
			{what: "an annotation of a copy changed", who: "admin", on: "configmaps/" + copyName,
				change: annotate("countersign.dev/copy-of", "other")},
			{row: "sec/11 sec/19", what: "a copy with an owner that can be deleted", who: "dev", on: "secrets/" + copyName, change: set("metadata.ownerReferences", owners)},
			{what: "the copy of a ConfigMap deleted", who: "dev", on: "configmaps/" + copyName},
			{what: "the copy of a Secret deleted", who: "admin", on: "secrets/" + copyName},
			{row: "sec/130", what: "an empty Release label", who: "dev", on: "configmaps/own",
				change: set("metadata.labels", map[string]any{release: ""})},
			{what: "a new copy of a ConfigMap", who: "dev", create: configText("ConfigMap", "made", "data: {a: evil}")},
			{what: "a new copy of a Secret", who: "robot", create: configText("Secret", "made", "stringData: {a: evil}")},
			{what: "other data in a copy that is not immutable", who: "dev", on: "configmaps/mutable", change: set("data.a", "evil")},
			{what: "a ConfigMap turned into a copy", who: "dev", on: "configmaps/own", change: label(release, "shop")},
		},
		admitted: []attempt{
			{what: "created by the operator", who: "operator", create: configText("ConfigMap", "made", "data: {a: b}")},
			{what: "deleted by the operator", who: "operator", on: "secrets/" + copyName},
			{what: "orphaned by the operator", who: "operator", on: "configmaps/" + copyName, change: label(release, "")},
			{what: "deleted with its owner", who: "generic-garbage-collector", on: "configmaps/" + copyName},
			{what: "deleted with its namespace", who: "namespace-controller", on: "secrets/" + copyName},
			{what: "a ConfigMap that is no copy", who: "dev", on: "configmaps/own", change: set("data", map[string]any{"a": "c"})},
			{what: "a Secret that is no copy deleted", who: "dev", on: "secrets/own"},
			{what: "a new Secret that is no copy", who: "dev", create: own("Secret")},
			{what: "metadata of another controller on a ConfigMap", who: "robot", on: "configmaps/" + copyName, change: ofAnotherController},
			{what: "metadata of another controller on a Secret", who: "robot", on: "secrets/" + copyName, change: ofAnotherController},
			{what: "an orphaned copy deleted", who: "dev", on: "configmaps/returned"},
		},
	}, {
		policy: configPolicy, row: "sec/190",
		says: "because names with .countersign-copy ",
		refused: []attempt{
			{what: "an object with the name of a copy", who: "dev", create: strings.ReplaceAll(own("ConfigMap"), "made", "shop-settings-1.countersign-copy")},
			{what: "a Secret with such a name", who: "admin", create: strings.ReplaceAll(own("Secret"), "made", "shop-settings-1.countersign-copy")},
		},
		admitted: []attempt{
			{what: "a similar name", who: "dev", create: strings.ReplaceAll(own("ConfigMap"), "made", "shop-countersign")},
		},
	}, {
		policy: configPolicy, row: "sec/762",
		says: "stores revisions under such names",
		refused: []attempt{
			{what: "a stored revision deleted", who: "dev", on: "controllerrevisions/" + storedName},
			{what: "deleted by a cluster administrator", who: "admin", on: "controllerrevisions/" + storedName},
			{what: "its label removed", who: "dev", on: "controllerrevisions/" + storedName, change: label(release, "")},
			{what: "an owner that can be deleted", who: "dev", on: "controllerrevisions/" + storedName, change: set("metadata.ownerReferences", owners)},
			{what: "another number, which a restore would prefer", who: "dev", on: "controllerrevisions/" + storedName, change: set("revision", int64(9))},
			{what: "the name of a later revision taken", who: "dev", create: transform(revisionText("shop.countersign-revision-1"), drop("metadata.labels"))},
			{what: "such a name taken by the controller of DaemonSets", who: "controller-manager", create: revisionText("shop.countersign-revision-1")},
		},
		admitted: []attempt{
			{what: "stored by the operator", who: "operator", create: revisionText("shop.countersign-revision-1")},
			{what: "deleted by the operator", who: "operator", on: "controllerrevisions/" + storedName},
			{what: "deleted with its owner", who: "generic-garbage-collector", on: "controllerrevisions/" + storedName},
			{what: "deleted with its namespace", who: "namespace-controller", on: "controllerrevisions/" + storedName},
			{what: "metadata of another controller", who: "robot", on: "controllerrevisions/" + storedName, change: ofAnotherController},
			{what: "the history of a DaemonSet with the label of a Release", who: "robot", create: revisionText("agent-5d8f")},
			{what: "another ControllerRevision deleted", who: "dev", on: "controllerrevisions/own"},
		},
	}, {
		policy: configPolicy, row: "sec/182",
		says: "You cannot write who changed",
		refused: []attempt{
			{what: "a record of another person", who: "dev", on: "configmaps/own", change: annotate(v1alpha2.ConfigAuthorsAnnotation, "v1 alice@example.com x")},
			{what: "an invented record below one's own", row: "sec/188", who: "dev", on: "configmaps/own",
				change: annotate(v1alpha2.ConfigAuthorsAnnotation, "v1 "+email("dev")+" x,v1 alice@example.com y")},
			{what: "a new Secret with such a record", who: "dev", create: transform(own("Secret"), annotate(v1alpha2.ConfigAuthorsAnnotation, "v1 alice@example.com x"))},
		},
		admitted: []attempt{
			{what: "a record of one's own", who: "dev", on: "configmaps/own", change: annotate(v1alpha2.ConfigAuthorsAnnotation, "v1 "+email("dev")+" x")},
		},
	}}
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"fmt"
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/integration/harness"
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
func configStage(t *testing.T) *harness.Stage {
	s := harness.NewStage(t)
	for _, name := range []string{"generic-garbage-collector", "namespace-controller"} {
		s.Actors[name] = s.Account(t, "system:serviceaccount:kube-system:"+name)
	}
	s.Actors["controller-manager"] = s.Account(t, "system:kube-controller-manager")
	s.Put(t, "operator", harness.Object(t, configText("ConfigMap", copyName, "data: {a: b}")))
	s.Put(t, "operator", harness.Object(t, configText("Secret", copyName, "stringData: {a: b}")))
	s.Put(t, "operator", harness.Object(t, configText("ConfigMap", "returned", "data: {a: b}")))
	s.Alter(t, "operator", "configmaps/returned", harness.Label("countersign.dev/release", ""))
	s.Put(t, "operator", harness.Object(t, harness.Transform(configText("ConfigMap", "mutable", "data: {a: b}"), harness.Drop("immutable"))))
	s.Put(t, "operator", harness.Object(t, revisionText(storedName)))
	s.Put(t, "dev", harness.Object(t, harness.Transform(revisionText("own"), harness.Drop("metadata.labels"))))
	unguarded := harness.All(harness.Drop("metadata.labels"), harness.Drop("metadata.annotations"), harness.Drop("immutable"))
	for _, kind := range []string{"ConfigMap", "Secret"} {
		s.Put(t, "dev", harness.Object(t, harness.Transform(configText(kind, "own", ""), unguarded)))
	}
	return s
}

func TestConfigPolicy(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := configStage(t)
	for _, r := range configRules() {
		t.Run(r.says, func(t *testing.T) { run(t, s, r) })
	}
}

func configRules() []rule {
	own := func(kind string) string {
		return harness.Transform(configText(kind, "made", ""), harness.All(harness.Drop("metadata.labels"), harness.Drop("metadata.annotations")))
	}
	const release = "countersign.dev/release"
	return []rule{{
		policy: configPolicy, row: "sec/11",
		says: ", a snapshot that ",
		refused: []harness.Attempt{
			{Row: "sec/11 sec/13", What: "the label of a copy removed", Who: "dev", On: "configmaps/" + copyName, Change: harness.Label(release, "")},
			{What: "a copy moved to another Release", Who: "dev", On: "secrets/" + copyName, Change: harness.Label(release, "other")},
			{What: "an annotation of a copy changed", Who: "admin", On: "configmaps/" + copyName,
				Change: harness.Annotate("countersign.dev/copy-of", "other")},
			{Row: "sec/11 sec/19", What: "a copy with an owner that can be deleted", Who: "dev", On: "secrets/" + copyName, Change: harness.Set("metadata.ownerReferences", harness.Owners)},
			{What: "the copy of a ConfigMap deleted", Who: "dev", On: "configmaps/" + copyName},
			{What: "the copy of a Secret deleted", Who: "admin", On: "secrets/" + copyName},
			{Row: "sec/130", What: "an empty Release label", Who: "dev", On: "configmaps/own",
				Change: harness.Set("metadata.labels", map[string]any{release: ""})},
			{What: "a new copy of a ConfigMap", Who: "dev", Create: configText("ConfigMap", "made", "data: {a: evil}")},
			{What: "a new copy of a Secret", Who: "robot", Create: configText("Secret", "made", "stringData: {a: evil}")},
			{What: "other data in a copy that is not immutable", Who: "dev", On: "configmaps/mutable", Change: harness.Set("data.a", "evil")},
			{What: "a ConfigMap turned into a copy", Who: "dev", On: "configmaps/own", Change: harness.Label(release, "shop")},
		},
		admitted: []harness.Attempt{
			{What: "created by the operator", Who: "operator", Create: configText("ConfigMap", "made", "data: {a: b}")},
			{What: "deleted by the operator", Who: "operator", On: "secrets/" + copyName},
			{What: "orphaned by the operator", Who: "operator", On: "configmaps/" + copyName, Change: harness.Label(release, "")},
			{What: "deleted with its owner", Who: "generic-garbage-collector", On: "configmaps/" + copyName},
			{What: "deleted with its namespace", Who: "namespace-controller", On: "secrets/" + copyName},
			{What: "a ConfigMap that is no copy", Who: "dev", On: "configmaps/own", Change: harness.Set("data", map[string]any{"a": "c"})},
			{What: "a Secret that is no copy deleted", Who: "dev", On: "secrets/own"},
			{What: "a new Secret that is no copy", Who: "dev", Create: own("Secret")},
			{What: "metadata of another controller on a ConfigMap", Who: "robot", On: "configmaps/" + copyName, Change: ofAnotherController},
			{What: "metadata of another controller on a Secret", Who: "robot", On: "secrets/" + copyName, Change: ofAnotherController},
			{What: "an orphaned copy deleted", Who: "dev", On: "configmaps/returned"},
		},
	}, {
		policy: configPolicy, row: "sec/190",
		says: "because names with .countersign-copy ",
		refused: []harness.Attempt{
			{What: "an object with the name of a copy", Who: "dev", Create: strings.ReplaceAll(own("ConfigMap"), "made", "shop-settings-1.countersign-copy")},
			{What: "a Secret with such a name", Who: "admin", Create: strings.ReplaceAll(own("Secret"), "made", "shop-settings-1.countersign-copy")},
		},
		admitted: []harness.Attempt{
			{What: "a similar name", Who: "dev", Create: strings.ReplaceAll(own("ConfigMap"), "made", "shop-countersign")},
		},
	}, {
		policy: configPolicy, row: "sec/762",
		says: "stores revisions under such names",
		refused: []harness.Attempt{
			{What: "a stored revision deleted", Who: "dev", On: "controllerrevisions/" + storedName},
			{What: "deleted by a cluster administrator", Who: "admin", On: "controllerrevisions/" + storedName},
			{What: "its label removed", Who: "dev", On: "controllerrevisions/" + storedName, Change: harness.Label(release, "")},
			{What: "an owner that can be deleted", Who: "dev", On: "controllerrevisions/" + storedName, Change: harness.Set("metadata.ownerReferences", harness.Owners)},
			{What: "another number, which a restore would prefer", Who: "dev", On: "controllerrevisions/" + storedName, Change: harness.Set("revision", int64(9))},
			{What: "the name of a later revision taken", Who: "dev", Create: harness.Transform(revisionText("shop.countersign-revision-1"), harness.Drop("metadata.labels"))},
			{What: "such a name taken by the controller of DaemonSets", Who: "controller-manager", Create: revisionText("shop.countersign-revision-1")},
		},
		admitted: []harness.Attempt{
			{What: "stored by the operator", Who: "operator", Create: revisionText("shop.countersign-revision-1")},
			{What: "deleted by the operator", Who: "operator", On: "controllerrevisions/" + storedName},
			{What: "deleted with its owner", Who: "generic-garbage-collector", On: "controllerrevisions/" + storedName},
			{What: "deleted with its namespace", Who: "namespace-controller", On: "controllerrevisions/" + storedName},
			{What: "metadata of another controller", Who: "robot", On: "controllerrevisions/" + storedName, Change: ofAnotherController},
			{What: "the history of a DaemonSet with the label of a Release", Who: "robot", Create: revisionText("agent-5d8f")},
			{What: "another ControllerRevision deleted", Who: "dev", On: "controllerrevisions/own"},
		},
	}, {
		policy: configPolicy, row: "sec/182",
		says: "You cannot write who changed",
		refused: []harness.Attempt{
			{What: "a record of another person", Who: "dev", On: "configmaps/own", Change: harness.Annotate(v1alpha2.ConfigAuthorsAnnotation, "v1 alice@example.com x")},
			{What: "an invented record below one's own", Row: "sec/188", Who: "dev", On: "configmaps/own",
				Change: harness.Annotate(v1alpha2.ConfigAuthorsAnnotation, "v1 "+harness.Email("dev")+" x,v1 alice@example.com y")},
			{What: "a new Secret with such a record", Who: "dev", Create: harness.Transform(own("Secret"), harness.Annotate(v1alpha2.ConfigAuthorsAnnotation, "v1 alice@example.com x"))},
		},
		admitted: []harness.Attempt{
			{What: "a record of one's own", Who: "dev", On: "configmaps/own", Change: harness.Annotate(v1alpha2.ConfigAuthorsAnnotation, "v1 "+harness.Email("dev")+" x")},
		},
	}}
}

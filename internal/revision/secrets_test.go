// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package revision_test

import (
	"fmt"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision"
)

func TestChangesOnlySecrets(t *testing.T) {
	type chart struct{ secret, password, settings, checksum, image, note string }
	render := func(c chart) *revision.Revision {
		workload := v1alpha2.Workload{Kind: v1alpha2.Deployment, Name: "shop", Strategy: v1alpha2.BlueGreen}
		text := fmt.Sprintf(`{metadata: {annotations: {checksum/secret: %q, note: %q}},
			spec: {containers: [{name: app, image: %q, envFrom: [{secretRef: {name: %s}}]}]}}`, c.checksum, c.note, c.image, c.secret)
		if err := yaml.UnmarshalStrict([]byte(text), &workload.Template); err != nil {
			t.Fatal(err)
		}
		return &revision.Revision{SpecHash: text, Workloads: []v1alpha2.Workload{workload}, Config: []v1alpha2.ConfigSnapshot{
			{Kind: v1alpha2.ConfigMap, Name: "settings", Copy: "settings-" + c.settings, Hash: c.settings},
			{Kind: v1alpha2.Secret, Name: c.secret, Copy: c.secret + "-" + c.password, Hash: c.password},
		}}
	}
	active := chart{secret: "db-222222222b", password: "p1", settings: "s1", checksum: "aaaaaaaa", image: "shop:v1", note: "aaaaaaaa"}
	withHook := render(chart{secret: active.secret, password: "p2", settings: "s1", checksum: "aaaaaaaa", image: "shop:v1", note: "aaaaaaaa"})
	withHook.Spec.ImmediateHooks = []string{"backup"}
	if !revision.ChangesOnlySecrets(render(active), withHook) {
		t.Error("the entry for a denied hook counts as another change")
	}
	for name, c := range map[string]struct {
		change func(*chart)
		want   bool
	}{
		"a value":                       {func(*chart) {}, true},
		"with Helm's checksum":          {func(c *chart) { c.checksum = "bbbbbbbb" }, true},
		"with kustomize's suffix":       {func(c *chart) { c.secret = "db-222222222c" }, true},
		"only the checksum":             {func(c *chart) { c.checksum, c.password = "bbbbbbbb", "p1" }, false},
		"a checksum that is other text": {func(c *chart) { c.checksum = "run this" }, false},
		"another annotation":            {func(c *chart) { c.note = "bbbbbbbb" }, false},
		"another Secret":                {func(c *chart) { c.secret = "admin-222222222b" }, false},
		"a setting":                     {func(c *chart) { c.settings = "s2" }, false},
		"an image":                      {func(c *chart) { c.image = "shop:v2" }, false},
	} {
		next := active
		next.password = "p2"
		c.change(&next)
		if got := revision.ChangesOnlySecrets(render(active), render(next)); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
	if revision.ChangesOnlySecrets(nil, render(active)) {
		t.Error("a first revision changes only Secrets")
	}
}

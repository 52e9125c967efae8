// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"testing"

	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

const keysPolicy = "only-the-operator-writes.countersign.dev"

const (
	trustedKeysText = `
apiVersion: v1
kind: ConfigMap
metadata: {name: countersign-trusted-keys}
data: {keys.json: "{}"}
`
	signingKeyText = `
apiVersion: v1
kind: Secret
metadata: {name: countersign-signing-key-b}
data: {signing.key: eA==}
`
)

// keysStage has the ConfigMap of trusted keys and a private key.
func keysStage(t *testing.T) *harness.Stage {
	s := harness.NewStage(t)
	s.Namespace = framework.SystemNamespace
	s.Allow(t, s.Namespace, "cluster-admin", s.Actors["robot"].Name, harness.Email("dev"))
	s.Put(t, "operator", harness.Object(t, trustedKeysText))
	a := harness.Object(t, signingKeyText)
	a.SetName("countersign-signing-key-a")
	s.Put(t, "operator", a)
	return s
}

func keysRules() []rule {
	elsewhere := "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: countersign-trusted}"
	return []rule{{
		policy: keysPolicy,
		row:    "sec/53",
		says:   ", because only the operator may write ",
		refused: []harness.Attempt{
			{What: "another trusted key", Who: "admin", On: "configmaps/countersign-trusted-keys", Change: harness.Set("data", map[string]any{"keys.json": "mine"})},
			{What: "another trusted key, by a ServiceAccount", Who: "robot", On: "configmaps/countersign-trusted-keys",
				Change: harness.Set("data", map[string]any{"keys.json": "mine"})},
			{What: "another trusted key, as binary data", Who: "admin", On: "configmaps/countersign-trusted-keys", Change: harness.Set("binaryData", map[string]any{"more.json": "eA=="})},
			{What: "no trusted key", Who: "admin", On: "configmaps/countersign-trusted-keys", Change: harness.Drop("data")},
			{What: "another signing key", Who: "admin", On: "secrets/countersign-signing-key-a", Change: harness.Set("data", map[string]any{"signing.key": "eQ=="})},
			{What: "a new signing key", Who: "admin", Create: signingKeyText, Not: []string{"create with generateName"}},
		},
		admitted: []harness.Attempt{
			{What: "changed by the operator", Who: "operator", On: "configmaps/countersign-trusted-keys", Change: harness.Set("data", map[string]any{"keys.json": "next"})},
			{What: "created by the operator", Who: "operator", Create: signingKeyText},
			{What: "a request to rotate the keys", Who: "admin", On: "configmaps/countersign-trusted-keys", Change: harness.Annotate("countersign.dev/rotate", "now")},
			{What: "a signing key deleted", Who: "admin", On: "secrets/countersign-signing-key-a"},
			{What: "another ConfigMap", Who: "dev", Create: elsewhere},
		},
	}}
}

func TestKeysPolicy(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := keysStage(t)
	for _, r := range keysRules() {
		t.Run(r.says, func(t *testing.T) { run(t, s, r) })
	}
	t.Run("the same names in another namespace", func(t *testing.T) {
		run(t, harness.NewStage(t), rule{admitted: []harness.Attempt{
			{What: "a ConfigMap", Who: "dev", Create: trustedKeysText}, {What: "a Secret", Who: "dev", Create: signingKeyText},
		}})
	})
}

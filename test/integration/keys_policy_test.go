// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"testing"

	"github.com/countersign/countersign/test/framework"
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
func keysStage(t *testing.T) *stage {
	s := newStage(t)
	s.Namespace = framework.SystemNamespace
	s.allow(t, s.Namespace, "cluster-admin", s.actors["robot"].name, email("dev"))
	s.put(t, "operator", object(t, trustedKeysText))
	a := object(t, signingKeyText)
	a.SetName("countersign-signing-key-a")
	s.put(t, "operator", a)
	return s
}

func keysRules() []rule {
	elsewhere := "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: countersign-trusted}"
	return []rule{{
		policy: keysPolicy,
		row:    "sec/53",
		says:   ", because only the operator may write ",
		refused: []attempt{
			{what: "another trusted key", who: "admin", on: "configmaps/countersign-trusted-keys", change: set("data", map[string]any{"keys.json": "mine"})},
			{what: "another trusted key, by a ServiceAccount", who: "robot", on: "configmaps/countersign-trusted-keys",
				change: set("data", map[string]any{"keys.json": "mine"})},
			{what: "another trusted key, as binary data", who: "admin", on: "configmaps/countersign-trusted-keys", change: set("binaryData", map[string]any{"more.json": "eA=="})},
			{what: "no trusted key", who: "admin", on: "configmaps/countersign-trusted-keys", change: drop("data")},
			{what: "another signing key", who: "admin", on: "secrets/countersign-signing-key-a", change: set("data", map[string]any{"signing.key": "eQ=="})},
			{what: "a new signing key", who: "admin", create: signingKeyText, not: []string{"create with generateName"}},
		},
		admitted: []attempt{
			{what: "changed by the operator", who: "operator", on: "configmaps/countersign-trusted-keys", change: set("data", map[string]any{"keys.json": "next"})},
			{what: "created by the operator", who: "operator", create: signingKeyText},
			{what: "a request to rotate the keys", who: "admin", on: "configmaps/countersign-trusted-keys", change: annotate("countersign.dev/rotate", "now")},
			{what: "a signing key deleted", who: "admin", on: "secrets/countersign-signing-key-a"},
			{what: "another ConfigMap", who: "dev", create: elsewhere},
		},
	}}
}

func TestKeysPolicy(t *testing.T) {
	policyPool.join(t)
	s := keysStage(t)
	for _, r := range keysRules() {
		t.Run(r.says, func(t *testing.T) { s.run(t, r) })
	}
	t.Run("the same names in another namespace", func(t *testing.T) {
		newStage(t).run(t, rule{admitted: []attempt{
			{what: "a ConfigMap", who: "dev", create: trustedKeysText}, {what: "a Secret", who: "dev", create: signingKeyText},
		}})
	})
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/configcopy"
)

func TestTheSameDataKeepsItsCopyAfterARestore(t *testing.T) {
	settings, flags := configMap("settings"), configMap("flags")
	password := v1alpha2.ConfigRef{Kind: v1alpha2.Secret, Name: "settings"}
	n := newNamespace(t)
	for _, ref := range []v1alpha2.ConfigRef{settings, flags, password} {
		n.writeConfig(ref, "data-1")
	}
	n.pod = podOf("shop:v1", password, settings, flags)
	n.promote("v1")
	before := n.status().Active.Config
	for i := range before {
		before[i].Copy += "-restored"
	}

	for i, c := range n.choose().Config.Wanted {
		if c != before[i] {
			t.Errorf("got the copy %v, want %v", c, before[i])
		}
	}
	n.writeConfig(flags, "data-2")
	if c := n.choose().Config.Wanted[0]; c.Name != "flags" || c.Copy == before[0].Copy {
		t.Errorf("other data has the copy %v", c)
	}
}

var tls = v1alpha2.ConfigRef{Kind: v1alpha2.Secret, Name: "tls"}

// withSecret has a Deployment that uses a Secret of cert-manager.
func withSecret(t *testing.T) *namespace {
	n := newNamespace(t)
	n.writeConfig(tls, "data-1")
	n.pod = podOf("shop:v1", tls)
	written := configcopy.Secret{Hash: "data-1", Values: configcopy.Values{"url": {Writer: "cert-manager"}}}
	n.secrets.Originals = map[string]configcopy.Secret{"tls": written}
	return n
}

func trust(n *namespace) { n.secrets.Rotators = []string{"cert-manager"} }

// unreadable describes a rotating copy whose values are unknown, so that no other revision can share it.
func unreadable(c v1alpha2.ConfigSnapshot) map[string]configcopy.Secret {
	return map[string]configcopy.Secret{c.Copy: {Seal: configcopy.Seal{Approved: c.Hash}}}
}

func TestARollbackReturnsToItsOwnRotatingCopy(t *testing.T) {
	n := withSecret(t)
	trust(n)
	n.promote("v1")
	n.secrets.Copies = unreadable(n.status().Active.Config[0])
	n.pod = podOf("shop:v2", tls)
	n.promote("v2")

	n.secrets.Copies = nil
	n.pod = podOf("shop:v1", tls)
	n.wants("v1")
}

func TestWhenASecretStartsToRotate(t *testing.T) {
	waiting := func(n *namespace) {
		n.propose("the candidate")
		n.status().Candidate.MayStartRotating = true
	}

	for name, row := range map[string]struct {
		events  []func(*namespace)
		rotates bool
	}{
		"no program is trusted":                  {nil, false},
		"a new revision proposes it":             {[]func(*namespace){trust}, true},
		"the active revision stays as it is":     {[]func(*namespace){func(n *namespace) { n.promote("v1") }, trust}, false},
		"a candidate stays as it is":             {[]func(*namespace){func(n *namespace) { n.propose("v1") }, trust}, false},
		"a candidate for a renewal starts again": {[]func(*namespace){waiting, trust}, true},
		"unless it is halted": {[]func(*namespace){waiting, trust, func(n *namespace) {
			n.status().Candidate.Halted = &v1alpha2.HaltedStatus{Reason: v1alpha2.ReasonAborted}
		}}, false},
		"or somebody has rejected it": {[]func(*namespace){waiting, trust, func(n *namespace) {
			n.status().Rejected = map[string]string{"hash": "digest"}
		}}, false},
		"the next revision proposes it": {[]func(*namespace){func(n *namespace) {
			n.promote("v1")
			n.pod = podOf("shop:v2", tls)
		}, trust}, true},
		"a candidate keeps its fixed copy while no program is trusted": {[]func(*namespace){trust, func(n *namespace) {
			n.promote("v1")
			n.secrets.Rotators = nil
			n.secrets.Copies = unreadable(n.status().Active.Config[0])
			n.pod = podOf("shop:v2", tls)
		}, waiting, func(n *namespace) { n.secrets.Copies = nil }}, false},
		"the next revision shares the copy": {[]func(*namespace){trust, func(n *namespace) {
			n.promote("v1")
			n.secrets.Rotators = nil
			n.pod = podOf("shop:v2", tls)
		}}, true},
	} {
		t.Run(name, func(t *testing.T) {
			n := withSecret(t)
			for _, happen := range row.events {
				happen(n)
			}
			if c := n.choose().Config.Wanted[0]; c.Rotates != row.rotates {
				t.Errorf("the copy is %+v", c)
			}
		})
	}
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approvals

import (
	"path/filepath"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

func TestOnlyADeliberateActSpeaksForAPerson(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Allow(t, s.Namespace, "countersign-release-author", harness.Email("alice"))
	digest := s.Deploy(t, "v1")
	const key = v1alpha2.VotePrefix + "alice"
	const denial = "must not act in the name of the user who applies it"
	saved := filepath.Join(t.TempDir(), "release.json")
	s.Says(t, "alice", "kubectl get release shop -o json | grep -v '\"resourceVersion\"' >"+saved, true)
	withApproval := "kubectl annotate --local -f " + saved + " -o json " + key + "=" + digest + " | "

	t.Run("sec/1014 a manifest does not approve", func(t *testing.T) {
		for _, verb := range []string{"apply", "apply --server-side --force-conflicts", "replace"} {
			s.Says(t, "alice", withApproval+"kubectl "+verb+" -f -", false, denial, "Remove the annotation "+key)
		}
		if vote := s.Release(t).Annotations[key]; vote != "" {
			t.Errorf("alice has the vote %s", vote)
		}
	})

	s.Says(t, "alice", "kubectl annotate release shop countersign.dev/reject="+digest+" countersign.dev/comment=no", true)
	signed := s.Release(t).Annotations
	wantsVeto := func(t *testing.T, after string) {
		t.Helper()
		got := s.Release(t).Annotations
		for _, kept := range []string{key, v1alpha2.ReceiptPrefix + "alice", v1alpha2.CommentPrefix + "alice"} {
			if got[kept] == "" || got[kept] != signed[kept] {
				t.Errorf("after %s, %s is %q, want %q", after, kept, got[kept], signed[kept])
			}
		}
	}

	t.Run("sec/1014 a manifest does not turn a veto into an approval", func(t *testing.T) {
		s.Says(t, "alice", withApproval+"kubectl apply -f -", false, denial)
		wantsVeto(t, "the apply")
	})

	t.Run("sec/1014 a manifest does not withdraw a veto", func(t *testing.T) {
		for _, line := range []string{
			"kubectl get release shop -o json | grep -v '\"resourceVersion\"' | kubectl apply -f -",
			"kubectl apply -f " + saved, // it lacks what the last manifest had
			"grep -v '\"uid\"' " + saved + " | kubectl replace -f -",
			`kubectl patch release shop --type=merge -p '{"metadata":{"annotations":{"` + key + `":null}}}'`,
		} {
			s.Says(t, "alice", line, true)
			wantsVeto(t, line)
		}
	})

	s.Says(t, "alice", "kubectl annotate release shop "+key+"-", true)
	if vote := s.Release(t).Annotations[key]; vote != "" {
		t.Errorf("after her withdrawal, alice has the vote %s", vote)
	}
	framework.Must(t, s.TryApprove(t, "alice", digest))
}

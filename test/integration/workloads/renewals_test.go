// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package workloads

import (
	"slices"
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

var approvesEachValue = harness.Set("spec.config.approveEachValue", []any{"password"})

// awaitUndecidedRenewal returns the advice for a blocked candidate.
func awaitUndecidedRenewal(t *testing.T, s *harness.Shop) string {
	t.Helper()
	blocker := s.AwaitCondition(t, v1alpha2.ConditionStalled, v1alpha2.ReasonRenewalUndecided).Status.Blockers[0]
	if !strings.Contains(blocker.WaitingFor, "Secret password") || !strings.Contains(blocker.Advice, s.People["bot"].Name) {
		t.Errorf("the blocker is %+v", blocker)
	}
	return blocker.Advice
}

func patchPolicySpec(t *testing.T, s *harness.Shop, spec string) {
	t.Helper()
	_, err := s.TryKubectl(t, framework.Admin, "patch", "approvalpolicy", s.Namespace, "--type=merge", "-p", `{"spec":`+spec+`}`)
	framework.Must(t, err)
}

func TestARenewedSecretNeedsADecision(t *testing.T) {
	t.Parallel()
	rotates := func(c v1alpha2.ConfigSnapshot) bool { return c.Rotates }

	t.Run("each new value gets an approval, even from a trusted controller", func(t *testing.T) {
		harness.SharedPool.Join(t)
		s := harness.OpenRotatingShop(t)
		s.AddThirdApprover(t)
		s.Apply(t, "dev", s.ConfiguredManifest(t, "v1"))
		advice := awaitUndecidedRenewal(t, s)
		for _, line := range []string{"may: [RotateSecrets]", "approveEachValue: [password]", "live: [{kind: Secret, name: password}]"} {
			if !strings.Contains(advice, line) {
				t.Errorf("the advice lacks %q: %s", line, advice)
			}
		}
		wantsNeverScaled(t, s, "blue")

		s.Apply(t, "dev", s.ManifestInGit(t, "v1", harness.Configured, approvesEachValue))
		first := s.AwaitTested(t)
		s.VoteConfigured(t, first)
		s.AwaitActive(t, first)
		s.AwaitStable(t)
		s.Trust(t, v1alpha2.RotateSecrets)
		s.WriteKey(t, "bot", "token", "2")
		s.AwaitNewDigest(t, first)
		if config := s.Release(t).Status.Candidate.Config; slices.ContainsFunc(config, rotates) {
			t.Errorf("the candidate has the snapshots %+v", config)
		}
	})

	t.Run("it is live", func(t *testing.T) {
		harness.SharedPool.Join(t)
		s := harness.OpenRotatingShop(t)
		s.Apply(t, "dev", s.ManifestInGit(t, "v1", harness.Configured, harness.Set("spec.config.live", []any{harness.FieldsOf{"kind": "Secret", "name": "password"}})))
		s.AwaitTested(t)
	})

	for trusted, automation := range map[string]string{
		"nobody":             "null",
		"another controller": `[{"user":"system:serviceaccount:a:b","may":["RotateSecrets"]}]`,
	} {
		t.Run("a policy without unknown authors that trusts "+trusted+" accepts only rotation", func(t *testing.T) {
			harness.SharedPool.Join(t)
			s := harness.OpenRotatingShop(t)
			patchPolicySpec(t, s, `{"unknownAuthorPolicy":"Deny","trustedAutomation":`+automation+`}`)
			s.Apply(t, "dev", s.ConfiguredManifest(t, "v1"))
			if advice := awaitUndecidedRenewal(t, s); strings.Contains(advice, "approveEachValue") || strings.Contains(advice, "live") {
				t.Errorf("the advice is: %s", advice)
			}
			s.Trust(t, v1alpha2.RotateSecrets)
			s.PromoteCandidate(t, s.AwaitTested(t))
			s.WriteKey(t, "bot", "token", "2")
			s.AwaitSecret(t, "blue", "token=2 url=good")
		})
	}

	t.Run("a renewal alone is not blocked, but the next release is", func(t *testing.T) {
		harness.SharedPool.Join(t)
		s := harness.OpenRotatingShop(t)
		first := s.PromoteBeforeTheMarks(t)
		s.WriteKey(t, "bot", "token", "2")
		second := s.AwaitNewDigest(t, first)
		s.VoteConfigured(t, second)
		s.AwaitActive(t, second)
		s.AwaitStable(t)
		s.Apply(t, "dev", s.ConfiguredManifest(t, "v2"))
		awaitUndecidedRenewal(t, s)
	})
}

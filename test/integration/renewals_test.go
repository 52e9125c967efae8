// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"slices"
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

var approvesEachValue = set("spec.config.approveEachValue", []any{"password"})

// awaitUndecidedRenewal returns the advice for a blocked candidate.
func (s *shop) awaitUndecidedRenewal(t *testing.T) string {
	t.Helper()
	blocker := s.AwaitCondition(t, v1alpha2.ConditionStalled, v1alpha2.ReasonRenewalUndecided).Status.Blockers[0]
	if !strings.Contains(blocker.WaitingFor, "Secret password") || !strings.Contains(blocker.Advice, s.people["bot"].name) {
		t.Errorf("the blocker is %+v", blocker)
	}
	return blocker.Advice
}

func (s *shop) patchPolicySpec(t *testing.T, spec string) {
	t.Helper()
	_, err := s.TryKubectl(t, framework.Admin, "patch", "approvalpolicy", s.Namespace, "--type=merge", "-p", `{"spec":`+spec+`}`)
	framework.Must(t, err)
}

func TestARenewedSecretNeedsADecision(t *testing.T) {
	rotates := func(c v1alpha2.ConfigSnapshot) bool { return c.Rotates }

	t.Run("each new value gets an approval, even from a trusted controller", func(t *testing.T) {
		sharedPool.join(t)
		s := openRotatingShop(t)
		s.addThirdApprover(t)
		s.Apply(t, "dev", s.configuredManifest(t, "v1"))
		advice := s.awaitUndecidedRenewal(t)
		for _, line := range []string{"may: [RotateSecrets]", "approveEachValue: [password]", "live: [{kind: Secret, name: password}]"} {
			if !strings.Contains(advice, line) {
				t.Errorf("the advice lacks %q: %s", line, advice)
			}
		}
		s.wantsNeverScaled(t, "blue")

		s.Apply(t, "dev", s.manifest(t, "v1", configured, approvesEachValue))
		first := s.AwaitTested(t)
		s.voteConfigured(t, first)
		s.AwaitActive(t, first)
		s.AwaitStable(t)
		s.trust(t, v1alpha2.RotateSecrets)
		s.writeKey(t, "bot", "token", "2")
		s.awaitNewDigest(t, first)
		if config := s.Release(t).Status.Candidate.Config; slices.ContainsFunc(config, rotates) {
			t.Errorf("the candidate has the snapshots %+v", config)
		}
	})

	t.Run("it is live", func(t *testing.T) {
		sharedPool.join(t)
		s := openRotatingShop(t)
		s.Apply(t, "dev", s.manifest(t, "v1", configured, set("spec.config.live", []any{fieldsOf{"kind": "Secret", "name": "password"}})))
		s.AwaitTested(t)
	})

	for trusted, automation := range map[string]string{
		"nobody":             "null",
		"another controller": `[{"user":"system:serviceaccount:a:b","may":["RotateSecrets"]}]`,
	} {
		t.Run("a policy without unknown authors that trusts "+trusted+" accepts only rotation", func(t *testing.T) {
			sharedPool.join(t)
			s := openRotatingShop(t)
			s.patchPolicySpec(t, `{"unknownAuthorPolicy":"Deny","trustedAutomation":`+automation+`}`)
			s.Apply(t, "dev", s.configuredManifest(t, "v1"))
			if advice := s.awaitUndecidedRenewal(t); strings.Contains(advice, "approveEachValue") || strings.Contains(advice, "live") {
				t.Errorf("the advice is: %s", advice)
			}
			s.trust(t, v1alpha2.RotateSecrets)
			s.PromoteCandidate(t, s.AwaitTested(t))
			s.writeKey(t, "bot", "token", "2")
			s.awaitSecret(t, "blue", "token=2 url=good")
		})
	}

	t.Run("a renewal alone is not blocked, but the next release is", func(t *testing.T) {
		sharedPool.join(t)
		s := openRotatingShop(t)
		first := s.promoteBeforeTheMarks(t)
		s.writeKey(t, "bot", "token", "2")
		second := s.awaitNewDigest(t, first)
		s.voteConfigured(t, second)
		s.AwaitActive(t, second)
		s.AwaitStable(t)
		s.Apply(t, "dev", s.configuredManifest(t, "v2"))
		s.awaitUndecidedRenewal(t)
	})
}

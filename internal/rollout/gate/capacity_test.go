// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"testing"

	. "github.com/countersign/countersign/internal/rollout/stagetest"
)

func TestNewValuesOfSecretsNeedNoAuditCapacity(t *testing.T) {
	step := func(_ *Case, s *Gate) { *s = PromoteIfOpen(*s, s.candidate) }
	onlySecrets := func(p *Case) { p.Status.Candidate.ChangesOnlySecrets = true }
	tables.Step(t, All(WithCandidate, Approved, noCapacity), step, []Row{
		{"another change", AsIs, NoEffect},
		{"only Secrets", onlySecrets, "switch Promote green, reread green, event ReleaseApproved"},
	})
}

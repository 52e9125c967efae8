// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package colors_test

import (
	"testing"

	"github.com/countersign/countersign/internal/rollout/colors"
	. "github.com/countersign/countersign/internal/rollout/stagetest"
	"github.com/countersign/countersign/internal/rollout/stagetest/promotedtest"
	"github.com/countersign/countersign/internal/rollout/world"
)

func TestTheFirstRoleGetsAColor(t *testing.T) {
	for role := colors.RollbackTarget; role < colors.Idle; role++ {
		claims := []colors.Claim{{Role: colors.Active, Color: Blue}, {Role: role + 1, Color: Green}, {Role: role, Color: Green}}
		if got := colors.Assign(claims); len(got) != 2 || got[0].Role != role || got[1].Role != colors.Active {
			t.Errorf("role %d competes with the next one, and the winners are %+v", role, got)
		}
	}
}

func TestSyncWritesEachDeploymentOnce(t *testing.T) {
	claims := func(role colors.Role, needsDeployment bool, replicas ...int32) func(*Case, *promotedtest.Stages) {
		return func(p *Case, s *promotedtest.Stages) {
			claim := colors.Claim{Role: role, Color: Green}
			if needsDeployment {
				claim.Deployments = p.InColors(Green)
			}
			for _, size := range replicas {
				claim.Replicas = colors.Sizes(p.InColors(Green), world.Uniform(size))
			}
			s.Write(claim)
		}
	}
	paused := func(p *Case) { p.Green.Paused = true }
	promotedtest.Tables.Step(t, WithPrevious, claims(colors.Standby, true, 3), []Row{
		{"it has its size", AsIs, NoEffect},
		{"a standby resumes", paused, "Scale(green 3 Resume)"},
		{"a standby grows while it has traffic", All(GreenInUse, func(p *Case) { p.Green.Replicas = 2 }), "Scale(green 3)"},
	})
	promotedtest.Tables.Step(t, WithPrevious, claims(colors.Draining, false, 0), []Row{
		{"the Pods end before their Deployment", AsIs, "Scale(green 0)"},
		{"it has traffic", GreenInUse, NoEffect},
		{"it is foreign", GreenForeign, NoEffect},
	})
	promotedtest.Tables.Step(t, WithPrevious, claims(colors.Idle, false), []Row{
		{"no revision needs it", AsIs, "DeleteDeployment(green)"},
		{"a canceled switch can still reach it", Canceled, NoEffect},
		{"a switch begins", SwitchRequested, NoEffect},
	})
}

func TestPreparingTheSnapshots(t *testing.T) {
	names := map[colors.Obstacle]string{colors.None: "none", colors.NewSnapshots: "new", colors.Busy: "busy", colors.LostSnapshot: "lost"}
	ask := func(_ *Case, s *promotedtest.Stages) any {
		return names[colors.Prepare(s.In, &s.Out, nil, SettingsOnly, nil)]
	}
	promotedtest.Tables.Answer(t, WithCopy, ask, []Row{
		{"usable", AsIs, "none"},
		{"missing", All(SettingsWanted, func(p *Case) { p.Copies = nil }), "new, CopyConfig"},
		{"not readable", func(p *Case) { p.Copies[0].Unread, p.Copies[0].Hash = true, "" }, "busy"},
		{"marked as unused", func(p *Case) { p.Copies[0].Unused = true }, "new, MarkConfig"},
		{"marked as unused and changed", func(p *Case) { p.Copies[0].Unused, p.Copies[0].Hash = true, "changed" }, "lost"},
		{"changed while the original is unchanged", All(SettingsWanted, func(p *Case) { p.Copies[0].Hash = "changed" }), "busy, DeleteConfigMap"},
		{"foreign", All(SettingsWanted, ForeignCopy), "lost"},
	})
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package checklist_test

import (
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/checklist"
	"github.com/countersign/countersign/internal/rollout/effect"
	. "github.com/countersign/countersign/internal/rollout/stagetest"
)

func TestTargetsOfACheck(t *testing.T) {
	ask := func(p *Case, _ *none) any { return len(checklist.Targets(v1alpha2.Check{}, &p.Blue, 2)) }
	tables.Answer(t, AsIs, ask, []Row{
		{"all Pods", AsIs, "3"},
		{"a Pod is not ready", func(p *Case) { p.Blue.Pods[0].Ready = false }, "2"},
		{"a Pod has no address", func(p *Case) { p.Blue.Pods[0].IP = "" }, "2"},
		{"a Pod has another revision", func(p *Case) { p.Blue.Pods[0].RevisionHash = "r0" }, "2"},
		{"too few Pods", func(p *Case) { p.Blue.Pods = p.Blue.Pods[:1] }, "0"},
	})
}

// none stands for the stage. These tables only ask questions.
type none struct{}

func (*none) Output() effect.Output { return effect.Output{} }

var tables = Tables[*none](func(*Case) *none { return &none{} })

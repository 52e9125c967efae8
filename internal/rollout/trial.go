// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/checklist"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

// PlanTrial returns the run with which the owner of a CheckTemplate tries it. The run queries the candidate, or else the
// active revision. problem says why there is no run.
func PlanTrial(in *world.World, template *v1alpha2.CheckTemplate) (run effect.CheckRun, problem string) {
	run.Check = template.AsPrecondition()
	cand := in.Release.Status.Candidate
	active := in.Release.Status.Active
	var instances []*world.Instance
	switch {
	case run.Check.API == nil:
		return run, "only a CheckTemplate of the kind api can be tried"
	case cand != nil && cand.Digest != "":
		run.Subject = in.SubjectOfPrecondition(cand, active)
		instances = in.NewestEnvironment(cand.Color)
	case active != nil:
		run.Subject = in.SubjectOfCheck(active.Digest, active.Color, active.StartTime.Time)
		instances = in.InstancesOf(&active.RevisionStatus)
	default:
		return run, "the Release has neither an active revision nor a candidate with a digest yet"
	}
	run.Digest = run.Subject.Digest
	run.Targets = checklist.Targets(run.Check, world.TestedBy(run.Check, instances), 1)
	return run, ""
}

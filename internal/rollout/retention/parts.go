// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

// addOutputOfParts adds what package parts has decided for the workers and CronJobs. Their writes wait until a switch has
// patched its Services, so that no switch waits for them.
//
//guard:i19
func (u *State) addOutputOfParts() {
	parts := u.serving.Parts.Output()
	if u.traffic.PatchingSwitch() == nil {
		u.out.Actions = append(u.out.Actions, parts.Actions...)
	}
	u.out.Events = append(u.out.Events, parts.Events...)
	u.out.Waits = append(u.out.Waits, parts.Waits...)
	u.out.WakeBy(parts.WakeAt)
}

// leaveParts keeps the workers and CronJobs of a deleted Release running for as long as the application exists. That is
// while a Service selects its color or, without colors, while the part has its source.
// It returns the parts that stay.
//
//guard:i17
func (u *State) leaveParts(protected bool) (staying []world.Part) {
	active := u.serving.Active
	color := u.in.RevisionOfDeletedRelease.Color
	if active != nil {
		color = active.Color
	} else if u.in.Restore != nil {
		color = u.in.Restore.Color
	}

	for _, have := range u.in.Parts {
		orphan := effect.Orphan{Ref: refOf(have), Part: true, Protected: protected}
		if color != "" && have.Hash != "" {
			orphan.Owners = u.servicesOf(color)
			if source := u.in.SourceOfPart(have.ID.Name); u.in.HasNoColors() && source.Name != "" {
				orphan.Owners = append(orphan.Owners, effect.Ref{Kind: string(source.Kind()), Name: source.Name, UID: source.UID})
			}
		}
		switch {
		case have.Foreign || !have.Exists:
		case !have.Labeled, active == nil && u.in.HasNoColors():
			staying = append(staying, have) // an earlier Release has left it
		case len(orphan.Owners) > 0 && !u.isUnpromoted(have):
			staying = append(staying, have)
			u.out.Do(orphan)
		default:
			u.out.Do(effect.DeletePart(have))
		}
	}
	return staying
}

// isUnpromoted reports whether a worker has started for the candidate, and no Service has switched to it.
//
//guard:i19
func (u *State) isUnpromoted(worker world.Part) bool {
	isSelected := slices.ContainsFunc(u.in.Services, func(svc world.Service) bool { return svc.Worker == worker.ID.Name })
	return u.candidate.Status != nil && u.in.IsOfCandidate(worker.ID) && !isSelected
}

// partsUsing returns the parts that become the owners of a copy. If only older Pods or Jobs use the copy, all staying parts own it.
func (u *State) partsUsing(ref v1alpha1.ConfigRef, staying []world.Part) []effect.Ref {
	var users, all []effect.Ref
	isThisCopy := func(source configcopy.Source) bool { return source.ConfigRef == ref }
	for _, part := range staying {
		all = append(all, refOf(part))
		if slices.ContainsFunc(configcopy.Sources(part.Template), isThisCopy) {
			users = append(users, refOf(part))
		}
	}
	if len(users) == 0 && slices.Contains(u.in.PartCopies, ref) {
		return all
	}
	return users
}

func refOf(part world.Part) effect.Ref {
	return effect.Ref{Kind: part.ID.ObjectKind(), Name: part.Name, UID: part.UID}
}

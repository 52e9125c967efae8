// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package upkeep

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/configcopy"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// keepParts adds the writes of the workers and CronJobs. They wait for the end of a switch, so that no switch waits for them.
//
//guard:i19
func (u *State) keepParts() {
	parts := u.serving.Parts
	if u.traffic.PatchingSwitch() == nil {
		u.out.Actions = append(u.out.Actions, parts.Output().Actions...)
	}
	u.out.Events, u.out.Waits = append(u.out.Events, parts.Output().Events...), append(u.out.Waits, parts.Output().Waits...)
	u.out.WakeBy(parts.Output().WakeAt)
}

// leaveParts keeps the workers and CronJobs of a deleted Release running for as long as the application exists. That is
// while it has a Service or, if it never had one, while the part has its source. It returns the parts that stay.
//
//guard:i17
func (u *State) leaveParts(guarded bool) (staying []world.Part) {
	a, color := u.serving.Active, u.in.RevisionOfDeletedRelease.Color
	if a != nil {
		color = a.Color
	} else if u.in.Restore != nil {
		color = u.in.Restore.Color
	}
	for _, have := range u.in.Parts {
		orphan := effect.Orphan{Ref: refOf(have), Part: true, Guarded: guarded}
		if color != "" && have.Hash != "" {
			orphan.Owners = u.servicesOf(color)
			if source := u.in.SourceOfPart(have.ID.Name); u.in.HasNoServices() && source.Name != "" {
				orphan.Owners = append(orphan.Owners, effect.Ref{Kind: string(source.Kind()), Name: source.Name, UID: source.UID})
			}
		}
		switch {
		case have.Foreign || !have.Exists:
		case !have.Labeled, a == nil && u.in.HasNoServices():
			staying = append(staying, have) // an earlier Release has left it
		case len(orphan.Owners) > 0:
			staying = append(staying, have)
			u.out.Do(orphan)
		default:
			u.out.Do(effect.DeletePart(have))
		}
	}
	return staying
}

// partsUsing returns the parts that become the owners of a copy. If only older Pods or Jobs use it, it stays with all of them.
func (u *State) partsUsing(ref v1alpha1.ConfigRef, staying []world.Part) []effect.Ref {
	var users, all []effect.Ref
	for _, have := range staying {
		if all = append(all, refOf(have)); slices.ContainsFunc(configcopy.Sources(have.Template), func(s configcopy.Source) bool { return s.ConfigRef == ref }) {
			users = append(users, refOf(have))
		}
	}
	if len(users) == 0 && slices.Contains(u.in.PartCopies, ref) {
		return all
	}
	return users
}

func refOf(p world.Part) effect.Ref {
	return effect.Ref{Kind: p.ID.ObjectKind(), Name: p.Name, UID: p.UID}
}

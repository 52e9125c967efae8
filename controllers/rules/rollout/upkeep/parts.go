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
func (u *Result) keepParts() {
	parts := u.serving.Parts
	if u.traffic.Moving() == nil {
		u.Actions = append(u.Actions, parts.Actions...)
	}
	u.Notices, u.Reported = append(u.Notices, parts.Notices...), append(u.Reported, parts.Reported...)
	u.WakeBy(parts.WakeAt)
}

// leaveParts keeps the workers and CronJobs of a deleted Release running for as long as the application exists. That is
// while it has a Service or, if it never had one, while the part has its source. It returns the parts that stay.
//
//guard:i17
func (u *Result) leaveParts() (staying []world.Part) {
	for _, have := range u.Parts {
		orphan := effect.Orphan{Ref: refOf(have), Part: true}
		if a := u.serving.Active; a != nil && have.Hash != "" {
			orphan.Owners = u.servicesOf(a.Color)
			if source := u.SourceOfPart(have.ID.Name); u.Colorless() && source.Name != "" {
				orphan.Owners = append(orphan.Owners, effect.Ref{Kind: string(source.Kind()), Name: source.Name, UID: source.UID})
			}
		}
		switch {
		case have.Foreign || !have.Exists:
		case !have.Labeled:
			staying = append(staying, have) // orphaned before
		case len(orphan.Owners) > 0:
			staying = append(staying, have)
			u.Do(orphan)
		default:
			u.Do(effect.DeletePart(have))
		}
	}
	return staying
}

// partsUsing returns the parts that become the owners of a copy. If only older Pods or Jobs use it, it stays with all of them.
func (u *Result) partsUsing(ref v1alpha1.ConfigRef, staying []world.Part) []effect.Ref {
	var users, all []effect.Ref
	for _, have := range staying {
		if all = append(all, refOf(have)); slices.ContainsFunc(configcopy.Sources(have.Template), func(s configcopy.Source) bool { return s.ConfigRef == ref }) {
			users = append(users, refOf(have))
		}
	}
	if len(users) == 0 && slices.Contains(u.PartCopies, ref) {
		return all
	}
	return users
}

func refOf(p world.Part) effect.Ref {
	return effect.Ref{Kind: p.ID.ObjectKind(), Name: p.Name, UID: p.UID}
}

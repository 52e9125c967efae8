// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package upkeep

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/candidate"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
)

// rotate passes rotations to the copies of all revisions, so that no rollback restores an expired value.
//
//guard:i1
func (u *State) rotate() {
	secrets := u.in.Config.Secrets
	for _, c := range u.in.RotatingCopies() {
		d, _ := secrets.Difference(c)
		if len(d.Rotated) == 0 || !u.in.CopyIsUsable(c) {
			continue
		}
		original := secrets.Originals[c.Name]
		u.out.Do(effect.RotateSecret{ConfigCopy: c, From: original.Hash, Keys: d.Rotated})
		if a := u.serving.Active; a != nil && slices.Contains(a.Config, c) {
			u.out.RecordEvent(effect.EventSecretRotated, fmt.Sprintf("%s rotated Secret %s. The operator passes the new values to the active Pods: %s",
				original.Values[d.Rotated[0]].Writer, c.Name, text.Clip(strings.Join(d.Rotated, ", "), 256)))
		}
	}
}

// restartIdle restarts the Pods of the rollback target or the candidate on request. Otherwise, the next switch
// would send traffic to Pods that have read an expired value. It comes after rotate, so the new Pods get the new values.
//
//guard:i2
func (u *State) restartIdle() {
	color := u.candidate.IdleColor()
	w, previous, c := u.in.Deployment(color), u.serving.Previous, u.candidate.Status
	if w.RestartRequest.User == "" || w.Replicas == 0 || u.traffic.IsSwitching() || u.traffic.CanReach(color) || u.serving.RedeployingPrevious {
		return
	}
	if previous != nil && previous.Color == color && u.in.DeploymentIsUnchanged(previous.RevisionStatus) || u.candidate.MayContinue() && c.Color == color && candidate.IsDeployed(c, w) {
		u.out.Do(effect.Restart{Color: color, Generation: w.Generation, Requested: w.RestartRequest.Time})
	}
}

// reportSecrets warns of Secrets that are outdated in the active revision, or will be after their next rotation.
func (u *State) reportSecrets() {
	secrets := u.in.Config.Secrets
	u.outdated = nil
	if a := u.serving.Active; a != nil {
		for _, c := range a.Config {
			if secrets.Outdated(c) {
				d, _ := secrets.Difference(c)
				u.outdated = append(u.outdated, c.Name)
				u.out.Warn("The active Pods use outdated values of Secret %s (%s), because the new ones need an approval", c.Name, cmp.Or(text.Clip(text.List(d.Changed), 128), "unknown keys")).
					Advise("Approve the candidate before the old values expire, or restore them")
			}
		}
	}
	trusted := len(secrets.Rotators) > 0
	for _, c := range u.in.Config.Wanted {
		switch {
		case c.Kind != v1alpha1.Secret || !c.Rotates && !secrets.Originals[c.Name].Managed:
		case !trusted:
			u.out.Warn("A program rotates Secret %s, and each rotation needs an approval before the Pods get it", c.Name).
				Advise("Ask the platform team to add the program to spec.trustedPrograms of each ApprovalPolicy with rules")
		case !c.Rotates:
			u.out.Warn("A program rotates Secret %s, but this revision has fixed values, so a rotation needs an approval", c.Name).
				Advise("Promote the next revision before the values expire. To get one now, add an annotation to the Pod template")
		}
	}
}

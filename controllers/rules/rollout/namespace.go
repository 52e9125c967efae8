// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/configcopy"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// labelTime is how long a new Release waits for the label of its namespace before it reports a fault.
const labelTime = 10 * time.Second

// awaitLabel reports whether a new Release only waits until the admission policies protect its namespace.
//
//guard:i1
func awaitLabel(w *world.World) (d effect.Decision, waits bool) {
	d = effect.Decision{Status: w.Release.Status, WakeAt: w.Release.CreationTimestamp.Add(labelTime)}
	return d, w.Ungoverned && w.Planted == "" && w.Release.Status.Active == nil && w.Now.Before(d.WakeAt)
}

// onlyGuardedPods starts no Pods before the admission policies protect them. That includes the copy of
// an adopted Deployment, which no fault stops.
//
//guard:i1
func onlyGuardedPods(w *world.World, d effect.Decision) effect.Decision {
	if w.Ungoverned && w.Release.Status.Active == nil {
		d.Actions = slices.DeleteFunc(d.Actions, func(a effect.Action) bool { _, starts := a.(effect.ApplyDeployment); return starts })
	}
	return d
}

// findNamespaceFaults keeps a candidate from using objects that nobody guarded. The revision hash and the names of
// copies follow from the Release, so people can compute them before the namespace has its label.
//
//guard:i1
func (i *inspection) findNamespaceFaults() {
	owner := configcopy.Owner{Namespace: i.Release.Namespace, Name: i.Release.Name, UID: string(i.Release.UID)}
	spent := func(c v1alpha1.ConfigCopy) bool { // a copy from a backup has the name that another Release gave it
		return slices.Contains(i.Spent, c.Copy) && c.Copy == configcopy.CopyName(owner, v1alpha1.ConfigRef{Kind: c.Kind, Name: c.Name}, c.Hash)
	}
	switch {
	case i.Ungoverned:
		i.BlockUngoverned()
	case i.active != nil && i.active.RevisionHash == i.RevisionHash:
	case slices.Contains(i.Spent, i.RevisionHash) || slices.ContainsFunc(i.Config.Wanted, spent):
		i.Block(v1alpha1.ReasonNamespaceNotGoverned, "Before Countersign protected namespace %s, somebody created objects with the labels or names of this revision", i.Release.Namespace).
			Advise("Delete the Release and create it again")
	}
}

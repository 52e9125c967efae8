// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

// labelTime is how long a new Release waits for the label of its namespace before it reports a fault. Deployment tools then give up,
// so it leaves time for a dozen slow lists.
const labelTime = time.Minute

func labelDeadline(in *world.World) time.Time { return in.Release.CreationTimestamp.Add(labelTime) }

// awaitsNamespaceLabel reports whether a new Release only waits until the admission policies protect its namespace.
func awaitsNamespaceLabel(in *world.World) bool {
	isNew := in.Release.Status.Active == nil && in.Now.Before(labelDeadline(in))
	return isNew && !in.Namespace.Passed && in.Namespace.BlockingObject == ""
}

// withoutUnprotectedPods removes the writes that would start Pods before the admission policies protect them. That includes
// the copy of an adopted Deployment, which no fault stops.
func withoutUnprotectedPods(in *world.World, d effect.Decision) effect.Decision {
	if !in.Namespace.Passed && in.Release.Status.Active == nil {
		d.Actions = slices.DeleteFunc(d.Actions, func(a effect.Action) bool {
			_, startsPods := a.(effect.ApplyDeployment)
			return startsPods
		})
	}
	return d
}

// findNamespaceFaults keeps a candidate from using objects that no admission policy protected. The revision hash and
// the names of copies follow from the Release, so people can compute them before the namespace has its label.
func (i *inspection) findNamespaceFaults() {
	owner := configcopy.Owner{Namespace: i.in.Release.Namespace, Name: i.in.Release.Name, UID: string(i.in.Release.UID)}
	untrusted := i.in.Namespace.UntrustedNames
	hasUntrustedName := func(c v1alpha2.ConfigSnapshot) bool {
		if !slices.Contains(untrusted, c.Copy) {
			return false
		}
		// A copy from a backup has the name that another Release gave it, and an administrator has confirmed its data.
		return c.Copy == configcopy.CopyName(owner, c.Original(), c.Hash)
	}
	switch {
	case !i.in.Namespace.Passed:
		i.out.BlockUngoverned()
	case i.specIsActive():
	case slices.Contains(untrusted, i.in.RevisionHash) || slices.ContainsFunc(i.in.Config.Wanted, hasUntrustedName):
		i.out.Block(v1alpha2.ReasonNamespaceNotGoverned,
			"Objects with the labels or names of this revision were created before Countersign protected namespace %s",
			owner.Namespace).
			Advise("Delete the Release and create it again")
	}
}

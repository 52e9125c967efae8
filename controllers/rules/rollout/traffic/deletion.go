// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package traffic

import (
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
)

// DrainedTime is until when a deletion waits, because nodes may still send traffic to the other color.
//
//guard:i4
func (t *Flow) DrainedTime() time.Time {
	until := t.forwardsUntil()
	if sw := t.Switch; sw != nil && sw.Reason == v1alpha1.SwitchEndOverlap && until.IsZero() {
		return sw.StartTime.Add(forwarding)
	}
	return until
}

// DeletesWorkload reports whether the active Deployment is deleted with the Release. Both the spec and
// every approved revision with traffic have to say so.
//
//guard:i17
func (t *Flow) DeletesWorkload() bool {
	if t.Spec().DeletionPolicy != v1alpha1.DeleteOnDeletion {
		return false
	}
	if sw := t.Moving(); sw != nil && sw.To.DeletionPolicy != v1alpha1.DeleteOnDeletion {
		return false
	}
	return t.active == nil || t.active.DeletionPolicy == v1alpha1.DeleteOnDeletion
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/configcopy"
)

// These limits keep the names of keys from filling the status.
const keysOfList, keysOfStatus = 16, 64

// nameKeys records in which keys the Secrets of the candidate differ from the active revision.
func (c *State) nameKeys() {
	st := c.Status
	if st == nil || st.RevisionHash != c.RevisionHash {
		return
	}
	st.SecretChanges = nil
	room := keysOfStatus
	for _, now := range st.Config {
		d := c.differenceFromActive(now)
		if !d.NeedsApproval() {
			continue
		}
		change := v1alpha1.SecretChange{Name: now.Name}
		some := func(keys []string) []string {
			n := min(len(keys), keysOfList, room)
			room, change.More = room-n, change.More+int32(len(keys)-n)
			return append([]string(nil), keys[:n]...)
		}
		change.Added, change.Changed, change.Removed = some(d.Added), some(d.Changed), some(d.Removed)
		st.SecretChanges = append(st.SecretChanges, change)
	}
}

// differenceFromActive compares a Secret of the candidate with the copy that the active revision has of it.
func (c *State) differenceFromActive(now v1alpha1.ConfigCopy) (d configcopy.Difference) {
	var active []v1alpha1.ConfigCopy
	if a := c.serving.Active; a != nil {
		active = a.Config
	}
	if now.Kind != v1alpha1.Secret || slices.Contains(active, now) {
		return d
	}
	i := slices.IndexFunc(active, func(was v1alpha1.ConfigCopy) bool { return was.Kind == now.Kind && was.Name == now.Name })
	if i < 0 {
		return configcopy.Compare(nil, c.Config.Secrets.Originals[now.Name].Values, nil)
	}
	d, _ = c.Config.Secrets.Difference(active[i])
	return d
}

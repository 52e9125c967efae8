// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package ledger

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/record"
	"github.com/countersign/countersign/internal/workload/fingerprint"
)

// maxPending limits the changes that wait for their records. Summarized authors can use only half of it.
const maxPending = 2000

// author is who made a change. The zero value is an unknown author.
type author struct {
	// users has several names if several people have tried to delete an object. An empty name is an unknown one.
	users []string
	// budget is empty for BudgetOfTools, which also has the unknown authors.
	budget record.Budget
}

func (l *Ledger) authorOf(user string, isTool bool) author {
	switch {
	case l.trust.People.IsPerson(user):
		return author{users: []string{user}, budget: record.BudgetOfPeople}
	case isTool:
		return author{users: []string{user}}
	}
	return author{users: []string{user}, budget: record.BudgetOfPrograms}
}

func (a author) name() string { return strings.Join(a.users, " ") }

// pendingChange is a change that waits for the rest of its apply.
type pendingChange struct {
	record.ObjectChange
	author author
	// object is the real name, from which the record hides a hash.
	object string
	// wasUsed is true for a ConfigMap or Secret that a Pod has used directly while the change was pending.
	wasUsed bool
	// hasDependents is true once Kubernetes has made a ReplicaSet, Job or Pod for a new workload.
	hasDependents bool
	// keepers is entry.Keepers.
	keepers []string
}

func (p pendingChange) isDeletion() bool {
	return p.Action == record.Deleted || p.Action == record.Terminating
}

func (l *Ledger) addPending(e *entry, change record.ObjectChange, by author, now time.Time) {
	change.Kind = e.Kind
	change.Name = fingerprint.KindNamed(e.Kind).PublicName(e.Name)
	change.UID = e.UID
	change.Time = now
	p := pendingChange{ObjectChange: change, author: by, object: e.Name, keepers: e.Keepers}
	p.wasUsed = fingerprint.KindNamed(e.Kind).IsConfig() && l.isUsed(e.Kind, e.Name)
	isCovered := p.wasUsed || !fingerprint.KindNamed(e.Kind).IsConfig()
	if isCovered && change.Action != record.Resumed { // The summary of its removal from the Release has said so.
		l.tellApprovers(e, p)
	}

	limit := maxPending
	if by.budget == record.BudgetOfPrograms || !isCovered {
		limit /= 2
	}
	switch {
	case len(l.pending) < limit:
		l.pending = append(l.pending, p)
		if by.budget != record.BudgetOfPrograms {
			l.lastWrite = now
		}
	case isCovered && by.budget == record.BudgetOfPrograms:
		l.summarize(p)
	case isCovered:
		l.countOverflow(record.Count{By: by.name(), Kind: e.Kind, Changes: 1}, now, now)
	}
}

// isUsed reports whether a Release's Pods or an unmanaged workload use the original of a ConfigMap or Secret.
func (l *Ledger) isUsed(kind, name string) bool {
	ref := v1alpha2.ConfigRef{Kind: v1alpha2.ConfigKind(kind), Name: name}
	if l.used == nil {
		l.used = &usedConfig{refs: map[v1alpha2.ConfigRef]bool{}}
		for _, e := range l.Entries {
			l.used.add(e.Uses)
			l.used.hasAll = l.used.hasAll || e.UsesAll
		}
		for _, live := range l.Live {
			l.used.add(live)
		}
	}
	return l.used.hasAll || l.used.refs[ref]
}

// confirmUse takes a new Pod. It can be gone again before the changes of its settings get their records.
func (l *Ledger) confirmUse(w fingerprint.Workload) {
	for i := range l.pending {
		p := &l.pending[i]
		isNamed := slices.Contains(w.Uses, v1alpha2.ConfigRef{Kind: v1alpha2.ConfigKind(p.Kind), Name: p.object})
		if !p.wasUsed && (isNamed || (w.UsesAll && fingerprint.KindNamed(p.Kind).IsConfig())) {
			l.markUsed(p)
		}
	}
}

// markUsed is for a ConfigMap or Secret that a workload has begun to use after its change.
func (l *Ledger) markUsed(p *pendingChange) {
	p.wasUsed = true
	if e := l.Entries[keyOf(p.Kind, p.object)]; e != nil && e.UID == p.UID {
		l.tellApprovers(e, *p)
	}
}

type usedConfig struct {
	refs   map[v1alpha2.ConfigRef]bool
	hasAll bool
}

func (u *usedConfig) add(refs []v1alpha2.ConfigRef) {
	for _, ref := range refs {
		u.refs[ref] = true
	}
}

// SetLive takes the ConfigMaps and Secrets that the Pods of a Release use directly. They stay after its deletion, as its Pods do.
func (l *Ledger) SetLive(release string, refs []v1alpha2.ConfigRef, now time.Time) {
	if slices.Equal(l.Live[release], refs) {
		return
	}
	if l.Live == nil {
		l.Live = map[string][]v1alpha2.ConfigRef{}
	}
	l.Live[release] = refs
	if len(refs) == 0 {
		delete(l.Live, release)
	}
	l.used = nil
	l.markUnsaved(now)
}

// Helm creates a workload before the Release that names it, and the webhook delays its first Pods meanwhile. If that Release arrives
// before any Pod, nothing has taken effect without an approval.

func (l *Ledger) confirmCreation(ownerUID string) {
	for i := range l.pending {
		if l.pending[i].UID == ownerUID {
			l.pending[i].hasDependents = true
		}
	}
}

func (l *Ledger) withdrawCreation(uid string) {
	neverRan := func(p pendingChange) bool { return p.UID == uid && p.Action == record.Created && !p.hasDependents }
	if slices.ContainsFunc(l.pending, neverRan) {
		l.pending = slices.DeleteFunc(l.pending, func(p pendingChange) bool { return p.UID == uid })
	}
}

// HasPendingDeletions reports whether AttributeDeletions has anything to do.
func (l *Ledger) HasPendingDeletions() bool {
	return slices.ContainsFunc(l.pending, pendingChange.isDeletion)
}

// AttributeDeletions names the authors of the pending deletions. deleters returns who has asked to delete an object, or nil.
// It drops those that follow from the end of an application, whose Services have their own records.
func (l *Ledger) AttributeDeletions(deleters func(uid string) []string) {
	l.pending = slices.DeleteFunc(l.pending, func(p pendingChange) bool {
		return p.isDeletion() && len(p.keepers) > 0 && len(deleters(p.UID)) == 0 && !l.hasAny(p.keepers)
	})
	for i := range l.pending {
		p := &l.pending[i]
		users := deleters(p.UID)
		if !p.isDeletion() || len(users) == 0 {
			continue
		}
		// A request for a deletion has no field manager.
		isTool := p.author.budget != record.BudgetOfPrograms && p.Kind != "Pod"
		p.author = l.authorOf(cmp.Or(users...), isTool)
		p.author.users = users
		l.tellApproversWhoDeleted(*p)
	}
}

func (l *Ledger) hasAny(uids []string) bool {
	for _, e := range l.Entries {
		if slices.Contains(uids, e.UID) {
			return true
		}
	}
	return false
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package ledger

import (
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/internal/approval/identity"
	"github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/internal/approval/record"
	"github.com/countersign/countersign/internal/workload/application"
	"github.com/countersign/countersign/internal/workload/fingerprint"
)

// Source says how the operator has seen a version of an object.
type Source int

const (
	// FromList is a version that can follow several writes.
	FromList Source = iota
	// FromWatch is the version after one write.
	FromWatch
)

// version is a new version of an object, with what is known of its write.
type version struct {
	*fingerprint.Object
	source Source
	now    time.Time
	digest string
	// old is the entry of the version before, or nil.
	old *entry
	// signed is the content of a new and valid receipt, or the zero value.
	signed receipt.Change
}

// Observe takes a stored version of an object.
func (l *Ledger) Observe(o *fingerprint.Object, source Source, now time.Time) {
	v := version{Object: o, source: source, now: now, digest: o.Digest(l.trust.Key), old: l.Entries[keyOf(o.Kind.Name, o.Name)]}
	if v.old != nil && v.old.UID != string(o.UID) {
		l.ObserveDeletion(o.Kind, o.Name, source, now)
		v.old = nil
	}
	if v.old == nil || v.old.Receipt != idOf(o.Annotations[o.Kind.Annotation()]) {
		v.signed = l.verifyReceipt(o)
	}

	next := l.entryOf(v)
	isChange := l.isChange(v, next)
	if v.old == nil && len(l.Entries) >= maxObjects {
		if isChange {
			l.countOverflow(record.Count{By: v.signed.User, Kind: o.Kind.Name, Changes: 1}, now, now)
		}
		return
	}
	if isChange {
		l.addChange(v, next)
	}
	if next.IsGated && v.old != nil && !v.old.IsGated {
		l.withdrawCreation(next.UID)
	}
	if next.Owner != "" && v.old == nil && o.Kind.IsMadeByControllers {
		l.confirmCreation(next.Owner)
	}
	if v.old == nil && o.Kind.Name == "Pod" {
		l.confirmUse(next.Workload)
	}

	// Each Pod terminates for a while, and then disappears without a finalizer.
	wasTerminating := next.IsTerminating
	next.IsTerminating = o.DeletionTimestamp != nil && o.Kind.Name != "Pod"
	if next.IsTerminating && !wasTerminating && v.old != nil {
		l.addDeletion(next, record.Terminating, source, now)
	}
	l.noteEntry(v.old, next, now)
	l.put(next)
}

// verifyReceipt returns the zero value unless the receipt of an object is valid, and is about it.
func (l *Ledger) verifyReceipt(o *fingerprint.Object) receipt.Change {
	signed, err := l.trust.Verifier.Change(o.Annotations[o.Kind.Annotation()])
	isOfName := signed.Name == o.Kind.PublicName(o.Name) || (signed.Name == "" && o.GenerateName != "")
	isOfObject := signed.Cluster == l.Audience && signed.Namespace == l.Namespace && signed.Kind == o.Kind.Name && isOfName
	if err != nil || !isOfObject || signed.IsOutdated(o.Generation) {
		return receipt.Change{}
	}
	return signed
}

func (l *Ledger) entryOf(v version) *entry {
	next := &entry{Kind: v.Kind.Name, Name: v.Name, CreationTime: v.CreationTimestamp.Time, UID: string(v.UID)}
	if v.old != nil {
		*next = *v.old
	} else {
		next.IsDerived = v.Kind.IsMadeByControllers && l.wasMadeByKubernetes(v)
	}
	if v.old == nil && v.signed.User == l.trust.Operator && v.Kind.HasPods() {
		for _, owner := range v.OwnerReferences {
			next.Keepers = append(next.Keepers, string(owner.UID))
		}
	}
	next.Owner = ""
	if owner := metav1.GetControllerOfNoCopy(v); owner != nil {
		next.Owner = string(owner.UID)
	}
	switch {
	case v.Kind.Name == "Service":
		next.IsDerived = v.IsDerivedService()
	case v.old != nil && next.Owner == "": // An orphan is a workload of its own.
		next.IsDerived = false
	}
	next.Receipt = idOf(v.Annotations[v.Kind.Annotation()])
	next.OperatorMark = v.OperatorMark()
	next.IsGated = v.IsGated()
	next.Release = v.Release()
	next.Application = application.Of(v)
	if next.Digest == v.digest && (v.old == nil || (v.old.IsGated == next.IsGated && v.old.IsDerived == next.IsDerived)) {
		return next
	}

	isOfKubernetes := next.IsDerived && v.Kind.IsMadeByControllers
	depth := fingerprint.FullDepth
	switch {
	case next.IsGated || l.size > detailBytes:
		depth = 0
	case isOfKubernetes: // There are many, and people rarely edit one.
		depth = fingerprint.OutlineDepth
	}
	next.Print = v.Print(l.trust.Key, depth)
	next.Backends = v.Backends()
	next.Workload = fingerprint.Workload{}
	switch {
	case next.IsGated:
	case !isOfKubernetes:
		next.Workload = v.Workload()
	case v.Kind.Name == "Pod": // Its template can have changed since, or can wait for the first promotion.
		next.Workload = v.Workload()
		next.Images = nil
	}
	return next
}

// wasMadeByKubernetes goes by the requester, because any user can write an owner reference. It trusts that reference only if the
// webhook could not have signed the object.
func (l *Ledger) wasMadeByKubernetes(v version) bool {
	byKubernetes := identity.IsWorkloadController(v.signed.User) // The Deployment controller also updates its ReplicaSets.
	if byKubernetes || (v.signed.User != "" && v.signed.Before == "") {
		return byKubernetes
	}
	owner := metav1.GetControllerOfNoCopy(v)
	return l.predates(v) && owner != nil && fingerprint.KindNamed(owner.Kind).HasPods()
}

// predates reports whether a list has found an object that is older than the Ledger, or that the Ledger has left out when it was saved.
func (l *Ledger) predates(v version) bool {
	if v.source == FromWatch {
		return false
	}
	created := v.CreationTimestamp.Time
	return !l.Baselines[v.Kind.Name] || created.Before(l.Since) || created.Before(l.SaveTime.Add(-MaxDelay))
}

// isResumed reports whether a workload that a Release has held starts its own Pods again.
func (v version) isResumed() bool {
	return v.old != nil && v.old.IsGated && v.old.Release != "" && !v.IsPaused()
}

// isChange reports whether a version differs from the one before in a way that needs a record.
func (l *Ledger) isChange(v version, next *entry) bool {
	byKubernetes := v.Kind.IsMadeByControllers && identity.IsWorkloadController(v.signed.User)
	switch {
	case next.IsGated || v.Kind.IsClaim():
		return false
	case v.old == nil && l.predates(v): // A receipt shows a write since the policy has covered the namespace.
		return !l.Baselines[v.Kind.Name] && v.signed.User != "" && v.signed.User != l.trust.Operator && !next.IsDerived
	case v.old == nil:
		return !next.IsDerived && v.signed.User != l.trust.Operator
	case v.isResumed(): // No approval covers the template that starts now.
		return true
	case v.old.OperatorMark != next.OperatorMark && (v.source == FromWatch || v.Kind.HasPods()):
		return false
	case v.old.Digest == next.Digest:
		return v.old.IsGated
	}
	return !l.provesAuthor(v) || (!byKubernetes && v.signed.User != l.trust.Operator)
}

// provesAuthor reports whether the user of a new receipt has made the whole difference.
func (l *Ledger) provesAuthor(v version) bool {
	if v.signed.User == "" || v.source == FromWatch {
		return v.signed.User != ""
	}
	before := ""
	if v.old != nil {
		before = v.old.Digest
	}
	return v.signed == v.signed.Between(before, v.digest)
}

// These limit the fields of one change in a record.
const (
	maxNewFields     = 20
	maxChangedFields = 100
)

func (l *Ledger) addChange(v version, next *entry) {
	change := record.ObjectChange{Action: record.Changed, IsNet: v.source == FromList && l.Baselines[v.Kind.Name]}
	limit := maxChangedFields
	switch {
	case v.old != nil && !v.old.IsGated:
		change.Fields = v.ChangedSince(v.old.Print, l.trust.Key)
		if v.Kind.Name == "Service" && (v.old.Release != "" || next.Release != "") {
			count := len(change.Fields)
			change.Fields = slices.DeleteFunc(change.Fields, func(f record.Field) bool { return fingerprint.WaitsForPromotion(f.Path) })
			if count > 0 && len(change.Fields) == 0 { // The operator has taken or returned it during a gap.
				return
			}
		}
	case v.old != nil || v.signed.Before == "" || !l.predates(v):
		change.Action = record.Created
		if v.isResumed() {
			change.Action = record.Resumed
		}
		change.Fields = v.ChangedSince(fingerprint.Print{Depth: max(next.Depth, fingerprint.OutlineDepth)}, l.trust.Key)
		limit = maxNewFields
	}
	change.Fields, change.MoreFields = selectFields(change.Fields, limit)

	var author author
	if l.provesAuthor(v) {
		author = l.authorOf(v.signed.User, v.isResumed() || (v.signed.IsTool && v.Kind.Name != "Pod"))
		change.Receipt = v.Annotations[v.Kind.Annotation()]
	}
	if change.Action == record.Created {
		next.IsOfProgram = author.budget == record.BudgetOfPrograms
	}
	l.addPending(next, change, author, v.now)
}

// selectFields prefers the fields with values, and then the annotations, from which controllers take rules.
func selectFields(fields []record.Field, limit int) (selected []record.Field, more int) {
	rank := func(f record.Field) int {
		switch {
		case f.Value != "":
			return 0
		case strings.HasPrefix(f.Path, "metadata.annotations"):
			return 1
		}
		return 2
	}
	slices.SortStableFunc(fields, func(a, b record.Field) int { return rank(a) - rank(b) })
	selected = slices.Clone(fields[:min(len(fields), limit)])
	return selected, len(fields) - len(selected)
}

// ObserveDeletion takes the removal of an object.
func (l *Ledger) ObserveDeletion(kind fingerprint.Kind, name string, source Source, now time.Time) {
	old := l.Entries[keyOf(kind.Name, name)]
	if old == nil {
		return
	}
	l.addDeletion(old, record.Deleted, source, now)
	l.remove(kind.Name, name)
	l.noteEntry(old, nil, now)
}

func (l *Ledger) addDeletion(e *entry, action record.Action, source Source, now time.Time) {
	// The Pods of a held StatefulSet are its own. So are those of another workload until its first promotion.
	if e.IsDerived || (e.IsGated && e.Kind != "StatefulSet" && !l.hasPods(e.UID)) {
		return
	}
	var unknown author
	if e.IsOfProgram && !e.IsStanding() {
		unknown.budget = record.BudgetOfPrograms
	}
	// Most finalizers end within moments, and one row is enough then.
	l.pending = slices.DeleteFunc(l.pending, func(p pendingChange) bool { return p.UID == e.UID && p.Action == record.Terminating })
	l.addPending(e, record.ObjectChange{Action: action, IsNet: source == FromList}, unknown, now)
}

// hasPods reports whether a Pod belongs to a workload, directly or through a ReplicaSet or a Job.
func (l *Ledger) hasPods(uid string) bool {
	owners := map[string]bool{uid: true}
	for _, e := range l.Entries {
		if e.Owner == uid {
			owners[e.UID] = true
		}
	}
	for _, e := range l.Entries {
		if e.Kind == "Pod" && owners[e.Owner] {
			return true
		}
	}
	return false
}

// EndList takes the names of all objects of a kind, after Observe has taken each of them.
func (l *Ledger) EndList(kind fingerprint.Kind, names map[string]bool, now time.Time) {
	for _, e := range l.sortedEntries() {
		if e.Kind == kind.Name && !names[e.Name] {
			l.ObserveDeletion(kind, e.Name, FromList, now)
		}
	}
	if !l.Baselines[kind.Name] {
		l.Baselines[kind.Name] = true
		l.view = nil
		l.newsDue = now
		l.markUnsaved(now)
	}
}

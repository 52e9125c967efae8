// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package ledger finds the changes of a namespace that take effect without an approval, and turns them into AuditRecords.
//
// The stored object is the truth. The Ledger has a fingerprint.Print of each object, and compares each new version with it:
//
//	what the operator sees                               the author
//	a watch delivers a change and a new receipt          the user in that receipt
//	a watch delivers a change, but no new receipt        unknown, because the webhook has missed it
//	a list finds a change, and the receipt covers it     the user in that receipt
//	a list finds any other change                        unknown, because several writes can have made it
//	the object is deleted                                whom AttributeDeletions names, and otherwise unknown
//
// A watch needs no match of the receipt's digests, because admission lets only its user store a receipt. The API server changes
// some fields after admission, such as a node port, so those digests can differ for an honest write.
//
// Changes wait until their apply is over. Settle then returns their records, and the caller stores the Ledger after those.
package ledger

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/identity"
	"github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/internal/approval/record"
	"github.com/countersign/countersign/internal/workload/fingerprint"
)

// These limit the memory for one namespace. Beyond detailBytes, a Print has no fields. Beyond maxObjects, changes are only counted.
const (
	detailBytes = 1 << 20
	maxObjects  = 5000
)

// Trust is what a Ledger needs to judge a change.
type Trust struct {
	Key      fingerprint.Key
	Verifier *receipt.Verifier
	People   identity.Rule
	// Operator is the operator's username. Its writes carry out what people have approved.
	Operator string
}

// Ledger is the state of one namespace. It is not safe for concurrent use.
type Ledger struct {
	stored
	trust Trust

	// size is about the memory of all entries, in bytes.
	size int
	// pending has the changes that have no record yet, in their order.
	pending []pendingChange
	// lastWrite is the time of the last pending change that can be a part of an apply.
	lastWrite time.Time
	// unsavedSince is zero if the stored Ledger is current.
	unsavedSince time.Time
	// newsDue is when approvers have to see a new View, or zero.
	newsDue time.Time

	// used and view follow from the entries. They are nil when they are outdated.
	used *usedConfig
	view *View
}

// stored is what survives a restart. Later versions read it, so a field never changes its meaning.
type stored struct {
	Namespace string `json:"namespace"`
	// Audience is that of the namespace's receipts.
	Audience string `json:"audience"`
	// Since is when the operator had first read all kinds, or zero.
	Since    time.Time `json:"since,omitzero"`
	SaveTime time.Time `json:"saveTime"`
	// Baselines has the kinds that the operator has listed at least once.
	Baselines map[string]bool `json:"baselines"`
	// Entries are by KIND/NAME.
	Entries map[string]*entry `json:"entries"`
	// Removed has the latest deleted objects, for approvers.
	Removed []Object `json:"removed,omitempty"`
	// Live has the ConfigMaps and Secrets that the Pods of each Release use directly.
	Live map[string][]v1alpha2.ConfigRef `json:"live,omitempty"`

	Summaries []*summary `json:"summaries,omitempty"`
	// Overflow counts the changes that got no record, and OverflowTime is when the last such count got one.
	Overflow     *record.Coverage `json:"overflow,omitempty"`
	OverflowTime time.Time        `json:"overflowTime,omitzero"`
	// ToolBytes has the size of the records of each user who is no person, on Day.
	Day       string         `json:"day,omitempty"`
	ToolBytes map[string]int `json:"toolBytes,omitempty"`
}

// entry is the last seen version of an object.
type entry struct {
	Object
	fingerprint.Print
	fingerprint.Workload
	UID string `json:"uid"`
	// Owner is the UID of its controller, or empty.
	Owner string `json:"owner,omitempty"`
	// Keepers are the UIDs of the owners that the operator has left it to. Kubernetes deletes it with the last one.
	Keepers []string `json:"keepers,omitempty"`
	// Receipt identifies its receipt, so that an old one cannot explain a later change.
	Receipt      string `json:"receipt,omitempty"`
	OperatorMark string `json:"operatorMark,omitempty"`
	// IsGated is fingerprint.Object.IsGated.
	IsGated bool `json:"gated,omitempty"`
	// IsDerived is true if Kubernetes or the operator has made the object for another one. Its deletion is no change either.
	IsDerived bool `json:"derived,omitempty"`
	// IsOfProgram is true if its creation is in a summary. An anonymous deletion of a Pod, a Job or their settings then is too.
	IsOfProgram   bool `json:"ofProgram,omitempty"`
	IsTerminating bool `json:"terminating,omitempty"`
}

func (e *entry) size() int { return 400 + len(e.Fields) + 64*(len(e.Uses)+len(e.Backends)) }

func keyOf(kind, name string) string { return kind + "/" + name }

// New returns the Ledger of a namespace that the operator has not seen before.
func New(namespace, audience string, trust Trust) *Ledger {
	return &Ledger{Namespace: namespace, Audience: audience, Baselines: map[string]bool{}, Entries: map[string]*entry{}, trust: trust}
}

func (l *Ledger) put(e *entry) {
	l.remove(e.Kind, e.Name)
	l.Entries[keyOf(e.Kind, e.Name)] = e
	l.size += e.size()
}

func (l *Ledger) remove(kind, name string) {
	if old := l.Entries[keyOf(kind, name)]; old != nil {
		l.size -= old.size()
		delete(l.Entries, keyOf(kind, name))
	}
}

// markUnsaved notes that the stored Ledger is outdated.
func (l *Ledger) markUnsaved(now time.Time) { l.unsavedSince = cmp.Or(l.unsavedSince, now) }

// idOf shortens a receipt. It is empty for none.
func idOf(annotation string) string {
	if annotation == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(annotation))
	return base64.RawURLEncoding.EncodeToString(sum[:9])
}

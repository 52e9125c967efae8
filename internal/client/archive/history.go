// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package archive

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/internal/approval/record"
	"github.com/countersign/countersign/internal/client/view"
)

// recordDelay is how long inventories may disagree with the switches. The record of a promotion comes before its
// traffic moves, and that of a rollback afterwards. So only the inventory of the next day proves a missing record.
const recordDelay = 23 * time.Hour

// history checks each record against the earlier ones.
type history struct {
	result    *Verification
	releases  map[string]*releaseState // by UID
	announced map[string]bool          // by public key
	// An archive that does not begin at record 1 can use a key before it announces that key. unannounced has each such
	// key, with the first record that uses it.
	unannounced map[string]int64
	// hasKeys is true once the archive has had a record of the kind Keys.
	hasKeys bool
	// excludedReviewers has the users who cannot review a use of break-glass, by its ID.
	excludedReviewers map[string][]string
	// commits has the latest attested changes of each revision, by its digest.
	commits map[string]map[string]string
}

// releaseState is the state of a Release according to the records.
type releaseState struct {
	name string
	// last is the latest switch that is not canceled.
	last recordedSwitch
	// beforeLast is the switch before last. It becomes last again if a record cancels the last switch.
	beforeLast recordedSwitch
	// restored is the digest that an administrator confirmed instead of approvers.
	restored string
	// mismatch is the first inventory that disagrees with the last switch, or nil.
	mismatch *inventoryMismatch
}

type recordedSwitch struct {
	epoch int64
	to    string
}

type inventoryMismatch struct {
	record int64
	time   time.Time
	digest string
}

func newHistory(result *Verification) history {
	return history{
		result:            result,
		releases:          map[string]*releaseState{},
		announced:         map[string]bool{},
		unannounced:       map[string]int64{},
		excludedReviewers: map[string][]string{},
		commits:           map[string]map[string]string{},
	}
}

func shortDigest(digest string) string {
	if digest == "" {
		return "no revision"
	}
	return view.Style{}.Digest(digest)
}

// checkKeys rejects keys that the chain has not announced. Otherwise a forged receipt could bring its own key.
func (h *history) checkKeys(r *record.Record, signers []string) error {
	for _, key := range signers {
		switch {
		case h.announced[key]:
		case h.result.First == 1 || h.hasKeys:
			return errors.New("no earlier record announces the key of its signature")
		case h.unannounced[key] == 0:
			h.unannounced[key] = r.Number
		}
	}
	for _, key := range keysAnnouncedBy(r) {
		h.announced[key.Public] = true
		if r.Type == record.TypeControl {
			h.hasKeys = true
		}
		delete(h.unannounced, key.Public)
	}
	return nil
}

func keysAnnouncedBy(r *record.Record) []receipt.Key {
	switch {
	case r.Type == record.TypeControl && r.Control != nil && r.Control.Kind == record.ControlKeys:
		return r.Control.Keys
	case r.Type == record.TypeInventory && r.Inventory != nil:
		return r.Inventory.Keys
	}
	return nil
}

// followRecord checks a record against the earlier ones, and remembers it for the later ones.
func (h *history) followRecord(r *record.Record) error {
	switch {
	case r.Switch != nil:
		var commitsErr error
		if e := r.Switch.Evidence; e != nil {
			commitsErr = h.followCommits(r)
			if e.BreakGlass != nil {
				h.excludedReviewers[r.BreakGlassID] = append(e.BreakGlass.Users(), e.Authors...)
			}
		}
		if r.Type == record.TypeSwitch {
			return cmp.Or(h.followSwitch(r), commitsErr)
		}
		return commitsErr
	case r.Review != nil && slices.Contains(h.excludedReviewers[r.BreakGlassID], r.Review.User):
		return fmt.Errorf("the reviewer %s used the break-glass, or is an author", r.Review.User)
	case r.Control != nil:
		h.noteMissingRecords(r)
	case r.Inventory != nil:
		var firstErr error
		for _, active := range r.Inventory.Active {
			firstErr = cmp.Or(firstErr, h.followInventory(r, active))
		}
		return firstErr
	}
	return nil
}

// noteMissingRecords adds a note if a control record explains why the archive can lack records.
func (h *history) noteMissingRecords(r *record.Record) {
	c := r.Control
	switch {
	case c.Kind == record.ControlDropped && h.result.First > 1 && c.Through == h.result.First-1:
		h.result.addNote("Record %d says that the cluster dropped its records up to %d, because it had no bucket.", r.Number, c.Through)
	case c.Kind == record.ControlRestore:
		h.result.addNote("Record %d reports a restore, so another archive can have further records: %s.", r.Number, c.Message)
	}
}

func (h *history) stateOf(id record.Release) *releaseState {
	if h.releases[id.UID] == nil {
		h.releases[id.UID] = &releaseState{name: id.Namespace + "/" + id.Name}
	}
	return h.releases[id.UID]
}

// followSwitch verifies that a switch begins where the previous switch of its Release ended.
//
// For example, epoch 1 switches to revision A, and epoch 2 from A to B. So epoch 3 has to begin at B. But if a record
// cancels epoch 2, epoch 3 has to begin at A.
func (h *history) followSwitch(r *record.Record) error {
	s := r.Switch
	rel := h.stateOf(r.Release)
	// An old leader can record a promotion after its cancellation, so s.Canceled is not enough.
	if h.result.links.Canceled(r.Release.UID, s.Epoch) {
		if rel.last.epoch == s.Epoch {
			rel.last = rel.beforeLast
			rel.beforeLast = recordedSwitch{}
			rel.mismatch = nil
		}
		return nil
	}

	last := rel.last
	rel.beforeLast = last
	rel.last = recordedSwitch{epoch: s.Epoch, to: s.To}
	rel.mismatch = nil
	if s.Reason == v1alpha2.SwitchRestore {
		rel.restored = s.To
	}

	// A rollback needs no evidence, so a promotion could pose as a rollback. An archive that begins at record 1 shows that.
	targetIsApproved := h.result.links.Approval(s.To) != 0 || s.To == rel.restored
	if !targetIsApproved && h.result.First == 1 {
		h.result.addNote("Record %d switches %s to %s, which no record approves.", r.Number, rel.name, shortDigest(s.To))
	}

	switch {
	case s.Reason == v1alpha2.SwitchRestore, s.From == last.to:
	case last.to == "":
		if h.result.First == 1 {
			h.result.addNote("%s ran %s before record %d, and no record shows that switch.", rel.name, shortDigest(s.From), r.Number)
		}
	default:
		return fmt.Errorf("the switch starts at %s, but the previous one ended at %s", shortDigest(s.From), shortDigest(last.to))
	}
	return nil
}

// followInventory compares the active revision in an inventory with the last switch of its Release.
func (h *history) followInventory(r *record.Record, active record.Active) error {
	rel := h.stateOf(active.Release)
	switchedBeforeArchive := rel.last.to == "" && h.result.First > 1
	switch {
	case active.Digest == rel.last.to, switchedBeforeArchive:
		rel.mismatch = nil
	case rel.mismatch == nil:
		rel.mismatch = &inventoryMismatch{record: r.Number, time: r.Time, digest: active.Digest}
	case rel.last.to != "" && r.Time.Sub(rel.mismatch.time) > recordDelay:
		return fmt.Errorf("%s runs %s, but its last switch went to %s", rel.name, shortDigest(active.Digest), shortDigest(rel.last.to))
	}
	return nil
}

// noteOpenQuestions adds a note for each of the questions that only a longer archive can answer.
func (h *history) noteOpenQuestions() {
	for _, number := range slices.Sorted(maps.Values(h.unannounced)) {
		h.result.addNote("Record %d has a signature whose key no record of this archive announces. Ask for the earlier records.", number)
	}
	for _, uid := range slices.Sorted(maps.Keys(h.releases)) {
		if rel := h.releases[uid]; rel.mismatch != nil {
			h.result.addNote("The inventory in record %d disagrees with the switches of %s: it runs %s. "+
				"A switch can have been in progress.", rel.mismatch.record, rel.name, shortDigest(rel.mismatch.digest))
		}
	}
}

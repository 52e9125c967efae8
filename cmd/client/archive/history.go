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

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/cmd/client/view"
	"github.com/countersign/countersign/controllers/rules/receipt"
	"github.com/countersign/countersign/controllers/rules/record"
)

// recordDelay is how long inventories may disagree with the switches. The record of a promotion comes before its
// traffic moves, and that of a rollback afterwards. So only the inventory of the next day proves a missing record.
const recordDelay = 23 * time.Hour

// history checks each record against the earlier ones.
type history struct {
	result    *Verification
	releases  map[string]*release // by UID
	announced map[string]bool     // by public key
	// unannounced are the keys that a later archive uses before its first announcement, each with its first record.
	unannounced map[string]int64
	hasKeys     bool // the archive has had a record of the kind Keys
	// excluded has the users who cannot review a use of break-glass, by its ID.
	excluded map[string][]string
	// commits has the latest attested changes of each revision, by its digest.
	commits map[string]map[string]string
}

// release is the state of a Release according to the records.
type release struct {
	name string
	// last is the latest switch that is not canceled, and before is the one that it followed.
	last, before move
	// restored is the digest that an administrator confirmed instead of approvers.
	restored string
	// odd is the first inventory that disagrees with the last switch.
	odd *sighting
}

type move struct {
	epoch int64
	to    string
}

type sighting struct {
	record int64
	time   time.Time
	digest string
}

func newHistory(result *Verification) history {
	return history{
		result: result, releases: map[string]*release{}, announced: map[string]bool{}, unannounced: map[string]int64{}, excluded: map[string][]string{},
		commits: map[string]map[string]string{},
	}
}

func short(digest string) string {
	if digest == "" {
		return "no revision"
	}
	return view.Style{}.Digest(digest)
}

// checkKeys refuses keys that the chain has not announced. Otherwise a forged receipt could bring its own key.
func (h *history) checkKeys(r *record.Record, signers []string) error {
	for _, key := range signers {
		switch {
		case h.announced[key]:
		case h.result.First == 1 || h.hasKeys:
			return errors.New("no earlier record announces the key of its receipt")
		case h.unannounced[key] == 0:
			h.unannounced[key] = r.Number
		}
	}
	for _, key := range announcedBy(r) {
		h.announced[key.Public], h.hasKeys = true, h.hasKeys || r.Type == record.TypeControl
		delete(h.unannounced, key.Public)
	}
	return nil
}

func announcedBy(r *record.Record) []receipt.Key {
	switch {
	case r.Type == record.TypeControl && r.Control != nil && r.Control.Kind == record.ControlKeys:
		return r.Control.Keys
	case r.Type == record.TypeInventory && r.Inventory != nil:
		return r.Inventory.Keys
	}
	return nil
}

func (h *history) follow(r *record.Record) error {
	switch {
	case r.Switch != nil:
		var gap error
		if e := r.Switch.Evidence; e != nil {
			if gap = h.followCommits(r); e.BreakGlass != nil {
				h.excluded[r.BreakGlassID] = append([]string{e.BreakGlass.User}, e.Authors...)
			}
		}
		if r.Type == record.TypeSwitch {
			return cmp.Or(h.followSwitch(r), gap)
		}
		return gap
	case r.Review != nil && slices.Contains(h.excluded[r.BreakGlassID], r.Review.User):
		return fmt.Errorf("the reviewer %s used the break-glass, or is an author", r.Review.User)
	case r.Control != nil:
		if c := r.Control; c.Kind == record.ControlDropped && h.result.First > 1 && c.Through == h.result.First-1 {
			h.result.note("Record %d says that the cluster dropped its records up to %d, because it had no bucket.", r.Number, c.Through)
		} else if c.Kind == record.ControlRestore {
			h.result.note("Record %d reports a restore, so another archive can have further records: %s.", r.Number, c.Message)
		}
	case r.Inventory != nil:
		var first error
		for _, active := range r.Inventory.Active {
			first = cmp.Or(first, h.followInventory(r, active))
		}
		return first
	}
	return nil
}

func (h *history) release(id record.Release) *release {
	if h.releases[id.UID] == nil {
		h.releases[id.UID] = &release{name: id.Namespace + "/" + id.Name}
	}
	return h.releases[id.UID]
}

func (h *history) followSwitch(r *record.Record) error {
	s, rel := r.Switch, h.release(r.Release)
	if h.result.links.Canceled(r.Release.UID, s.Epoch) { // a deposed leader can record a promotion after its cancellation
		if rel.last.epoch == s.Epoch {
			rel.last, rel.before, rel.odd = rel.before, move{}, nil
		}
		return nil
	}
	last := rel.last
	rel.last, rel.before, rel.odd = move{s.Epoch, s.To}, last, nil
	if s.Reason == v1alpha1.SwitchRestore {
		rel.restored = s.To
	}
	// Otherwise a promotion could pose as a rollback, which needs no evidence.
	if h.result.links.Approval(s.To) == 0 && s.To != rel.restored && h.result.First == 1 {
		h.result.note("Record %d switches %s to %s, which no record approves.", r.Number, rel.name, short(s.To))
	}
	switch {
	case s.Reason == v1alpha1.SwitchRestore, s.From == last.to:
	case last.to == "":
		if h.result.First == 1 {
			h.result.note("%s ran %s before record %d, and no record shows that switch.", rel.name, short(s.From), r.Number)
		}
	default:
		return fmt.Errorf("the switch starts at %s, but the previous one ended at %s", short(s.From), short(last.to))
	}
	return nil
}

func (h *history) followInventory(r *record.Record, active record.Active) error {
	rel := h.release(active.Release)
	switch {
	case active.Digest == rel.last.to, rel.last.to == "" && h.result.First > 1:
		rel.odd = nil
	case rel.odd == nil:
		rel.odd = &sighting{r.Number, r.Time, active.Digest}
	case rel.last.to != "" && r.Time.Sub(rel.odd.time) > recordDelay:
		return fmt.Errorf("%s runs %s, but its last switch went to %s", rel.name, short(active.Digest), short(rel.last.to))
	}
	return nil
}

// finish notes the questions that only a longer archive can answer.
func (h *history) finish() {
	for _, number := range slices.Sorted(maps.Values(h.unannounced)) {
		h.result.note("Record %d has a receipt whose key no record of this archive announces. Ask for the earlier records.", number)
	}
	for _, uid := range slices.Sorted(maps.Keys(h.releases)) {
		if rel := h.releases[uid]; rel.odd != nil {
			h.result.note("The inventory in record %d disagrees with the switches of %s: it runs %s. A switch can have been in progress.", rel.odd.record, rel.name, short(rel.odd.digest))
		}
	}
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package evidence

import (
	"fmt"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/record"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
)

// MaxWaiting is how many records wait in the status before vetoes, rotations and lost Services share one record for each type.
const MaxWaiting = 64

// note adds the record of a veto, a rotation or a lost Service, unless it repeats one that waits or was stored recently.
// Tenants can cause all three at will, so the caller chooses an ID that their repeats share.
//
//guard:i22
func (t *tracker) note(kind record.Type, id, user string, details record.Details) {
	known := func(id string) bool {
		return slices.Contains(t.in.Audit.Stored, id) || slices.ContainsFunc(t.waiting, func(r record.Record) bool { return r.ID == id })
	}
	r := t.about(kind, fmt.Sprint(kind, "/", id))
	if !known(r.ID) && len(t.waiting) >= MaxWaiting {
		r, user, details = t.about(kind, fmt.Sprint(kind, "/after/", t.waiting[0].ID)), "", record.Details{Overflow: true}
	}
	if details.Time, r.Details = t.in.Now.UTC(), &details; !known(r.ID) {
		r.AttributeTo(t.in.People, user)
		t.wait(r)
	}
}

// hour is the part of an ID that merges the repeats of one hour.
func (t *tracker) hour() string { return t.in.Now.UTC().Truncate(time.Hour).Format(time.RFC3339) }

// vetoes notes the rejections that block a digest from this decision on. An author can veto each of their own revisions,
// and make any number of them, so the vetoes of an author are merged by the hour.
func (t *tracker) vetoes() {
	was, now := t.was.Candidate, t.now.Candidate
	for _, v := range t.now.Votes {
		if now == nil || !v.Counted || v.Decision != string(approval.Reject) {
			continue
		}
		same := func(had v1alpha1.VoteStatus) bool {
			return had.Counted && had.Decision == v.Decision && had.User == v.User
		}
		if was != nil && was.Digest == now.Digest && slices.ContainsFunc(t.was.Votes, same) {
			continue
		}
		id := now.Digest
		if v.Rule == "" {
			id = t.hour()
		}
		t.note(record.TypeVeto, v.User+"/"+id, v.User, record.Details{Digest: now.Digest})
	}
}

// rotations notes the programs whose values these actions pass to a copy. A candidate can name any number of Secrets
// without an approval, so those that the active revision does not use share one ID.
func (t *tracker) rotations(actions []effect.Action) {
	for _, action := range actions {
		rotation, _ := action.(effect.RotateSecret)
		for _, key := range rotation.Keys {
			details, name := record.Details{Name: rotation.Name}, ""
			if a := t.now.Active; a != nil && slices.ContainsFunc(a.Config, func(c v1alpha1.ConfigCopy) bool { return c.Rotates && c.Name == rotation.Name }) {
				details.Digest, name = a.Digest, rotation.Name
			}
			writer := t.in.Config.Secrets.Originals[rotation.Name].Values[key].Writer
			t.note(record.TypeRotation, name+"/"+writer+"/"+t.hour(), writer, details)
		}
	}
}

// lostServices notes the Services of the active revision that somebody has deleted. It compares UIDs, because the operator
// may never see the moment in which a replaced Service is missing.
func (t *tracker) lostServices() {
	t.now.ServiceUIDs = nil
	was, now := t.was.Active, t.now.Active
	if t.in.IsDeleting() { // the record of the deletion says that the protection ends
		t.now.ServiceUIDs = t.was.ServiceUIDs
		return
	}
	for _, svc := range t.in.Services {
		if had := t.was.ServiceUIDs[svc.Name]; had != "" && had != svc.UID && was.Routes(svc.Name) && !slices.Contains(was.RemovedServices, svc.Name) {
			t.note(record.TypeServiceLoss, svc.Name+"/"+t.hour(), "", record.Details{Digest: was.Digest, Name: svc.Name})
		}
		if svc.UID != "" && now.Routes(svc.Name) {
			if t.now.ServiceUIDs == nil {
				t.now.ServiceUIDs = map[string]string{}
			}
			t.now.ServiceUIDs[svc.Name] = svc.UID
		}
	}
}

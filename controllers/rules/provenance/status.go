// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package provenance

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/attestation"
)

// The limits of the status. Records have the full lists.
const (
	maxTitles                 = 200
	maxChanges, maxPerSubject = 60, 20
	maxNames                  = 8
	titleLength               = 100
)

// Contributors adds the authors of all changes to those of earlier decisions. If there are too many, it keeps
// one more than the limit, and no approval counts.
//
//guard:i6
func (r Result) Contributors(earlier []v1alpha1.Contributor) []v1alpha1.Contributor {
	all, known := slices.Clip(earlier), map[string]bool{}
	for _, c := range earlier {
		known[c.Account] = true
	}
	for _, p := range r.Provenance {
		for _, change := range p.Changes {
			for _, author := range change.Authors {
				c := v1alpha1.Contributor{Account: line(strings.ToLower(author), 253), Commit: line(change.Commit, 12)}
				switch {
				case known[c.Account] || c.Account == "" || len(all) > approval.MaxContributors:
					continue
				case len(all) < maxTitles:
					c.Title = line(change.Title, titleLength)
				}
				all, known[c.Account] = append(all, c), true
			}
		}
	}
	return all
}

// Brief returns the Provenance for the status, with the latest changes only.
//
//guard:i18
func (r Result) Brief() (brief []v1alpha1.Provenance) {
	room := maxChanges
	for _, p := range r.Provenance {
		changes := p.Changes[:min(len(p.Changes), maxPerSubject, room)]
		room -= len(changes)
		p.Omitted, p.Changes = int32(len(p.Changes)-len(changes)), nil
		p.Subject, p.Repository, p.Problem = line(p.Subject, 512), line(p.Repository, 256), line(p.Problem, 1024)
		for _, c := range changes {
			p.Changes = append(p.Changes, shorten(c))
		}
		brief = append(brief, p)
	}
	return brief
}

func shorten(c v1alpha1.Change) v1alpha1.Change {
	short := v1alpha1.Change{
		Commit: c.Commit, Title: line(c.Title, titleLength), URL: link(c.URL), Authors: names(c.Authors), Reviewers: names(c.Reviewers), Note: line(c.Note, 256),
	}
	if c.ImageUpdate != nil {
		short.ImageUpdate = &v1alpha1.ImageUpdate{Images: names(c.ImageUpdate.Images)}
	}
	for _, t := range c.Tickets[:min(len(c.Tickets), maxNames/2)] {
		short.Tickets = append(short.Tickets, v1alpha1.Ticket{ID: line(t.ID, 64), URL: link(t.URL)})
	}
	return short
}

func names(all []string) (some []string) {
	for _, name := range all[:min(len(all), maxNames)] {
		some = append(some, line(name, 100))
	}
	return some
}

// link drops a long address, because its start would open another page.
func link(url string) string {
	if len(url) > 256 {
		return ""
	}
	return url
}

// line makes a text of developers safe for messages. It has at most n bytes.
func line(s string, n int) string {
	s = approval.OneLine(s)
	return strings.ToValidUTF8(s[:min(len(s), n)], "")
}

// maxEvidence is how many bytes of statements an AuditRecord keeps. With more, it could exceed the limit of etcd.
const maxEvidence = 1 << 20

// Envelopes returns the attestations for an AuditRecord. It leaves out those that do not fit.
func (r Result) Envelopes() (envelopes []json.RawMessage) {
	for _, found := range r.fitting() {
		envelopes = append(envelopes, attestation.Envelope(found.Statement.Payload, found.Signatures...))
	}
	return envelopes
}

func (r Result) fitting() []Found {
	size := 0
	for i, found := range r.Used {
		if size += len(found.Statement.Payload); size > maxEvidence {
			return r.Used[:i]
		}
	}
	return r.Used
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package provenance

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/approval/attestation"
	"github.com/countersign/countersign/internal/text/wording"
)

// These are the limits of the status. AuditRecords have the full lists.
const (
	// maxTitles is how many contributors have the title of their commit.
	maxTitles = 200
	// maxChanges is how many changes all subjects have together.
	maxChanges = 60
	// maxPerSubject is how many changes one subject has.
	maxPerSubject = 20
	// maxNames is how many authors, reviewers or images one change has.
	maxNames = 8
	// titleLength is how many bytes the title of a commit has.
	titleLength = 100
)

// Contributors adds the authors of all changes to those of earlier decisions. If there are too many, it keeps
// one more than the limit, and no approval counts.
func (r Result) Contributors(earlier []v1alpha2.Contributor) []v1alpha2.Contributor {
	all := slices.Clip(earlier)
	known := map[string]bool{}
	for _, c := range earlier {
		known[c.Account] = true
	}
	for _, p := range r.Provenance {
		for _, change := range p.Changes {
			for _, author := range change.Authors {
				c := v1alpha2.Contributor{Account: shortLine(strings.ToLower(author), 253), Commit: shortLine(change.Commit, 12)}
				if known[c.Account] || c.Account == "" || len(all) > approval.MaxContributors {
					continue
				}
				if len(all) < maxTitles {
					c.Title = shortLine(change.Title, titleLength)
				}
				all = append(all, c)
				known[c.Account] = true
			}
		}
	}
	return all
}

// Brief returns the Provenance for the status, with the latest changes only.
func (r Result) Brief() (brief []v1alpha2.Provenance) {
	remaining := maxChanges
	for _, p := range r.Provenance {
		changes := p.Changes[:min(len(p.Changes), maxPerSubject, remaining)]
		remaining -= len(changes)

		p.Subject = shortLine(p.Subject, 512)
		p.Repository = shortLine(p.Repository, 256)
		p.Problem = shortLine(p.Problem, 1024)
		p.Omitted = int32(len(p.Changes) - len(changes))
		p.Changes = nil
		for _, c := range changes {
			p.Changes = append(p.Changes, shortenChange(c))
		}
		brief = append(brief, p)
	}
	return brief
}

func shortenChange(c v1alpha2.Change) v1alpha2.Change {
	short := v1alpha2.Change{
		Commit:    c.Commit,
		Title:     shortLine(c.Title, titleLength),
		URL:       dropLongURL(c.URL),
		Authors:   shortenNames(c.Authors),
		Reviewers: shortenNames(c.Reviewers),
		Note:      shortLine(c.Note, 256),
	}
	if c.ImageUpdate != nil {
		short.ImageUpdate = &v1alpha2.ImageUpdate{Images: shortenNames(c.ImageUpdate.Images)}
	}
	for _, t := range c.Tickets[:min(len(c.Tickets), maxNames/2)] {
		short.Tickets = append(short.Tickets, v1alpha2.Ticket{ID: shortLine(t.ID, 64), URL: dropLongURL(t.URL)})
	}
	return short
}

func shortenNames(all []string) (some []string) {
	for _, name := range all[:min(len(all), maxNames)] {
		some = append(some, shortLine(name, 100))
	}
	return some
}

// dropLongURL returns a URL, or an empty string if it is too long. A shortened URL would open another page.
func dropLongURL(url string) string {
	if len(url) > 256 {
		return ""
	}
	return url
}

// shortLine makes a text that developers wrote safe for messages. The result is one line of at most n bytes.
func shortLine(s string, n int) string {
	s = wording.OneLine(s)
	return strings.ToValidUTF8(s[:min(len(s), n)], "")
}

// maxEvidence is how many bytes of statements an AuditRecord keeps. With more, it could exceed the limit of etcd.
const maxEvidence = 1 << 20

// Envelopes returns the attestations for an AuditRecord. It leaves out those that do not fit.
func (r Result) Envelopes() (envelopes []json.RawMessage) {
	for _, found := range r.usedThatFit() {
		envelopes = append(envelopes, attestation.Envelope(found.Statement.Payload, found.Signatures...))
	}
	return envelopes
}

// usedThatFit returns as many of the first attestations in Used as fit into an AuditRecord.
func (r Result) usedThatFit() []Found {
	size := 0
	for i, found := range r.Used {
		size += len(found.Statement.Payload)
		if size > maxEvidence {
			return r.Used[:i]
		}
	}
	return r.Used
}

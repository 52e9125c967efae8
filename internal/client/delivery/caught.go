// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package delivery

import (
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/approval/record"
	"github.com/countersign/countersign/internal/client/archive"
	"github.com/countersign/countersign/internal/client/records"
)

// Review is the review of a use of break-glass.
type Review struct {
	Time time.Time `json:"time"`
	// Release is NAMESPACE/NAME.
	Release string `json:"release"`
	// Verdict is empty in records from before version 0.4.0.
	Verdict v1alpha2.ReviewVerdict `json:"verdict,omitempty"`
	Comment string                 `json:"comment,omitempty"`
}

// digestsByRule has a set of digests for each POLICY/RULE.
type digestsByRule map[string]sets.Set[string]

func (all digestsByRule) insert(rule, digest string) {
	if all[rule] == nil {
		all[rule] = sets.New[string]()
	}
	all[rule].Insert(digest)
}

// addFindings takes the rejections, vetoes and reviews of a record in the period.
func (c *Collector) addFindings(r *record.Record, row records.Row) {
	for _, vote := range r.Votes() {
		for _, rule := range vote.Rules {
			if vote.Decision == approval.Reject {
				c.rejections.insert(rule, row.To)
			}
		}
	}
	switch {
	case r.Review != nil:
		release := row.Namespace + "/" + row.Name
		c.reviews = append(c.reviews, Review{Time: r.Review.Time, Release: release, Verdict: row.Verdict, Comment: row.ReviewComment})
	case r.Type == record.TypeAbandonment && r.Details.Overflow:
		c.incomplete.Insert(row.Namespace)
		c.hasOverflow = true
	case r.Type == record.TypeVeto:
		c.vetoes.insert(r.Details.Rule, row.To)
		c.rejections.insert(r.Details.Rule, row.To)
		c.vetoRecords[row.UID] = append(c.vetoRecords[row.UID], vetoRecord{number: row.Record, digest: row.To})
		if r.Details.Rule == "" {
			c.incomplete.Insert(row.Namespace)
		}
	}
}

type vetoRecord struct {
	number int64
	digest string
}

// judgeCandidates fills c.promoted, and completes c.abandoned. A candidate whose veto was withdrawn can end without a record, so
// the later promotion of another digest also shows that it was abandoned.
func (c *Collector) judgeCandidates(verified *archive.Verification) {
	for _, s := range c.switches {
		if !v1alpha2.SwitchReason(s.row.Event).Promotes() || verified.IsCanceled(s.row) {
			continue
		}
		c.promoted.Insert(s.row.To)
		for _, veto := range c.vetoRecords[s.row.UID] {
			if veto.number < s.row.Record {
				c.abandoned.Insert(veto.digest)
			}
		}
	}
	c.abandoned = c.abandoned.Difference(c.promoted)
}

// countCaught sets the figures about rejections. If the records can lack some, a zero stays nil.
func (c *Collector) countCaught(rule *Rule) {
	count := func(digests sets.Set[string]) *int {
		if len(digests) == 0 && rule.MayBeMore {
			return nil
		}
		return new(len(digests))
	}
	rejected := c.rejections[rule.Name]
	rule.Rejected = count(rejected)
	rule.Vetoes = count(c.vetoes[rule.Name])
	rule.Abandoned = count(rejected.Intersection(c.abandoned))
	rule.PromotedAnyway = count(rejected.Intersection(c.promoted))
}

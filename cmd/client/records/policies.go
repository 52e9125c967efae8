// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package records

import (
	"strings"

	"github.com/countersign/countersign/controllers/rules/jsondiff"
	"github.com/countersign/countersign/controllers/rules/record"
)

// Policies remembers the latest content of each policy, also after its deletion. The zero value is ready.
type Policies struct{ latest map[string]any }

// Compare takes the next record. If it changes a policy that an earlier record has, its row gets the differences.
func (p *Policies) Compare(r *record.Record, row *Row) {
	c := r.Control
	if c == nil || c.Kind != record.ControlPolicy || c.Policy == nil {
		return
	}
	if p.latest == nil {
		p.latest = map[string]any{}
	}
	if before, has := p.latest[c.Name]; has {
		for _, change := range jsondiff.Compare("", before, c.Policy) {
			row.Changes = append(row.Changes, change.String())
		}
	}
	p.latest[c.Name] = c.Policy
	if len(row.Changes) > 0 {
		row.Message = strings.TrimSuffix("Policy "+c.Name+" was changed. "+c.Message, ". ")
	}
}

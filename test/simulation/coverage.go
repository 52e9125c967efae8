// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

// The last line of TestSeeds has the totals of these events.
const (
	hooksSent        = "hooks sent"
	budgetsNarrowed  = "budgets narrowed"
	adoptionsExcused = "promotions that an adoption excuses"
)

// coverage counts what a simulation has reached.
type coverage struct {
	events  map[string]int
	reasons map[string]int
	notices map[string]int
}

func newCoverage() *coverage {
	return &coverage{events: map[string]int{}, reasons: map[string]int{}, notices: map[string]int{}}
}

func (c *coverage) add(event string)     { c.events[event]++ }
func (c *coverage) notice(reason string) { c.notices[reason]++ }

// merge adds one to each thing that another seed reached.
func (c *coverage) merge(one *coverage) {
	count(c.events, one.events)
	count(c.reasons, one.reasons)
	count(c.notices, one.notices)
}

func count[K comparable](into, from map[K]int) {
	for k := range from {
		into[k]++
	}
}

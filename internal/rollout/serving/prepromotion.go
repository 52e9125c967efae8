// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

// markIrreversible marks the active revision as irreversible when a Job of an irreversible candidate starts. That Job
// changes the data, and people have only judged whether the active revision works with the result.
func (s *State) markIrreversible() {
	if s.Active != nil {
		s.Active.Irreversible = true
	}
}

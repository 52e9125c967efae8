// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import "time"

// WindowsAreOpen returns a function that asks the valid windows of some policies about one time. Unlike WhyWindowsClosed, that function
// does not search for the next change, so a test can call it for each minute.
func WindowsAreOpen(policies []Policy) func(time.Time) bool {
	var all calendars
	for _, p := range policies {
		c, _ := p.Windows.parseCalendar()
		all = append(all, c)
	}
	return func(at time.Time) bool { return all.stateAt(at).open }
}

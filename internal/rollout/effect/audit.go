// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package effect

import "github.com/countersign/countersign/internal/approval/record"

// Append stores records for auditors, in order. If that fails, the operator skips all later actions.
type Append struct {
	Records []record.Record
	// Err says why a record could not be made. The action then fails.
	Err error
}

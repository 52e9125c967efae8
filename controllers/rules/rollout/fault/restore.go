// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package fault

import "github.com/countersign/countersign/api/v1alpha1"

// RestorePending is a revision from a backup that no administrator has confirmed. Confirmed is true if
// one has, and the operator waits for the self-test of the gate.
type RestorePending struct{ Confirmed bool }

// Reason implements Fault.
func (RestorePending) Reason() string { return v1alpha1.ReasonRestorePending }

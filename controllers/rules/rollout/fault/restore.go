// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package fault

import "github.com/countersign/countersign/api/v1alpha1"

// RestorePending is a revision from a backup that is not active yet. If it is Confirmed, the operator waits for the
// self-test of the gate or, if Misadopted, until it can delete ReplicaSets that the wrong Deployment has adopted.
type RestorePending struct{ Confirmed, Misadopted bool }

// Reason implements Fault.
func (RestorePending) Reason() string { return v1alpha1.ReasonRestorePending }

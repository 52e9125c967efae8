// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha2

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// AutomaticRollback reports whether the operator would roll back a failure of the active revision.
type AutomaticRollback string

const (
	// RollbackPossible: the previous revision can take the traffic.
	RollbackPossible AutomaticRollback = "Possible"
	// RollbackIrreversible: only a confirmed request rolls back.
	RollbackIrreversible AutomaticRollback = "Irreversible"
	// RollbackNoTarget: there is no unmodified previous revision.
	RollbackNoTarget AutomaticRollback = "NoTarget"
	// RollbackTargetUnhealthy: the previous revision's health can delay or prevent a rollback.
	RollbackTargetUnhealthy AutomaticRollback = "TargetUnhealthy"
)

// HealthRecord is the state that the rollback policy keeps between two decisions.
type HealthRecord struct {
	// chargedSeconds is the duration of the active revision's earlier failures, in seconds.
	// +optional
	ChargedSeconds int32 `json:"chargedSeconds,omitempty"`
	// sharedFailureTime is when both revisions first failed together. Unset if they never have.
	// +optional
	SharedFailureTime *metav1.Time `json:"sharedFailureTime,omitempty"`
	// previousFailureTime is when the previous revision began to fail. Unset once it has recovered.
	// +optional
	PreviousFailureTime *metav1.Time `json:"previousFailureTime,omitempty"`
	// previousFailedFirst is true if that failure began before the switch, or long before the active revision's. Unset while undecided.
	// +optional
	PreviousFailedFirst *bool `json:"previousFailedFirst,omitempty"`
	// previousRecoveryTime is when the previous revision last recovered. Unset if it never has.
	// +optional
	PreviousRecoveryTime *metav1.Time `json:"previousRecoveryTime,omitempty"`
}

// StoppedWorkloads are the active workloads that had no ready Pod while a rollback waited for its target.
type StoppedWorkloads struct {
	// time is when the operator scaled the first one to zero.
	Time metav1.Time `json:"time"`
	// replicas has their earlier sizes, by workload name.
	Replicas map[string]int32 `json:"replicas"`
	// evidence describes their Pods. It has no message if the rollback was requested.
	// +optional
	Evidence RollbackEvidence `json:"evidence,omitzero"`
}

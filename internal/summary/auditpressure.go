// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package summary

import (
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/countersign/countersign/api/v1alpha2"
)

// WarnOfAuditPressure returns one warning if the cluster's audit trail is near or at its size limit, and nil otherwise.
func WarnOfAuditPressure(status *v1alpha2.ReleaseStatus) []string {
	if pressure := meta.FindStatusCondition(status.Conditions, v1alpha2.ConditionAuditPressure); pressure != nil {
		return []string{pressure.Message}
	}
	return nil
}

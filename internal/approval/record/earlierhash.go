// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package record

import "github.com/countersign/countersign/api/v1alpha2"

// EarlierPolicyHash returns the PolicyHash as versions up to 0.5.0 computed it. They left out canVeto: false, which was the default.
func EarlierPolicyHash(spec *v1alpha2.ApprovalPolicySpec) string {
	earlier := spec.DeepCopy()
	for i, rule := range earlier.Rules {
		if rule.CanVeto != nil && !*rule.CanVeto {
			earlier.Rules[i].CanVeto = nil
		}
	}
	return PolicyHash(earlier)
}

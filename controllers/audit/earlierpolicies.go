// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/record"
)

// recordedHash returns the PolicyHash of the spec that the last record of a policy stands for. isSigned is true if the webhook has
// signed the current spec.
//
// A record of 0.5.0 has the same hash with and without canVeto: false. It stands for the spec that this operator sees first, unless
// the webhook has signed a change to that spec. Otherwise, an upgrade would record a change that no user has made.
func (k *Keeper) recordedHash(p *v1alpha2.ApprovalPolicy, isSigned bool) string {
	latest := k.Chain.latestOf(policyPrefix + p.Name)
	if !latest.hasEarlierFormat {
		return latest.state
	}
	if hash, isKnown := k.hashesOfEarlierRecords[p.Name]; isKnown {
		return hash
	}

	hash := latest.state
	if !isSigned && hash == record.EarlierPolicyHash(&p.Spec) {
		hash = record.PolicyHash(&p.Spec)
	}
	if k.hashesOfEarlierRecords == nil {
		k.hashesOfEarlierRecords = map[string]string{}
	}
	k.hashesOfEarlierRecords[p.Name] = hash
	return hash
}

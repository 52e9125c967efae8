// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package releaseindex

import (
	"cmp"
	"maps"
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
)

// A claim says why a Release needs the name of a Service. If several Releases need the same name, the highest claim wins. For example,
// the Service api moves from Release shop to Release billing:
//
//	what happens                      shop            billing     promoted  returned
//	shop has promoted it              approved                    shop
//	shop promotes its removal         rollbackTarget                        shop
//	billing routes it without votes   rollbackTarget  routed      billing   shop
//	either shop rolls back,           approved        routed      shop
//	or billing promotes it            rollbackTarget  approved    billing
type claim int

const (
	// rollbackTarget means that only the previous revision lists the name.
	rollbackTarget claim = iota + 1
	// candidate means that the candidate lists the name, and has no workload for it.
	candidate
	// routed means that the operator has routed the Service, although the active revision does not list it.
	routed
	// approved means that the active revision lists the name.
	approved
)

// claimsOf returns the highest claim of a Release for each name.
func claimsOf(status *v1alpha2.ReleaseStatus) map[string]claim {
	claims := map[string]claim{}
	add := func(names []string, reason claim) {
		for _, name := range names {
			claims[name] = max(claims[name], reason)
		}
	}
	add(cmp.Or(status.RollbackRevision(), &v1alpha2.RevisionStatus{}).ListedServices, rollbackTarget)
	add(cmp.Or(status.Candidate, &v1alpha2.CandidateStatus{}).ServicesWithoutWorkload, candidate)
	add(slices.Collect(maps.Keys(status.Active.PromotedPorts())), routed)
	add(cmp.Or(status.Active, &v1alpha2.ActiveStatus{}).ListedServices, approved)
	return claims
}

// reserveNames returns the next values of the fields promoted and returned. left has the applications of deleted Releases.
func reserveNames(
	stored *v1alpha2.ReleaseIndex, releases []v1alpha2.Release, left map[string]v1alpha2.LeftRevision,
) (promoted, returned map[string]string) {
	claims := map[string]map[string]claim{}
	for i := range releases {
		if releases[i].DeletionTimestamp == nil {
			claims[releases[i].Name] = claimsOf(&releases[i].Status)
		}
	}
	for release, revision := range left {
		active := cmp.Or(revision.Memory, &v1alpha2.LeftMemory{}).Active
		active.PortHashes = revision.PortHashes
		status := v1alpha2.ReleaseStatus{Active: &active}
		if i := slices.IndexFunc(releases, func(rel v1alpha2.Release) bool { return rel.Name == release }); i >= 0 {
			status.Candidate = releases[i].Status.Candidate // A new Release with this name has not promoted anything yet.
		}
		claims[release] = claimsOf(&status)
	}

	promoted = map[string]string{}
	returned = map[string]string{}
	for _, release := range slices.Sorted(maps.Keys(claims)) {
		for name, reason := range claims[release] {
			rival := claims[promoted[name]][name]
			keepsName := reason == rival && stored.Promoted[name] == release
			switch {
			case reason == rollbackTarget:
				returned[name] = release
			case reason > rival || keepsName:
				promoted[name] = release
			}
		}
	}
	maps.DeleteFunc(returned, func(name, _ string) bool { return claims[promoted[name]][name] == approved })
	return promoted, returned
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package authors

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/identity"
	"github.com/countersign/countersign/internal/revision/configcopy"
)

const serviceKind v1alpha2.ConfigKind = "Service"

// Route is a listed Service in the newest revision. If it is added, or gets another workload than in the active revision or the replaced
// candidate, all users who wrote its selector since then are authors. So a later cosmetic write cannot hide an earlier one.
type Route struct {
	v1alpha2.CandidateRoute
	// Selectors is the Service's SelectorHistory.
	Selectors []configcopy.Change
	// PromotedSelector is the selector's hash at the promotion. It is empty for an adopted or restored revision.
	PromotedSelector string
	// IsAdded is true if the active revision's approval does not cover the Service.
	IsAdded bool
	// IsRetargeted is true if its workload is not the counterpart of its active workload.
	IsRetargeted bool
	// SelectsActiveWorkload is true if the selector would leave the active revision's routing unchanged.
	SelectsActiveWorkload bool
}

func (r Route) ref() v1alpha2.ConfigRef {
	return v1alpha2.ConfigRef{Kind: serviceKind, Name: r.Service}
}

// SelectorHistory extracts the changes of the selector from a Service's receipts, oldest first. Each Hash identifies a selector, from
// none, the hash of the empty selector, to current. A selector that no receipt explains has no authors.
func SelectorHistory(receipts []configcopy.Change, none, current string) []configcopy.Change {
	history := []configcopy.Change{{Hash: none, Rotation: true}} // The absence of a selector needs no author.
	continueAt := func(hash string) {
		if history[len(history)-1].Hash != hash {
			history = append(history, configcopy.Change{Hash: hash})
		}
	}
	for _, change := range receipts {
		if change.Selector != "" {
			continueAt(change.PreviousSelector)
			history = append(history, configcopy.Change{Hash: change.Selector, Authors: change.Authors})
		}
	}
	continueAt(current)
	return history
}

// SelectorNeedsApproval reports whether the selector contributes to a change of routing. If only the Pod labels have changed, their
// writers are the authors.
func (r Route) SelectorNeedsApproval() bool {
	return r.IsAdded || (r.IsRetargeted && r.SelectorHash != r.PromotedSelector)
}

func (r Route) unapprovedSelectorWriters(receipts Receipts) Writers {
	if r.IsAdded {
		r.Selectors = r.withoutRevertedSelectors()
		return r.selectorWriters(receipts, "")
	}
	writers := r.selectorWriters(receipts, r.PromotedSelector)
	mayBeUnchanged := r.PromotedSelector == "" && r.SelectsActiveWorkload
	writers.Known = writers.Known || mayBeUnchanged
	return writers
}

// withoutRevertedSelectors omits the other selectors that the Service has had since it first had the current one. Nothing of them
// remains. For example, Argo Rollouts adds a key to the selector, and the team removes it when it migrates.
func (r Route) withoutRevertedSelectors() (kept []configcopy.Change) {
	wasReached := false
	for _, change := range r.Selectors {
		isCurrent := change.Hash == r.SelectorHash
		if isCurrent || !wasReached {
			kept = append(kept, change)
		}
		wasReached = wasReached || isCurrent
	}
	return kept
}

func (r Route) selectorWriters(receipts Receipts, since string) Writers {
	if since == r.SelectorHash {
		return noWriters
	}
	return receipts.writersOf(r.ref(), r.Selectors, since)
}

func (r Route) portWriters(receipts Receipts, since string) Writers {
	if since == r.PortsHash {
		return noWriters
	}
	return receipts.since(r.ref(), since)
}

// routeResets returns the Services whose workload differs from the previous decision. Ports count too, because they choose among the
// workloads that a selector matches. An added Service already has all its writers as authors.
func (o Objects) routeResets(previous []v1alpha2.CandidateRoute) (all []reset) {
	for _, route := range o.Routes {
		i := slices.IndexFunc(previous, func(old v1alpha2.CandidateRoute) bool { return old.Service == route.Service })
		if i < 0 || route.IsAdded || previous[i].Workload == route.Workload {
			continue
		}
		writers := route.selectorWriters(o.Receipts, previous[i].SelectorHash).and(route.portWriters(o.Receipts, previous[i].PortsHash))
		all = append(all, reset{route.ref(), writers})
	}
	for _, service := range o.LostRoutes {
		all = append(all, reset{v1alpha2.ConfigRef{Kind: serviceKind, Name: service}, Writers{Known: false}})
	}
	return all
}

// routesToRemember returns the routes that routeResets needs. For the others, the active revision has the same information.
// An added route can only get lost while a workload is absent.
func (o Objects) routesToRemember() (differing []v1alpha2.CandidateRoute) {
	for _, route := range o.Routes {
		differs := route.IsRetargeted || route.SelectorHash != route.PromotedSelector
		canGetLost := route.IsAdded && len(o.Receipts.Deleted) > 0
		if (differs && !route.IsAdded) || canGetLost {
			differing = append(differing, route.CandidateRoute)
		}
	}
	return differing
}

// NextUnlisted returns the next status.unlistedServices for the protected Services that the spec lacks. A rollback by apply can remove a
// Service without leaving a candidate, and the next write resets the Release's receipt. Only the status remembers that user then.
func NextUnlisted(stored *v1alpha2.ReleaseStatus, services []string, spec Spec) (next []v1alpha2.UnlistedService) {
	mayHaveBeenListedAgain := spec.Generation > stored.ObservedGeneration+1
	for _, name := range services {
		entry := v1alpha2.UnlistedService{Name: name, SpecHash: spec.Hash}
		if i := slices.IndexFunc(stored.UnlistedServices, func(old v1alpha2.UnlistedService) bool { return old.Name == name }); i >= 0 {
			entry = stored.UnlistedServices[i]
		}
		switch {
		case !spec.Known: // A new leader may still lack the receipt's key.
		case len(entry.Authors) == 0 && entry.SpecHash == spec.Hash:
			entry.Authors = merge(nil, spec.writersSince(stored.Candidate))
		case len(entry.Authors) > 0 && mayHaveBeenListedAgain:
			entry.Authors = merge(entry.Authors, spec.Names)
		}
		next = append(next, entry)
	}
	return next
}

// withUnlisted adds who removed the Services that the candidate stops protecting, and returns the removals whose author is unknown.
func (r Record) withUnlisted(services []v1alpha2.UnlistedService, people identity.Rule) (Record, v1alpha2.UnknownAuthors) {
	var unknown v1alpha2.UnknownAuthors
	for _, service := range services {
		ref := v1alpha2.ConfigRef{Kind: serviceKind, Name: service.Name}
		if r.canHold(service.Authors) {
			r = r.withPeople("spec.services, which no longer lists "+describe(ref), service.Authors, people)
		}
		if len(service.Authors) == 0 || !r.hasAll(service.Authors) {
			unknown = append(unknown, unknownAuthorOf(ref, v1alpha2.CauseUnlisted))
		}
	}
	return r, unknown
}

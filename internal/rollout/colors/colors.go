// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package colors decides what runs in blue and in green, and writes their Deployments. Several revisions can want the same color, so
// none of them writes it. Each makes a Claim, Assign gives the color to the first role that claims it, and Sync makes the writes:
//
//	role            claimed by              when                                         Pods of each workload
//	Uninstalled     Write                   the sources and the Services are gone        0
//	Active          promoted.ClaimActive    always                                       its replicas, or 0 while stopped for a rollback
//	RollbackTarget  package rollback        a rollback deploys its target again          its replicas
//	Standby         standby.Claim           from a promotion until its Pods expire       its replicas, plus 1 while they are replaced
//	Draining        candidate.Claims        Pods are unapproved, stopped or unused       0, or the limit of a shortage
//	Candidate       candidate.Claims        the candidate may use the color              DesiredReplicas, or 1 to resolve an image tag
//	AdoptedCopy     adoption.ClaimCopy      before the first promotion                   its replicas, or 0 until the approval
//	Idle            candidate.Claims        otherwise, such as while a candidate waits   as many as it has
//
// The Standby expires scaleDownDelaySeconds after the observation (standby.RetireIfDue), and its Pods are then Draining. After the
// observation, it also yields to a candidate that is ready to write its templates. Until then, that candidate waits
// (promoted.KeepsStandby).
//
// The workloads of a revision that calls its own Services end one after another. See callers.go.
//
// While active Pods lack capacity, promoted.TrackShortage also limits the Standby, and makes a candidate drain to that limit.
package colors

import (
	"cmp"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/traffic"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/propagation"
)

// Role is the purpose of a color. An earlier role has priority.
type Role int

// The package comment describes the roles.
const (
	Uninstalled Role = iota
	Active
	RollbackTarget
	Standby
	Draining
	Candidate
	AdoptedCopy
	Idle
)

// Claim is what one revision wants of a color.
type Claim struct {
	Role  Role
	Color v1alpha2.Color
	// Deployments are those that the revision needs. Sync deletes the other Deployments of the color.
	Deployments world.Environment
	// Replicas are their sizes. A missing Deployment keeps its size.
	Replicas map[v1alpha2.Slot]int32
	// Outdated are the Deployments that get their template from Content. Call Prepare first.
	Outdated world.Environment
	Content  Content
	// Until is when the claim changes without another event, or zero.
	Until time.Time
	// Because is the reason of a scale, which the debug log shows.
	Because string
}

// Content is a revision with the values that identify its Pods.
type Content struct {
	*revision.Revision
	// Label is the value of v1alpha2.RevisionLabel.
	Label string
	// CandidateNumber is set for a candidate, and Digest for a promoted revision.
	CandidateNumber int64
	Digest          string
}

// RevisionServices returns the Services that these Pods call in a color.
func (c Content) RevisionServices(color v1alpha2.Color) []world.RevisionService {
	return world.RevisionServicesFor(c.Revision, c.Label, color)
}

// Sizes returns the Claim.Replicas that gives some Deployments a size.
func Sizes(deployments world.Environment, size world.Size) map[v1alpha2.Slot]int32 {
	replicas := map[v1alpha2.Slot]int32{}
	for _, deployment := range deployments {
		replicas[deployment.Slot] = size(deployment.Slot.Workload)
	}
	return replicas
}

// Assign returns the claim with the first role for each claimed color. The active color is last, because it may need the capacity
// that the other one frees.
func Assign(claims []Claim) (winners []Claim) {
	for _, claim := range slices.SortedStableFunc(slices.Values(claims), func(a, b Claim) int { return cmp.Compare(a.Role, b.Role) }) {
		if !slices.ContainsFunc(winners, func(winner Claim) bool { return winner.Color == claim.Color }) {
			winners = slices.Insert(winners, 0, claim)
		}
	}
	return winners
}

// Writes are the writes to both colors. The operator stops at the first write that fails, so they are grouped by urgency.
type Writes struct {
	// OfRollback precede all other writes for the promoted revisions, and OfCandidate follow them.
	OfRollback, Usual, OfCandidate []effect.Action
}

// Write assigns the colors, and returns the writes that fulfill their claims.
func Write(in *world.World, out *effect.Output, services traffic.Services, claims []Claim) (writes Writes) {
	if in.IsUninstalled() { // The revisions stay, so that the application returns with its Deployment and Services.
		claims = []Claim{claimUninstalled(in, v1alpha2.Green), claimUninstalled(in, v1alpha2.Blue)}
	}
	for _, claim := range Assign(claims) {
		out.WakeBy(claim.Until)
		have := observe(in, services, claim)
		if claim.Role > Standby {
			isOfCandidate := func(other Claim) bool { return other.Role == Candidate }
			called, until := CalledBackends(in, claim.Color, slices.ContainsFunc(claims, isOfCandidate))
			have.Called = called
			out.WakeBy(until)
		}
		deletions, changes := Sync(claim, have)
		writes.Usual = append(writes.Usual, deletions...)
		switch claim.Role {
		case RollbackTarget:
			writes.OfRollback = changes
		case Candidate:
			writes.OfCandidate = changes
		default:
			writes.Usual = append(writes.Usual, changes...)
		}
	}
	return writes
}

func claimUninstalled(in *world.World, color v1alpha2.Color) Claim {
	all := in.InColors(color)
	const because = "the Deployment and all Services of the application are gone"
	return Claim{Role: Uninstalled, Color: color, Deployments: all, Replicas: Sizes(all, world.Uniform(0)), Because: because}
}

func observe(in *world.World, services traffic.Services, claim Claim) Observed {
	have := Observed{
		Deployments:   in.InColors(claim.Color),
		Metadata:      map[string]propagation.Metadata{},
		HasTraffic:    services.CanReach(claim.Color),
		MayGetTraffic: services.IsSwitching() || !services.CanceledSwitchIsHarmless(),
	}
	have.HostAliases, _ = in.HostAliases(claim.Content.RevisionServices(claim.Color)) // Prepare has waited for them.
	for _, deployment := range claim.Outdated {
		have.Metadata[deployment.Slot.Workload] = in.MetadataFor(deployment.Slot.Workload)
	}
	return have
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package colors

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/propagation"
)

// Observed is the state of a color.
type Observed struct {
	// Deployments are all that the color has, of any revision.
	Deployments world.Environment
	// Metadata is what each outdated workload inherits from its source.
	Metadata map[string]propagation.Metadata
	// HostAliases are those for the outdated workloads.
	HostAliases []corev1.HostAlias
	// Called are the Deployments that must keep Pods until their callers have ended.
	Called world.Environment
	// HasTraffic is true while a Service or a node can reach the color. MayGetTraffic is true while a switch can change that.
	HasTraffic, MayGetTraffic bool
}

// Sync returns at most one write for each Deployment of a color. It changes nothing for an unpromoted revision while traffic can
// reach that color.
func Sync(claim Claim, have Observed) (deletions, changes []effect.Action) {
	if claim.Role > Standby && have.HasTraffic {
		return nil, nil
	}
	// Until a paused Deployment resumes, it replaces no Pod that serves or that a rollback needs.
	resumes := claim.Role == Active || claim.Role == Standby
	// The Services select no other workload in the active color.
	mayDelete := !have.MayGetTraffic && (claim.Role == Active || !have.HasTraffic)
	others := slices.DeleteFunc(slices.Clone(have.Deployments), func(d *world.Instance) bool { return claim.Deployments.Has(d.Slot) })

	for _, deployment := range slices.Concat(claim.Deployments, others) {
		replicas, hasSize := claim.Replicas[deployment.Slot]
		isWrongSize := deployment.Replicas != replicas || (deployment.Paused && resumes)
		switch {
		case claim.Outdated.Has(deployment.Slot):
			write := newTemplateWrite(claim.Content, deployment, replicas, have.Metadata[deployment.Slot.Workload])
			write.EndOld = claim.Role != Active // The active Pods serve until their replacements are ready.
			write.HostAliases = have.HostAliases
			changes = append(changes, write)
		case !deployment.IsManaged():
		case replicas == 0 && have.Called.Has(deployment.Slot):
		case hasSize && isWrongSize:
			changes = append(changes, effect.NewScale(deployment, replicas, claim.Because))
		case mayDelete && others.Has(deployment.Slot):
			deletions = append(deletions, effect.DeleteInstance(deployment, "the revision in its color does not have this workload"))
		}
	}
	return deletions, changes
}

func newTemplateWrite(content Content, into *world.Instance, replicas int32, metadata propagation.Metadata) effect.ApplyDeployment {
	workload := content.Render(content.Workload(into.Slot.Workload))
	return effect.ApplyDeployment{
		Slot:                    into.Slot,
		Generation:              into.Generation,
		RevisionHash:            content.Label,
		RevisionNumber:          content.CandidateNumber,
		Digest:                  content.Digest,
		Replicas:                replicas,
		Template:                workload.Template,
		MinReadySeconds:         workload.MinReadySeconds,
		ProgressDeadlineSeconds: content.Spec.ProgressDeadlineSeconds,
		Metadata:                metadata,
		ChangesMetadata:         metadata.Stamp() != into.Inherited,
	}
}

// Obstacle is why some Deployments cannot get the templates of a revision.
type Obstacle int

const (
	// None means that they can.
	None Obstacle = iota
	// NewSnapshots means that this decision creates snapshots, which may fail.
	NewSnapshots
	// Busy means that an object with the name of a Deployment or snapshot is terminating or unread, or that a revision Service has
	// no address yet.
	Busy
	// Foreign means that a Deployment of others has one of the names.
	Foreign
	// LostSnapshot means that a snapshot is missing, and its original has changed.
	LostSnapshot
)

// Prepare creates the missing snapshots and revision Services of a revision, and says what still keeps it from some Deployments.
func Prepare(
	in *world.World, out *effect.Output, into world.Environment, config []v1alpha2.ConfigSnapshot, services []world.RevisionService,
) Obstacle {
	switch {
	case into.Foreign() != nil:
		return Foreign
	case into.Any((*world.Instance).IsTerminating):
		return Busy
	case HasLostSnapshot(in, config):
		return LostSnapshot
	case !out.EnsureConfigCopies(config) || !out.EnsureRevisionServices(services):
		return Busy
	case !in.CopiesAreUsable(config):
		return NewSnapshots
	}
	return None
}

// HasLostSnapshot reports whether neither a snapshot nor its original can still have the data that a revision needs.
func HasLostSnapshot(in *world.World, config []v1alpha2.ConfigSnapshot) bool {
	return slices.ContainsFunc(config, func(wanted v1alpha2.ConfigSnapshot) bool {
		have := cmp.Or(in.CopyOf(wanted), &world.Copy{})
		mayHaveData := in.CopyIsUsable(wanted) || have.Unread || (have.Unused && have.Hash == wanted.Hash)
		return !mayHaveData && (have.Foreign || !slices.Contains(in.Config.Wanted, wanted))
	})
}

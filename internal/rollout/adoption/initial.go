// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package adoption

import (
	"fmt"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/revision/speccheck"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

// The workloads that a new Release adopts are a revision like any other: the initial revision. The operator stores it
// immediately, with snapshots of its ConfigMaps and Secrets, so later changes to the originals do not affect it. The digest of
// the first candidate includes the initial revision if the two differ. So that revision becomes the rollback target only through
// an approval that showed it.

// FirstRollbackTarget returns the revision that the approval of the first candidate makes its rollback target, or nil.
func (s *Deployments) FirstRollbackTarget() *revision.Revision {
	if s.firstRollbackTarget == nil {
		return nil
	}
	return &s.firstRollbackTarget.Revision
}

// syncInitialRevision keeps the initial revision stored until the first promotion.
func (p *planner) syncInitialRevision() {
	switch {
	case p.Active != nil:
		p.forgetInitialRevision()
	case p.IsSwitching || len(p.in.SpecProblems) > 0 || !p.in.Namespace.Passed:
		// Wait.
	case p.in.InitialRevision == nil:
		p.forgetInitialRevision()
		p.setRevisionOfCopy("")
	default:
		p.out.WakeBy(p.in.Now.Add(world.PollInterval)) // no watch reports its Pods, ConfigMaps and Secrets
		p.storeInitialRevision()
		p.restoreDeletedOriginals()
	}
}

func (p *planner) forgetInitialRevision() {
	p.InitialDigest = ""
	p.firstRollbackTarget = nil
}

// storeInitialRevision stores the initial revision, and decides whether it becomes the first rollback target.
func (p *planner) storeInitialRevision() {
	initial, err := p.in.SealRevision(p.in.InitialRevision.Revision, p.InitialDigest)
	problems := p.problemsOfInitialRevision(err)
	if len(problems) == 0 {
		// The revision is stored only after its copies exist.
		isStored := p.out.EnsureConfigCopies(initial.Config) && p.out.EnsureRevisionIsStored(initial, initial.Hash())
		if isStored {
			p.InitialDigest = initial.Digest
		}
	}

	p.firstRollbackTarget = nil
	hash := p.in.InitialRevision.Hash()
	servicesSelectOldPods := p.Status != nil && len(p.Status.Services) > 0
	isInUse := !p.in.HasColors() || servicesSelectOldPods
	if hash == p.in.RevisionHash || !isInUse { // a rollback would restore nothing
		p.setRevisionOfCopy("")
		return
	}
	if len(problems) > 0 {
		p.out.Block(v1alpha2.ReasonAdoptedUnusable, "The operator cannot copy the adopted Pods for a rollback: %s", problems[0])
		p.setRevisionOfCopy(hash)
		return
	}
	areInsecure := p.warnIfOldPodsAreInsecure()
	if areInsecure {
		p.setRevisionOfCopy("")
		return
	}
	p.firstRollbackTarget = initial
	p.setRevisionOfCopy(hash)
}

// setRevisionOfCopy notes in the status which revision the copy of the old Pods has to run. An empty hash means no copy.
func (p *planner) setRevisionOfCopy(hash string) {
	if p.Status != nil && p.Status.RevisionHash != hash {
		p.Status.RevisionHash = hash
		p.Status.CopyTemplateHash = ""
	}
}

// problemsOfInitialRevision says why the operator cannot run the initial revision. Its template comes from a ReplicaSet,
// so the webhook has not validated it.
func (p *planner) problemsOfInitialRevision(sealErr error) []string {
	problems := slices.Clone(p.in.InitialRevision.Missing)
	if sealErr != nil {
		problems = append(problems, sealErr.Error())
	}
	if copies := len(p.in.InitialRevision.Config); copies > speccheck.MaxCopies {
		problems = append(problems, fmt.Sprintf(
			"it uses %d ConfigMaps and Secrets, but the operator can snapshot only %d; combine some of them", copies, speccheck.MaxCopies))
	}
	spec, _, _ := p.in.InitialSpec()
	spec.Written.Config = nil // it may name what only the candidate uses
	return append(problems, speccheck.Problems(spec)...)
}

// warnIfOldPodsAreInsecure reports whether the old Pods violate the Pod Security level of a policy. The operator only
// warns, because blocking the promotion would keep the insecure Pods running.
func (p *planner) warnIfOldPodsAreInsecure() bool {
	level, policy := approval.RequiresPodSecurity(p.in.Policies)
	spec, _, _ := p.in.InitialSpec()
	if level == "" || len(speccheck.InsecurePods(spec, level)) == 0 {
		return false
	}
	p.out.Warn("The adopted Pods do not meet the Pod Security level %s of policy %s, so the first promotion "+
		"has no rollback", level, policy).
		Advise("Change only the security settings in the first revision, and release other changes afterwards")
	return true
}

// A tool deletes a ConfigMap or Secret that the new manifests no longer have. Kubernetes then cannot replace an old Pod
// that uses it. restoreDeletedOriginals creates such an object again from its copy. The old ReplicaSets own the new
// object, so it ends with them.
func (p *planner) restoreDeletedOriginals() {
	var owners []effect.Ref
	for _, source := range p.in.Sources {
		for _, set := range source.ReplicaSets {
			owners = append(owners, effect.Ref{Kind: effect.ReplicaSet, Name: set.Name, UID: set.UID})
		}
	}
	for _, config := range p.in.InitialRevision.CopiesOfDeletedOriginals {
		switch {
		case len(owners) == 0:
		case strings.Contains(p.in.Release.Annotations[v1alpha2.NeverRestoreAnnotation], string(config.Kind)):
			p.out.Warn("%s %s was deleted, so Kubernetes cannot replace the adopted Pods. The operator does not restore it, "+
				"because the user who adopted them may not write it", config.Kind, config.Name).
				Advise("Recreate it, unless it was deleted on purpose")
		case p.in.CopyIsUsable(config):
			p.out.DoLater(effect.RestoreOriginal{ConfigSnapshot: config, Owners: owners})
			p.out.RecordWarningEvent(effect.EventConfigRestored, fmt.Sprintf(
				"%s %s was deleted, but the adopted Pods use it until the first promotion. The operator restores it from its snapshot",
				config.Kind, config.Name))
		}
	}
}

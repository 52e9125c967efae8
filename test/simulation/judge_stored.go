// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
)

// shown is what approvers read in a stored revision.
type shown struct {
	Workloads []v1alpha2.Workload
	Config    []v1alpha2.ConfigSnapshot
	Hooks     map[string]v1alpha2.JobSpec
	Adopted   *shown
}

// blueGreen returns the image of each blue/green workload.
func (r *shown) blueGreen() map[string]string {
	images := map[string]string{}
	for _, w := range r.Workloads {
		if w.Strategy == v1alpha2.BlueGreen {
			images[w.Name] = named(w.Template.Spec.Containers[0].Image)
		}
	}
	return images
}

// parts describes the content of each worker and CronJob.
func (r *shown) parts() map[key]string {
	parts := map[key]string{}
	for _, w := range r.Workloads {
		switch {
		case w.Strategy == v1alpha2.BlueGreen:
		case w.Kind == v1alpha2.Deployment:
			parts[partKey(kindDeployment, w.Name)] = workerLine(&w.Template, w.UpdateStrategy)
		case w.Kind == v1alpha2.CronJobKind:
			parts[partKey(kindCronJob, w.Name)] = cronJobLine(&w.CronJob)
		}
	}
	return parts
}

func storedName(digest string) string {
	return fmt.Sprintf("%s.countersign-revision-%.32s", releaseName, strings.TrimPrefix(digest, "sha256:"))
}

// digestIn returns the digest of the data. The model's API server does not encode it again.
func digestIn(r *appsv1.ControllerRevision) string {
	return fmt.Sprintf("sha256:%x", sha256.Sum256(r.Data.Raw))
}

// storedRevision returns the content behind a digest, or nil if no ControllerRevision has it.
func (s *sim) storedRevision(digest string) (content *shown) {
	k := key{kindRecord, types.NamespacedName{Namespace: namespace, Name: storedName(digest)}}
	if r, _ := s.server.get(k).(*appsv1.ControllerRevision); r != nil && digestIn(r) == digest {
		s.must(json.Unmarshal(r.Data.Raw, &content))
	}
	return content
}

// observeStored checks I1: the name of a stored revision follows from its data. The operator deletes neither the active
// revision nor the one that a rollback restores.
func (o *oracle) observeStored(r record) {
	switch rel := o.sim.release(); {
	case isController(r.actor):
	case !isOperator(r.actor):
		o.spoiled[r.key.Name] = true
	case r.after != nil:
		digest := digestIn(r.after.(*appsv1.ControllerRevision))
		if storedName(digest) != r.key.Name {
			o.sim.violate("I1", "%s has the content of %s", r.key, digest)
		}
		o.contents[digest] = o.sim.storedRevision(digest)
	case rel != nil && rel.DeletionTimestamp == nil:
		if digest := digestIn(r.before.(*appsv1.ControllerRevision)); digest == activeIn(rel) || digest == rel.Status.RollbackTarget() {
			o.sim.violate("I1", "the operator deletes %s, which stores the active or the previous revision", r.key)
		}
	}
}

// storedAsOffered checks I1: approvers can read what a digest stands for, and that is what runs after its promotion.
func (o *oracle) storedAsOffered(digest string) {
	content, offered := o.sim.storedRevision(digest), o.offered[digest]
	switch {
	case content == nil && !o.spoiled[storedName(digest)]:
		o.sim.violate("I1", "no ControllerRevision has the content of %s", digest)
	case content != nil && (!maps.Equal(content.blueGreen(), offered.blueGreen) || !maps.Equal(content.parts(), offered.parts)):
		o.sim.violate("I1", "%s stands for %v with %v, but approvers see %v with %v",
			digest, offered.blueGreen, offered.parts, content.blueGreen(), content.parts())
	}
}

// targetShown checks I1: the approvers of the first promotion saw its rollback target.
func (o *oracle) targetShown(c *commitment, target string) {
	approved, stored := o.sim.storedRevision(c.to.Digest), o.sim.storedRevision(target)
	if approved == nil || stored == nil {
		return // storedAsOffered has checked that somebody else deleted it
	}
	saw := approved.Adopted
	hasSameWorkloads := saw != nil && maps.Equal(saw.blueGreen(), stored.blueGreen()) && maps.Equal(saw.parts(), stored.parts())
	if !hasSameWorkloads || !slices.Equal(saw.Config, stored.Config) {
		o.sim.violate("I1", "the rollback target of epoch %d is %+v, but approvers saw %+v", c.epoch, stored, saw)
	}
}

// recordsAtRest checks that ControllerRevisions store what can become active and what people have yet to review, and nothing else.
func (s *sim) recordsAtRest(rel *v1alpha2.Release) {
	st, o := &rel.Status, s.oracle
	needed := []string{activeIn(rel), st.RollbackTarget()}
	if target := st.RollbackTarget(); target != "" && (o.promoted[target] == nil || target != o.free) {
		s.violate("I1", "%s is the rollback target, but is not the previous revision", target)
	}
	if c := st.Candidate; c != nil && c.Halted == nil && c.ObservedGeneration == rel.Generation {
		// The operator cannot compute a candidate without its Services, so it stores it only after the fix, and before the promotion.
		wasDenied := s.parts.denials.lifted["create ControllerRevision/"+storedName(c.Digest)]
		if !wasDenied || !slices.ContainsFunc(rel.Spec.Services, s.isLost) {
			needed = append(needed, c.Digest)
		}
	}
	for _, digest := range needed {
		if digest != "" {
			o.storedAsOffered(digest)
		}
	}
	kept := append(needed, onOffer(rel))
	if st.Active == nil {
		kept = append(kept, st.AdoptedDigest)
	}
	if st.RolledBack != nil {
		kept = append(kept, st.RolledBack.Digest)
	}
	for _, review := range st.BreakGlassReviews {
		kept = append(kept, review.Digest)
	}
	for _, r := range live[*appsv1.ControllerRevision](s, kindRecord, nil) {
		if !slices.Contains(kept, digestIn(r)) {
			s.violate("I17", "ControllerRevision %s stores no revision that the Release needs", r.Name)
		}
	}
}

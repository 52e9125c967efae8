// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package verification

import (
	"fmt"
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	. "github.com/countersign/countersign/internal/rollout/stagetest"
	"github.com/countersign/countersign/internal/rollout/world"
)

func enabledIn(digests ...string) func(*Case) {
	return func(p *Case) {
		for _, digest := range digests {
			p.StoredRevision(digest).Spec.PodRoleLabel = true
		}
	}
}

// withRoles leaves one Pod in each slot, which is named after that slot. It has the label from roles.
func withRoles(roles map[string]string) func(*Case) {
	return func(p *Case) {
		for name, instance := range map[string]*world.Instance{"blue": &p.Blue, "green": &p.Green, "mail": p.Instance(mail)} {
			if len(instance.Pods) > 0 {
				instance.Pods = []world.Pod{{Name: name, ContentHash: instance.RevisionHash, Role: roles[name]}}
			}
		}
	}
}

func TestRolePatches(t *testing.T) {
	type roles = map[string]string
	labeled := withRoles(roles{"blue": "active", "mail": "active"})
	unlabeled := withRoles(nil)
	previous := All(WithPrevious, ReplacedStored)
	withoutMail := func(p *Case) { p.Revisions[0].Stored.Workloads = p.Revisions[0].Stored.Workloads[:1] }
	startedEarly := All(withoutMail, WithCandidate, func(p *Case) { p.Status.Candidate.StartedWorkloads = []string{"mail"} })
	rolledBack := func(p *Case) { p.Status.Candidate.Halted = &v1alpha2.HaltedStatus{Reason: v1alpha2.ReasonRolledBack} }
	terminating := func(p *Case) {
		p.Blue.Pods[0].Terminating = true
		p.Green.Pods[0].Terminating = true
	}
	promoted := All(previous, enabledIn("d0", "d1"), withRoles(roles{"blue": "candidate", "green": "active", "mail": "active"}))

	for _, row := range []Row{
		{"no revision enables it", All(WithCandidate, unlabeled), NoEffect},
		{"new Pods", All(enabledIn("d1"), unlabeled), "mail=active blue=active"},
		{"a quiet world", All(enabledIn("d1"), labeled), NoEffect},
		{"only the candidate enables it", All(WithCandidate, enabledIn("d2"), unlabeled), "green=candidate"},
		{"sec/990 the candidate disables it", All(WithCandidate, enabledIn("d1"), labeled), NoEffect},
		{"the active revision disables it", withRoles(roles{"mail": "active"}), "mail="},
		{"the demotion comes first", promoted, "green=previous blue=active"},
		{"terminating Pods are only demoted", All(promoted, terminating), "green=previous"},
		{"a switch is patching the Services", All(promoted, Promoting), NoEffect},
		{"a replaced Pod of the previous revision", All(previous, enabledIn("d0"), unlabeled), "green=previous"},
		{"an aborted candidate", All(WithCandidate, Aborted, enabledIn("d2"), unlabeled), "green=candidate"},
		{"a rollback", All(WithCandidate, rolledBack, enabledIn("d2"), withRoles(roles{"green": "active"})), "green=previous"},
		{"a withdrawn candidate", All(WithCandidate, NoCandidate, withRoles(roles{"green": "candidate"})), "green=previous"},
		{"started early", All(startedEarly, enabledIn("d2"), unlabeled), "mail=candidate green=candidate"},
		{"sec/990 started early and withdrawn", All(withoutMail, enabledIn("d1"), withRoles(roles{"blue": "active", "mail": "candidate"})),
			"mail=previous"},
		{"the active revision is lost", All(NothingStored, noMailService, labeled), NoEffect},
		{"the Pods serve for a deleted Release", All(NoActive, labeled), NoEffect},
		{"the status is outdated", All(promoted, statusIsOlder), NoEffect},
	} {
		t.Run(row.Name, func(t *testing.T) {
			p := Stable()
			All(withMail, row.Given)(p)
			var patches []string
			for _, action := range verify(p.Commit()).out.LastActions {
				patch := action.(effect.SetPodRole)
				patches = append(patches, patch.Name+"="+patch.Role)
			}
			if got := strings.Join(patches, " "); got != row.Want {
				t.Errorf("got %q, want %q", got, row.Want)
			}
		})
	}
}

func TestRolePatchesAreLimited(t *testing.T) {
	p := Stable()
	All(ActiveStored, enabledIn("d1"))(p)
	for i := range 1000 {
		p.Blue.Pods = append(p.Blue.Pods, world.Pod{Name: fmt.Sprint("more-", i), ContentHash: p.Blue.RevisionHash})
	}
	if got := len(verify(p.Commit()).out.LastActions); got != maxRolePatches {
		t.Errorf("one decision has %d patches, want %d", got, maxRolePatches)
	}
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"slices"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout"
	"github.com/countersign/countersign/internal/rollout/effect"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// applies changes the image in the spec, and waits until the operator has acted on it.
func (w *model) applies(image string) {
	w.t.Helper()
	w.edit(image)
	w.run()
	w.pass(10 * time.Second)
}

func (w *model) wantsReverted(digest string) {
	w.t.Helper()
	st := w.rel.Status
	if h := st.History[0]; st.Active.Digest != digest || st.Candidate != nil || h.Reason != v1alpha2.SwitchRollback || h.Request != v1alpha2.ByApply || h.RequestedBy != "" {
		w.t.Fatalf("want a rollback by an apply to %s, but the last switch is %+v, and the candidate is %+v", digest, h, st.Candidate)
	}
	w.wantsTraffic(st.Active.Color)
	w.wantsCondition(v1alpha2.ConditionReleased, metav1.ConditionTrue, v1alpha2.ReasonServing)
}

// wantsApprovalFor applies an image, which must become an ordinary candidate.
func (w *model) wantsApprovalFor(image string) {
	w.t.Helper()
	epoch := w.rel.Status.Epoch
	w.applies(image)
	w.pass(600 * time.Second)
	w.wants(v1alpha2.PhaseAwaitingApproval)
	if w.rel.Status.Epoch != epoch {
		w.t.Errorf("traffic moved: %+v", w.rel.Status.Switch)
	}
}

func TestApplyOfTheRollbackTarget(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"it is a rollback during the observation": func(t *testing.T) {
			w := secondObserved(t)
			target := w.rel.Status.Previous.Digest
			w.applies("v1")
			w.wantsReverted(target)
			w.wantsNoNotice(effect.EventCandidateDetected)
		},
		"the status records it at once, and is not ready before the switch": func(t *testing.T) {
			w := secondObserved(t)
			w.pass(time.Minute)
			w.edit("v1")
			seen := w.observe()
			if _, postponed := rollout.Postpone(&seen, rollout.Decide(seen)); postponed {
				t.Error("the status is postponed")
			}
			w.run()
			w.wantsReady(metav1.ConditionFalse, v1alpha2.ReasonProgressing)
			w.wantsWaiting("the rollback to the previous revision")
		},
		"it restores the stored revision after a candidate has used its color": func(t *testing.T) {
			w, target := replaced(t)
			w.applies("v2")
			w.wantsReverted(target)
		},
		"it replaces a waiting candidate": func(t *testing.T) {
			w, _, target := third(t)
			w.wantsApprovalFor("v4")
			w.applies("v2")
			w.wantsReverted(target)
		},
		"it needs no ControllerRevision while the previous revision runs": func(t *testing.T) {
			w := secondObserved(t)
			clear(w.records)
			target := w.rel.Status.Previous.Digest
			w.applies("v1")
			w.wantsReverted(target)
		},
		"it works while the Release is paused": func(t *testing.T) {
			w, _, target := third(t)
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Paused = true })
			w.applies("v2")
			w.wantsReverted(target)
		},
		"a ConfigMap that changes back is a rollback with the old copy": func(t *testing.T) {
			w, target := reconfigured(t)
			w.config[settings] = "sha256:s1"
			w.run()
			w.pass(10 * time.Second)
			w.wantsReverted(target.Digest)
			if got := w.rel.Status.Active.Config; !slices.Equal(got, target.Config) {
				t.Errorf("the copies are %+v, want %+v", got, target.Config)
			}
		},
		"a slow helm rollback, whose ConfigMap comes first, keeps the previous Pods": func(t *testing.T) {
			w := stable(t, withConfig, withAdopted, withSameTemplate)
			first, target := w.rel.Spec.Template, w.rel.Status.Active.Digest
			w.config[settings], w.rel.Spec.Template = "sha256:s2", configured("v2")
			w.run()
			w.approveBoth()
			w.run()
			w.pass(600 * time.Second)
			w.wantsTraffic(green)
			w.config[settings] = "sha256:s1"
			w.step()
			w.now = w.now.Add(20 * time.Second)
			w.step()
			if w.rel.Status.Previous == nil {
				t.Fatal("the candidate has replaced the previous revision")
			}
			w.rel.Spec.Template = first
			w.step()
			w.now = w.now.Add(3 * time.Second)
			w.run()
			w.wantsReverted(target)
		},
		"an apply that only passes through the target is no rollback": func(t *testing.T) {
			w, _ := reconfigured(t)
			w.config[settings] = "sha256:s1"
			w.run()
			w.pass(500 * time.Millisecond)
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Template = configured("v3") })
			w.run()
			w.pass(10 * time.Second)
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.wantsTraffic(green)
		},
		"an abort stops it": func(t *testing.T) {
			w, _, _ := third(t)
			w.edit("v2")
			w.run()
			w.rel.Annotations = map[string]string{v1alpha2.AbortAnnotation: w.rel.Status.Candidate.Name()}
			w.run()
			w.pass(10 * time.Second)
			w.wants(v1alpha2.PhaseAborted)
			w.wantsTraffic(blue)
		},
	})
}

// reconfigured is a world whose second revision, in green, differs from the first one only in a ConfigMap.
func reconfigured(t *testing.T) (w *model, first v1alpha2.RevisionStatus) {
	t.Helper()
	w = stable(t, withConfig)
	first = w.rel.Status.Active.RevisionStatus
	w.config[settings] = "sha256:s2"
	w.run()
	w.pass(10 * time.Second)
	w.approveBoth()
	w.run()
	w.pass(600 * time.Second)
	w.wantsTraffic(green)
	return w, first
}

func TestApplyThatIsNoRollback(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"sec/52 an older revision needs approval": func(t *testing.T) {
			w, _, _ := third(t)
			w.wantsApprovalFor("v1")
		},
		"a rollback frees no older revision": func(t *testing.T) {
			w, _, _ := third(t)
			w.applies("v2")
			w.wantsApprovalFor("v1")
		},
		"a second helm rollback does not undo the first": func(t *testing.T) {
			w, _, _ := third(t)
			w.applies("v2")
			w.wantsApprovalFor("v3")
		},
		"after a requested rollback, the active revision only drops the candidate": func(t *testing.T) {
			w, _, target := third(t)
			w.askRollbackTo(target, "olga")
			w.run()
			w.applies("v3") // Git still has it
			w.wantsStalled(v1alpha2.ReasonRolledBack, "olga")
			epoch := w.rel.Status.Epoch
			w.applies("v2")
			if st := w.rel.Status; st.Candidate != nil || st.Epoch != epoch || st.Active.Digest != target {
				t.Errorf("the candidate is %+v, and the last switch is %+v", st.Candidate, st.Switch)
			}
			w.wantsApprovalFor("v3")
		},
		"an irreversible revision needs a confirmation": func(t *testing.T) {
			w := stable(t)
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Irreversible = true })
			w.release("v2")
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Irreversible = false })
			w.wantsApprovalFor("v1")
		},
		"a sync does not restore a failed revision that a fix has replaced": func(t *testing.T) {
			w := secondObserved(t)
			w.pass(600 * time.Second)
			w.rel.Status.Active.Failed = "No Pod of green is ready"
			w.release("fix")
			w.wantsApprovalFor("v2")
		},
	})
}

// forward makes an apply of the previous revision an ordinary candidate, by marking the active one as irreversible.
func (w *model) forward() { w.rel.Status.Active.Irreversible = true }

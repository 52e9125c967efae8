// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/rollout"
	"github.com/countersign/countersign/internal/rollout/effect"
)

// transition is a change of one field of the spec.
type transition struct {
	change func(*v1alpha2.ReleaseSpec)
	// revision is true when the change creates a candidate that people must approve.
	// Otherwise it takes effect at once, without approval.
	revision bool
	// seen reports whether the changed world differs, apart from its records.
	seen func(*model) bool
}

// transitions has one for every field. A field without one fails the test.
func transitions() map[string]transition {
	active := func(is func(*v1alpha2.ActiveStatus) bool) func(*model) bool {
		return func(w *model) bool { return is(w.rel.Status.Active) }
	}
	released := active(func(a *v1alpha2.ActiveStatus) bool { return a.RevisionNumber == 2 })
	return map[string]transition{
		"replicas":        {func(s *v1alpha2.ReleaseSpec) { s.Replicas = ptr(int32(5)) }, false, func(w *model) bool { return w.serves().replicas == 5 }},
		"previewReplicas": {func(s *v1alpha2.ReleaseSpec) { s.PreviewReplicas = ptr(int32(1)) }, false, (*model).wouldPreview},
		"template": {func(s *v1alpha2.ReleaseSpec) { s.Template = template("v2") }, true, func(w *model) bool {
			return w.image(w.rel.Status.Active.Color) == "v2"
		}},
		"services": {func(s *v1alpha2.ReleaseSpec) {
			s.Services = []v1alpha2.ServiceRef{{Name: "shop", PreviewName: "next", Ports: []int32{80}}}
		}, true, func(w *model) bool {
			return w.services["next"] != nil && len(w.rel.Status.Active.Services[0].Ports) == 1
		}},
		"config": {func(s *v1alpha2.ReleaseSpec) { s.Config = &v1alpha2.ConfigSpec{Live: []v1alpha2.ConfigRef{settings}} }, true, released},
		"checks": {func(s *v1alpha2.ReleaseSpec) {
			s.Checks = &v1alpha2.Checks{PostPromotion: []v1alpha2.Check{check("live")}}
		}, true, active(func(a *v1alpha2.ActiveStatus) bool { return len(a.PostPromotion) == 1 })},
		"prePromotionJobs": {func(s *v1alpha2.ReleaseSpec) { s.PrePromotionJobs = stepsNamed("migrate") }, true, func(w *model) bool {
			return len(w.records[revision.ObjectName("shop", w.rel.Status.Active.Digest)].Stored.Spec.PrePromotionJobs) == 1
		}},

		"minReadySeconds":         {func(s *v1alpha2.ReleaseSpec) { s.MinReadySeconds = 7 }, true, released},
		"observationSeconds":      {func(s *v1alpha2.ReleaseSpec) { s.ObservationSeconds = 7 }, true, active(func(a *v1alpha2.ActiveStatus) bool { return a.ObservationSeconds == 7 })},
		"overlapSeconds":          {func(s *v1alpha2.ReleaseSpec) { s.OverlapSeconds = 7 }, true, active(func(a *v1alpha2.ActiveStatus) bool { return a.OverlapSeconds == 7 })},
		"scaleDownDelaySeconds":   {func(s *v1alpha2.ReleaseSpec) { s.ScaleDownDelaySeconds = ptr(int32(7)) }, true, active(func(a *v1alpha2.ActiveStatus) bool { return a.ScaleDownDelaySeconds == 7 })},
		"progressDeadlineSeconds": {func(s *v1alpha2.ReleaseSpec) { s.ProgressDeadlineSeconds = 70 }, true, released},
		"readinessGraceSeconds":   {func(s *v1alpha2.ReleaseSpec) { s.ReadinessGraceSeconds = ptr(int32(7)) }, true, active(func(a *v1alpha2.ActiveStatus) bool { return a.ReadinessGraceSeconds == 7 })},
		"workloads": {func(s *v1alpha2.ReleaseSpec) { list(s, mailRef, invoicesRef) }, true, func(w *model) bool {
			return w.parts.objects[mail] != nil && w.parts.objects[invoices] != nil
		}},
		"strategy": {func(s *v1alpha2.ReleaseSpec) { s.Strategy = v1alpha2.InPlace }, true, func(w *model) bool {
			return w.services["shop"].selector[v1alpha2.InPlaceLabel] == "shop"
		}},
		"startBeforeApproval": {startsEarly, true, func(w *model) bool {
			return w.records[revision.ObjectName("shop", w.rel.Status.Active.Digest)].Stored.Workloads[0].StartBeforeApproval
		}},
		"immediateHooks":   {func(s *v1alpha2.ReleaseSpec) { s.ImmediateHooks = []string{"backup"} }, true, released},
		"keepPreviousPods": {func(s *v1alpha2.ReleaseSpec) { s.KeepPreviousPods = true }, true, released},
		"irreversible":     {func(s *v1alpha2.ReleaseSpec) { s.Irreversible = true }, true, active(func(a *v1alpha2.ActiveStatus) bool { return a.Irreversible })},
		"abortScaleDownDelaySeconds": {func(s *v1alpha2.ReleaseSpec) { s.AbortScaleDownDelaySeconds = ptr(int32(60)) }, false, func(w *model) bool {
			s := w.observe() // with an aborted candidate that still runs
			idle := s.Release.Status.Active.Color.Other()
			s.RevisionHash = "aborted"
			running := *deploymentIn(s, idle.Other())
			running.Slot.Color = idle
			*deploymentIn(s, idle) = running
			s.Release.Status.Candidate = &v1alpha2.CandidateStatus{Color: idle, RevisionHash: "aborted", Halted: &v1alpha2.HaltedStatus{Time: metav1.NewTime(w.now)}}
			return rollout.Decide(s).WakeAt.Equal(w.now.Add(time.Minute))
		}},
		"revisionServices": {func(s *v1alpha2.ReleaseSpec) { s.RevisionServices = true }, true, func(w *model) bool {
			return len(w.serves().template.Spec.HostAliases) == 1
		}},
		"podRoleLabel": {func(s *v1alpha2.ReleaseSpec) { s.PodRoleLabel = true }, true, func(w *model) bool {
			return deploymentIn(w.observe(), w.rel.Status.Active.Color).Pods[0].Role == v1alpha2.RoleActive
		}},
		"paused": {func(s *v1alpha2.ReleaseSpec) { s.Paused = true }, false, func(w *model) bool { return w.condition(v1alpha2.ConditionPaused).Status == "True" }},
	}
}

// wouldPreview reports whether a new revision would start with one Pod.
func (w *model) wouldPreview() bool {
	s := w.observe()
	s.RevisionHash, s.SpecHash = "other", "other"
	return slices.ContainsFunc(rollout.Decide(s).Actions, func(a effect.Action) bool {
		m, is := a.(effect.ApplyDeployment)
		return is && m.Replicas == 1
	})
}

// serves returns the active color.
func (w *model) serves() *color { return w.colors[w.rel.Status.Active.Color] }

// fields of the spec as people write them.
func fields() (names []string) {
	spec := reflect.TypeFor[v1alpha2.ReleaseSpec]()
	for i := range spec.NumField() {
		if name, _, _ := strings.Cut(spec.Field(i).Tag.Get("json"), ","); name != "-" {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// TestTransitions changes each field of a stable Release, and reverts
// the change. The world must be the same as before, apart from its records.
func TestTransitions(t *testing.T) {
	all := transitions()
	if want := slices.Sorted(maps.Keys(all)); !slices.Equal(fields(), want) {
		t.Fatalf("the spec has the fields %q, and there are transitions of %q", fields(), want)
	}
	for name, tr := range all {
		t.Run(name, func(t *testing.T) {
			w := stable(t)
			w.pass(2 * time.Hour)
			before, spec := w.picture(), *w.rel.Spec.DeepCopy()
			w.become(tr, func(s *v1alpha2.ReleaseSpec) { tr.change(s) })
			if !tr.seen(w) {
				t.Errorf("the change is not to be seen: %s", w.picture())
			}
			if tr.revision {
				w.forward()
			}
			w.become(tr, func(s *v1alpha2.ReleaseSpec) { *s = spec })
			if tr.seen(w) {
				t.Error("the change is still to be seen after it was changed back")
			}
			if after := w.picture(); after != before {
				t.Errorf("changed and changed back, it is another world:\n%s\nand was\n%s", after, before)
			}
		})
	}
}

// become completes a change, with every approval that it needs.
func (w *model) become(tr transition, change func(*v1alpha2.ReleaseSpec)) {
	w.t.Helper()
	epoch := w.rel.Status.Epoch
	w.respec(change)
	w.run()
	if asked := w.rel.Status.Candidate != nil; asked != tr.revision {
		w.t.Fatalf("people are asked: %t, want %t", asked, tr.revision)
	}
	if tr.revision {
		w.approve("bob")
		w.approve("carol")
		w.run()
		for _, job := range w.rel.Spec.PrePromotionJobs {
			w.finish(job.Name)
		}
	}
	w.pass(3 * time.Hour)
	if switched := w.rel.Status.Epoch != epoch; switched != tr.revision {
		w.t.Errorf("traffic was switched: %t, want %t; it waits for %s", switched, tr.revision, w.rel.Status.WaitingFor)
	}
}

// picture describes the active revision and the existing objects, without color names and
// counters.
func (w *model) picture() string {
	a, out := w.rel.Status.Active, &strings.Builder{}
	revision := a.RevisionStatus
	revision.Color, revision.Digest, revision.RevisionNumber = "", "", 0
	fmt.Fprintf(out, "%s %s\n%+v\n", w.rel.Status.Phase, w.rel.Status.WaitingFor, revision)
	for _, c := range []v1alpha2.Color{a.Color, a.Color.Other()} {
		m := w.colors[c]
		fmt.Fprintf(out, "active=%t: %d Pods", c == a.Color, m.replicas)
		if c == a.Color {
			fmt.Fprintf(out, " of %+v", m.template)
		}
		fmt.Fprintln(out)
	}
	for _, name := range slices.Sorted(maps.Keys(w.services)) {
		svc := w.services[name]
		fmt.Fprintf(out, "%s: preview=%t active=%t %v\n", name, svc.preview, svc.selector[v1alpha2.ColorLabel] == string(a.Color), svc.ports)
	}
	for _, c := range w.rel.Status.Conditions {
		fmt.Fprintf(out, "%s=%s %s\n", c.Type, c.Status, c.Reason)
	}
	return out.String()
}

// TestTransitionsAreDocumented: the page lists exactly the fields that need no approval.
func TestTransitionsAreDocumented(t *testing.T) {
	raw, err := os.ReadFile("../../docs/user-guide/releases.md")
	if err != nil {
		t.Fatal(err)
	}
	for name, tr := range transitions() {
		if listed := strings.Contains(string(raw), "\n| `"+name+"` | "); listed == tr.revision {
			t.Errorf("field %s: needs approval: %t, but docs/user-guide/releases.md lists it as needing none: %t", name, tr.revision, listed)
		}
	}
}

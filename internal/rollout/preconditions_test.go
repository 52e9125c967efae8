// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

// ticketServer answers each run at once. says is Passed, Failed, or Inconclusive for no answer.
type ticketServer struct {
	templates map[string]*v1alpha2.CheckTemplate
	says      v1alpha2.CheckState
}

// lifetimeOfYes follows from the defaults of a CheckTemplate.
const lifetimeOfYes = 70 * time.Second

func (w *model) askTicketServer(run effect.CheckRun) world.CheckResult {
	result := world.CheckResult{Stage: run.Stage, Name: run.Check.Name, Digest: run.Digest, Version: run.Version, State: w.tickets.says}
	result.Answer = run.Result(&world.World{Operator: world.Operator{CheckResults: w.results}}).Answer
	if result.State == v1alpha2.CheckInconclusive {
		result.Message = "the server did not respond in time"
		return result
	}
	result.Answer = world.Answer{Yes: result.State == v1alpha2.CheckPassed, Time: w.now, Shows: "CHG-1"}
	return result
}

func expiryOfEachYes(s world.World, digest string) map[string]time.Time {
	expiry := map[string]time.Time{}
	for _, result := range s.CheckResults {
		if result.Stage == effect.StagePrecondition && result.Digest == digest && result.Answer.Yes {
			expiry[result.Name] = result.Answer.Time.Add(lifetimeOfYes)
		}
	}
	return expiry
}

func (w *model) editTicketTemplate(passes string) {
	w.tickets.templates = map[string]*v1alpha2.CheckTemplate{"ticket": {
		ObjectMeta: metav1.ObjectMeta{Name: "ticket"},
		Spec:       v1alpha2.CheckTemplateSpec{API: &v1alpha2.APICheck{Passes: passes}},
	}}
}

// requireTicket adds a precondition that says no.
func requireTicket(w *model) {
	w.editTicketTemplate("answer.approved")
	w.policy(func(p *approval.Policy) { p.Preconditions = []string{"ticket"} })
	w.tickets.says = v1alpha2.CheckFailed
}

func (w *model) ticketSays(state v1alpha2.CheckState) {
	w.t.Helper()
	w.tickets.says = state
	w.probe(w.last.Checks)
	w.run()
}

// awaitingTicket has a candidate with all votes in green.
func awaitingTicket(t *testing.T, changes ...func(*model)) *model {
	w := stable(t, withChecks, onCall)
	requireTicket(w)
	for _, change := range changes {
		change(w)
	}
	w.release("v2")
	w.wantsTraffic(blue)
	return w
}

// startingAfterYes has a candidate whose Pods have started after a yes, and whose check still runs.
func startingAfterYes(t *testing.T) *model {
	w := awaitingTicket(t, func(w *model) { w.rel.Spec.PreviewReplicas = ptr(int32(0)) })
	w.wantsReplicas(green, 0)
	w.outcomes["smoke"] = v1alpha2.CheckRunning
	w.ticketSays(v1alpha2.CheckPassed)
	w.wantsReplicas(green, 3)
	return w
}

func TestPreconditions(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"the candidate waits, and keeps its votes": func(t *testing.T) {
			w := awaitingTicket(t)
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.wantsWaiting("precondition ticket to pass")
			w.wantsCondition(v1alpha2.ConditionApproved, metav1.ConditionFalse, v1alpha2.ReasonPreconditionNotMet)
			w.ticketSays(v1alpha2.CheckInconclusive)
			w.pass(time.Hour) // longer than the progress deadline
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.ticketSays(v1alpha2.CheckPassed)
			w.wantsTraffic(green)
		},
		"a migration waits too": func(t *testing.T) {
			w := withSteps(t, requireTicket)
			w.approve("bob")
			w.run()
			w.wantsSteps("", 0)
			w.ticketSays(v1alpha2.CheckPassed)
			w.ticketSays(v1alpha2.CheckFailed)
			w.finish("migrate")
			w.wantsSteps("migrate=Succeeded", 1)
		},
		"also where a policy needs no approval": func(t *testing.T) {
			w := stable(t)
			requireTicket(w)
			w.policy(func(p *approval.Policy) { p.Rules, p.WithoutApproval = nil, true })
			w.edit("v2")
			w.run()
			w.wantsWaiting("precondition ticket to pass")
			w.ticketSays(v1alpha2.CheckPassed)
			w.wantsTraffic(green)
		},
		"a yes replaces no approver, and expires": func(t *testing.T) {
			w := stable(t)
			requireTicket(w)
			w.edit("v2")
			w.ticketSays(v1alpha2.CheckPassed)
			w.wantsTraffic(blue)
			w.ticketSays(v1alpha2.CheckInconclusive)
			w.pass(lifetimeOfYes)
			w.approve("bob")
			w.run()
			w.wantsTraffic(blue)
		},
		"a yes to an earlier question does not count": func(t *testing.T) {
			w := stable(t)
			requireTicket(w)
			w.edit("v2")
			w.ticketSays(v1alpha2.CheckPassed)
			w.editTicketTemplate("answer.reallyApproved")
			w.approve("bob")
			w.ticketSays(v1alpha2.CheckFailed)
			w.wantsTraffic(blue)
		},
		"a missing CheckTemplate is no yes": func(t *testing.T) {
			w := awaitingTicket(t)
			w.tickets.templates = nil
			w.ticketSays(v1alpha2.CheckPassed)
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.wantsTraffic(blue)
		},
		"break-glass passes it": func(t *testing.T) {
			w := awaitingTicket(t)
			w.breakGlass()
			w.run()
			w.wantsTraffic(green)
		},
		"a rollback ignores it": func(t *testing.T) {
			w := awaitingTicket(t)
			w.ticketSays(v1alpha2.CheckPassed)
			w.tickets.says = v1alpha2.CheckFailed
			w.requestRollbackAsOlga()
			w.wantsTraffic(blue)
		},
		"one lost answer stops no Pod": func(t *testing.T) {
			w := startingAfterYes(t)
			w.ticketSays(v1alpha2.CheckInconclusive)
			w.pass(lifetimeOfYes - time.Second)
			w.wantsReplicas(green, 3)
			w.pass(time.Second)
			w.wantsReplicas(green, 0)
		},
		"a no stops them at once": func(t *testing.T) {
			w := startingAfterYes(t)
			w.ticketSays(v1alpha2.CheckFailed)
			w.wantsReplicas(green, 0)
		},
		"a new leader keeps the Pods, but promotes only after its own yes": func(t *testing.T) {
			w := startingAfterYes(t)
			w.restartOperator(time.Second)
			w.tickets.says = v1alpha2.CheckInconclusive
			delete(w.outcomes, "smoke")
			w.run()
			w.wantsReplicas(green, 3)
			w.wantsTraffic(blue)
			w.ticketSays(v1alpha2.CheckPassed)
			w.wantsTraffic(green)
		},
	})
}

func TestPassedImages(t *testing.T) {
	wantsPassed := func(w *model, versions ...string) {
		w.t.Helper()
		var want []string
		for _, version := range versions {
			want = append(want, fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(version))))
		}
		slices.Sort(want)
		if got := slices.Sorted(maps.Keys(w.rel.Status.PassedImages)); !slices.Equal(got, want) {
			w.t.Errorf("the passed images are %v, want those of %v", got, versions)
		}
	}
	scenarios(t, map[string]func(*testing.T){
		"an image passes at the end of its observation, until a rollback": func(t *testing.T) {
			w := secondObserved(t, withChecks)
			wantsPassed(w, "v1")
			w.pass(world.Seconds(w.rel.Spec.ObservationSeconds))
			wantsPassed(w, "v1", "v2")
			w.requestRollbackAsOlga()
			w.pass(time.Hour)
			wantsPassed(w, "v1")
		},
		"an image that a revision only names has not served": func(t *testing.T) {
			w := stable(t)
			unused := template("v4").Spec.Containers[0].Image
			w.edit("v2")
			w.rel.Spec.Template.Spec.Volumes = []corev1.Volume{{Name: "unused", VolumeSource: corev1.VolumeSource{
				Image: &corev1.ImageVolumeSource{Reference: unused},
			}}}
			w.run()
			w.approve("bob")
			w.run()
			w.pass(time.Hour)
			wantsPassed(w, "v1", "v2", "v4")
			for digest, image := range w.rel.Status.PassedImages {
				if image.Served == strings.HasSuffix(unused, digest) {
					t.Errorf("%s is %+v", digest, image)
				}
			}

			w.release("v4")
			w.pass(time.Hour)
			w.requestRollbackAsOlga()
			w.pass(time.Hour)
			if _, digest, _ := strings.Cut(unused, "@"); w.rel.Status.RolledBack == nil || w.rel.Status.PassedImages[digest].Served {
				t.Errorf("after its rollback, the image is %+v", w.rel.Status.PassedImages[digest])
			}
		},
		"a busy staging remembers more than its history": func(t *testing.T) {
			w := stable(t)
			versions := []string{"v1", "v2", "v3", "v4", "v5", "v6", "v7"}
			for _, version := range versions[1:] {
				w.release(version)
				w.pass(time.Hour)
			}
			wantsPassed(w, versions...)
		},
		"an observation without a result passes nothing": func(t *testing.T) {
			w := secondObserved(t, withChecks)
			w.outcomes[w.rel.Status.Active.PostPromotion[0].Name] = v1alpha2.CheckInconclusive
			w.edit("v3")
			w.run()
			w.pass(time.Hour)
			if !w.rel.Status.Active.EndedEarly {
				t.Fatalf("the observation is %+v", w.rel.Status.Active)
			}
			wantsPassed(w, "v1")
		},
	})
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/rollout"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/health"
	"github.com/countersign/countersign/internal/rollout/status"
	"github.com/countersign/countersign/internal/rollout/world"
)

// withReadinessProbe gives each revision an HTTP readiness probe.
func withReadinessProbe(w *model) {
	w.named = func(image string) corev1.PodTemplateSpec {
		pod := template(image)
		pod.Spec.Containers[0].ReadinessProbe = &corev1.Probe{ProbeHandler: corev1.ProbeHandler{
			HTTPGet: &corev1.HTTPGetAction{Path: "/readyz", Port: intstr.FromString("http")},
		}}
		return pod
	}
	w.rel.Spec.Template = w.named("v1")
}

// restartOperator stops the operator for some time. The new process remembers nothing.
func (w *model) restartOperator(after time.Duration) {
	w.now = w.now.Add(after)
	w.since, w.results = w.now, nil
	clear(w.written)
}

func TestPreviousRevisionFailsBeforeTheSwitch(t *testing.T) {
	startCandidate := func(w *model) { w.edit("v2") }
	failCheck := func(w *model) { w.sick[blue] = world.WrongAnswer }
	for name, c := range map[string]struct {
		steps []func(*model)
		want  v1alpha2.Color
	}{
		"it failed before the candidate started, so it is worse": {[]func(*model){failCheck, startCandidate}, green},
		"it failed afterward, so the candidate is the suspect":   {[]func(*model){startCandidate, failCheck}, blue},
	} {
		t.Run(name, func(t *testing.T) {
			w := newModel(t, withChecks)
			w.release("v1")
			for _, step := range c.steps {
				step(w)
				w.run()
				w.pass(10 * time.Second)
			}
			w.approve("bob")
			w.run()
			w.wantsTraffic(green)

			w.sick[green] = world.WrongAnswer
			w.run()
			w.pass(health.SharedFailureLimit)
			w.wantsTraffic(c.want)
		})
	}
}

func TestRollbackGoesToSomethingBetter(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"a hiccup does not move the traffic to a broken revision": func(t *testing.T) {
			w := secondObserved(t, withChecks)
			w.sick[blue] = world.WrongAnswer
			w.run()
			w.pass(300 * time.Second)
			w.wantsNotice("PreviousUnhealthy")
			w.sick[green] = world.WrongAnswer
			w.run()
			w.wantsTraffic(green)
			w.wantsStalled(v1alpha2.ReasonRollbackImpossible, "while the previous revision is worse. Check live failed")
			w.wantsCondition(v1alpha2.ConditionAvailable, metav1.ConditionFalse, v1alpha2.ReasonCheckFailed)
			delete(w.sick, green)
			w.run()
			w.wantsReady(metav1.ConditionTrue, v1alpha2.ReasonServing)
			w.pass(599 * time.Second) // the observation begins again
			w.wants(v1alpha2.PhaseObserving)
			w.pass(time.Second)
			w.wants(v1alpha2.PhaseStable)
		},
		"if both revisions keep failing, the new one is the suspect": func(t *testing.T) {
			w := secondObserved(t, withChecks)
			w.sick[blue] = world.WrongAnswer
			w.sick[green] = world.WrongAnswer
			w.run()
			w.pass(119 * time.Second)
			w.wantsTraffic(green)
			w.pass(time.Second)
			w.wantsTraffic(blue)
			if message := w.rel.Status.RolledBack.Evidence.Message; !strings.Contains(message, "The cause is uncertain") {
				t.Errorf("the evidence says %q", message)
			}
		},
		"a previous revision without checks gets those of the active one, leniently": func(t *testing.T) {
			w := stable(t)
			withChecks(w)
			w.rel.Spec.Checks.PostPromotion[0].HTTP.BodyContains = "v2"
			w.release("v2")
			i := slices.IndexFunc(w.last.Checks, func(r effect.CheckRun) bool { return r.Stage == effect.StagePrevious })
			if got := w.last.Checks[i].Check.HTTP; got.BodyContains != "" || fmt.Sprint(got.Statuses) != "[100-499]" {
				t.Errorf("the previous revision gets the check %+v", got)
			}
			w.sick[blue], w.sick[green] = world.WrongAnswer, world.WrongAnswer
			w.run()
			w.wantsTraffic(green)
		},
		"the readiness probe shows a broken dependency before Kubernetes does": func(t *testing.T) {
			w := secondObserved(t, withReadinessProbe)
			w.sick[blue] = world.WrongAnswer
			w.run()
			w.colors[green].missing = 3
			w.run()
			w.wantsTraffic(green)
		},
		"one ready Pod of the previous revision is enough": func(t *testing.T) {
			w := secondObserved(t, withChecks)
			w.colors[blue].missing = 3
			w.colors[blue].starting = w.now
			w.sick[green] = world.WrongAnswer
			w.run()
			w.wantsStalled(v1alpha2.ReasonRollbackImpossible, "has no ready Pod")
			w.wantsReplicas(green, 3)
			w.colors[blue].missing = 2
			w.run()
			w.wantsTraffic(blue)
		},
		"a new process asks the previous revision first": func(t *testing.T) {
			w := secondObserved(t, withChecks)
			w.restartOperator(time.Minute)
			w.colors[green].missing, w.sick[blue] = 3, world.WrongAnswer
			w.run()
			w.wantsTraffic(green)
		},
		"a timeout is a failure if the previous revision answers": func(t *testing.T) {
			w := secondObserved(t, withChecks)
			w.sick[green] = world.NoAnswer
			w.run()
			w.wantsTraffic(blue)
		},
		"a person's request is carried out, with a warning": func(t *testing.T) {
			w := secondObserved(t, withChecks)
			w.sick[blue] = world.WrongAnswer
			w.run()
			w.askRollback("olga")
			w.step()
			if n := w.last.Events[0]; !n.Warning || !strings.Contains(n.Message, "although it is not healthy. Check live failed") {
				t.Errorf("the event is %+v", n)
			}
			w.run()
			w.wantsTraffic(blue)
			w.wantsCondition(v1alpha2.ConditionAvailable, metav1.ConditionFalse, v1alpha2.ReasonCheckFailed)
		},
	})
}

func TestRollbackToPodsOfADeadNode(t *testing.T) {
	requested := func(t *testing.T, changes ...func(*model)) *model {
		w := secondObserved(t, changes...)
		w.pass(10 * time.Second)
		w.sick[blue] = world.Unreachable
		w.run()
		w.askRollback("olga")
		w.run()
		return w
	}
	deletesLostPod := func(w *model) bool {
		w.lostPod = "shop-blue-0"
		w.step()
		return slices.ContainsFunc(w.last.Actions, func(action effect.Action) bool {
			deletion, isDeletion := action.(effect.Delete)
			return isDeletion && deletion.Name == w.lostPod
		})
	}
	scenarios(t, map[string]func(*testing.T){
		"a request does not wait for unreachable Pods": func(t *testing.T) { requested(t, withChecks).wantsTraffic(blue) },
		"without checks, it is carried out, and the lost Pods are replaced": func(t *testing.T) {
			w := requested(t)
			w.wantsTraffic(blue)
			w.pass(70 * time.Second)
			if !deletesLostPod(w) {
				t.Error("the lost Pod stays")
			}
		},
		"a node that dies after the observation is left to Kubernetes": func(t *testing.T) {
			w := requested(t)
			w.pass(10 * time.Minute)
			if deletesLostPod(w) {
				t.Error("the operator deletes the lost Pod")
			}
		},
	})
}

func TestOnlyFailuresOfTheRevisionCount(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"an evicted Pod has progressDeadlineSeconds for its replacement": func(t *testing.T) {
			for _, evicted := range []int32{1, 3} {
				w := secondObserved(t)
				w.pass(time.Minute)
				w.colors[green].missing, w.colors[green].starting = evicted, w.now
				w.run()
				w.pass(599 * time.Second)
				w.wantsTraffic(green)
				w.wants(v1alpha2.PhaseObserving)
				w.pass(16 * time.Second)
				w.wantsTraffic(blue)
			}
		},
		"Pods that wait for a node do not fail": func(t *testing.T) {
			w := secondObserved(t)
			w.colors[green].waiting = true
			w.run()
			w.pass(599 * time.Second)
			w.wantsTraffic(green)
			w.wantsReady(metav1.ConditionFalse, v1alpha2.ReasonUnavailable)
			w.pass(time.Hour)
			w.wantsTraffic(green)
			w.wants(v1alpha2.PhaseObserving)
		},
		"a blind operator moves no traffic, blames nobody and counts no time": func(t *testing.T) {
			for _, fault := range []world.CheckFault{world.Unreachable, world.Closed, world.Refused} {
				w := secondObserved(t, withChecks)
				w.pass(100 * time.Second)
				w.sick[blue], w.sick[green] = fault, fault
				w.run()
				w.pass(time.Hour)
				w.wantsTraffic(green)
				w.wantsStalled(v1alpha2.ReasonChecksUnreachable, "NetworkPolicy or the strict mTLS")
				w.wantsCondition(v1alpha2.ConditionAvailable, metav1.ConditionUnknown, v1alpha2.ReasonChecksUnreachable)
				clear(w.sick)
				w.run()
				w.pass(499 * time.Second)
				w.wants(v1alpha2.PhaseObserving)
				w.pass(time.Second)
				w.wants(v1alpha2.PhaseStable)
			}
		},
		"it still rolls back if Kubernetes reports the failure": func(t *testing.T) {
			w := secondObserved(t, withChecks)
			w.sick[blue], w.sick[green] = world.Unreachable, world.Unreachable
			w.run()
			w.colors[green].missing = 3
			w.run()
			w.wantsTraffic(blue)
		},
		"without a previous revision, only a refusal is a failure": func(t *testing.T) {
			w := observing(t, withChecks)
			w.sick[blue] = world.Closed
			w.run()
			w.wantsStalled(v1alpha2.ReasonChecksUnreachable, "cannot see")
			w.sick[blue] = world.Refused
			w.run()
			w.wantsStalled(v1alpha2.ReasonRollbackImpossible, "Check live failed")
		},
		"checks after the switch have to connect before people vote": func(t *testing.T) {
			w := stable(t, withChecks)
			w.rel.Spec.Checks.PrePromotion = nil
			w.sick[green] = world.NoAnswer
			w.release("v2")
			w.pass(time.Hour)
			w.wants(v1alpha2.PhaseTesting)
			w.wantsStalled(v1alpha2.ReasonChecksUnreachable, "Check live gets no response from the candidate")
			w.sick[green] = world.WrongAnswer // its answer only matters with traffic
			w.step()
			w.step()
			w.wantsTraffic(green)
		},
		"a tested candidate waits while it gets no answer, and keeps its votes": func(t *testing.T) {
			w := stable(t, withChecks)
			w.rel.Spec.Checks.PostPromotion = nil
			w.edit("v2")
			w.run()
			w.sick[green] = world.NoAnswer
			w.run()
			w.approve("bob")
			w.pass(time.Hour)
			w.wantsTraffic(blue)
			clear(w.sick)
			w.run()
			w.wantsTraffic(green)
		},
	})
}

func TestUnwatchedTimeDoesNotCount(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"as observation": func(t *testing.T) {
			w := secondObserved(t, withChecks)
			w.pass(330 * time.Second)
			w.restartOperator(time.Hour)
			w.run()
			w.pass(299 * time.Second) // the last checkpoint was at 300 seconds
			w.wants(v1alpha2.PhaseObserving)
			w.pass(time.Second)
			w.wants(v1alpha2.PhaseStable)
		},
		"against the deadline of a candidate": func(t *testing.T) {
			w := stable(t, withChecks)
			w.outcomes["smoke"] = v1alpha2.CheckRunning
			w.edit("v2")
			w.run()
			w.restartOperator(time.Hour)
			clear(w.outcomes)
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
		},
		"failed rounds still count after a restart": func(t *testing.T) {
			w := secondObserved(t, withChecks)
			s := w.observe()
			s.CheckResults[0].State, s.CheckResults[0].Failures = v1alpha2.CheckRunning, 2
			s.Release.Status, s.CheckResults = rollout.Decide(s).Status, nil
			if runs := ofSpec(rollout.Decide(s).Checks); runs[0].Failures != 2 {
				t.Errorf("the new process begins with %+v", runs)
			}
		},
	})
}

// askToReinstate asks to undo the last rollback.
func (w *model) askToReinstate(by string) {
	w.ask(v1alpha2.ReinstateAnnotation, w.rel.Status.RolledBack.Digest, by)
}

// mistaken is a world whose second revision was rolled back a minute ago, although it is healthy now.
func mistaken(t *testing.T) *model {
	w := secondObserved(t, withChecks)
	w.sick[green] = world.WrongAnswer
	w.run()
	w.pass(time.Minute)
	w.wantsTraffic(blue)
	w.wantsReplicas(green, 0)
	clear(w.sick)
	w.did = nil
	return w
}

func TestUndoingARollback(t *testing.T) {
	refused := func(change func(*model)) func(*testing.T) {
		return func(t *testing.T) {
			w := mistaken(t)
			w.askToReinstate("olga")
			change(w)
			w.run()
			w.pass(time.Minute)
			w.wantsTraffic(blue)
		}
	}
	scenarios(t, map[string]func(*testing.T){
		"needs no votes, also in a change freeze, and works once": func(t *testing.T) {
			w := mistaken(t)
			approved := w.rel.Status.RolledBack.Digest
			clear(w.votes)
			w.policies[0].ChangeFreeze = "INC-1"
			w.askToReinstate("olga")
			w.run()
			w.wantsActions("VerifyGate", "Scale green 3", "RoutePreview shop-preview green", "Shift green epoch 4")
			if h := w.rel.Status.History[0]; h.Reason != v1alpha2.SwitchReinstate || h.RequestedBy != "olga" || h.Digest != approved || !slices.Equal(h.Approvers, []string{"bob"}) {
				t.Errorf("the history has %+v", h)
			}
			w.wants(v1alpha2.PhaseObserving)
			w.sick[green] = world.WrongAnswer
			w.run()
			clear(w.sick)
			w.pass(time.Minute)
			w.wantsTraffic(blue)
		},
		"works after the spec has returned to that revision": func(t *testing.T) {
			w := mistaken(t)
			w.edit("v3")
			w.askToReinstate("olga")
			w.run()
			w.wantsStalled(v1alpha2.ReasonRollbackImpossible, "the spec or its configuration has changed")
			w.edit("v2")
			w.run()
			w.wantsTraffic(green)
		},
		"not by an author": refused(func(w *model) { w.askToReinstate(w.rel.Status.RolledBack.Authors[0]) }),
		"not after a veto, although that person has voted on another version since": refused(func(w *model) {
			w.reject("carol")
			w.edit("v3")
			w.run()
			w.reject("carol")
			w.run()
			w.edit("v2")
		}),
		"without rules, an author can undo an automatic rollback": func(t *testing.T) {
			w := mistaken(t)
			w.policies = []approval.Policy{{Name: "staging", WithoutApproval: true}}
			w.askToReinstate(w.rel.Status.RolledBack.Authors[0])
			w.run()
			w.wantsTraffic(green)
		},
		"only other people can undo a requested rollback": func(t *testing.T) {
			w := secondObserved(t, withChecks)
			w.ask(v1alpha2.RollbackAnnotation, w.rel.Status.Active.Digest, "olga")
			w.run()
			w.ask(v1alpha2.RollbackAnnotation, "", "")
			w.askToReinstate(w.rel.Status.RolledBack.Authors[0])
			w.run()
			w.pass(time.Minute)
			w.wantsTraffic(blue)
			w.wantsStalled(v1alpha2.ReasonRollbackImpossible, "is an author of the revision")
			w.askToReinstate("olga")
			w.run()
			w.wantsTraffic(green)
		},
		"not if the person turns out to be an author": refused(func(w *model) {
			w.rel.Status.RolledBack.Requested = true
			w.step()
			w.policies[0].Persons = []approval.Person{{Users: []string{"olga", w.rel.Status.RolledBack.Authors[0]}}}
		}),
		"the status names a veto as the blocker": func(t *testing.T) {
			w := mistaken(t)
			w.reject("carol")
			w.askToReinstate("olga")
			w.run()
			w.wantsStalled(v1alpha2.ReasonRolledBack, "carol has vetoed the revision")
		},
		"the status names a request for the rollback as the blocker": func(t *testing.T) {
			w := mistaken(t)
			w.askToReinstate("olga")
			w.rel.Annotations[v1alpha2.RollbackAnnotation] = w.rel.Status.RolledBack.Digest
			w.run()
			w.wantsTraffic(blue)
			w.wantsStalled(v1alpha2.ReasonRollbackImpossible, "still requests the rollback")
		},
		"a failed try is not repeated until a person asks again": func(t *testing.T) {
			w := mistaken(t)
			w.outcomes["smoke"] = v1alpha2.CheckFailed
			w.askToReinstate("olga")
			w.run()
			clear(w.outcomes)
			w.pass(time.Minute)
			w.wantsStalled(v1alpha2.ReasonCheckFailed, "smoke")
			w.ask(v1alpha2.ReinstateAnnotation, "", "")
			w.run()
			w.wantsStalled(v1alpha2.ReasonCheckFailed, "smoke")
			w.askToReinstate("olga")
			w.run()
			w.wantsTraffic(green)
		},
		"does not replace the votes for a newer revision": func(t *testing.T) {
			w := mistaken(t)
			w.outcomes["smoke"] = v1alpha2.CheckRunning
			w.askToReinstate("olga")
			w.run()
			w.edit("v3")
			clear(w.outcomes)
			w.run()
			w.pass(time.Minute)
			w.wantsTraffic(blue)
			w.wants(v1alpha2.PhaseAwaitingApproval)
		},
		"ends when the spec returns to the active revision": func(t *testing.T) {
			w := mistaken(t)
			w.outcomes["smoke"] = v1alpha2.CheckRunning
			w.askToReinstate("olga")
			w.run()
			w.edit("v1")
			w.run()
			w.wantsTraffic(blue)
			if c := w.rel.Status.Candidate; c != nil {
				t.Errorf("the candidate is %+v, want none", c)
			}
		},
		"a withdrawn request does not revive the old votes": func(t *testing.T) {
			w := mistaken(t)
			w.frozen = "a policy is gone"
			w.askToReinstate("olga")
			w.run()
			w.wantsStalled(v1alpha2.ReasonGateBroken, "a policy is gone")
			w.ask(v1alpha2.ReinstateAnnotation, "", "")
			w.frozen = ""
			w.run()
			w.wantsTraffic(blue)
			w.wants(v1alpha2.PhaseRolledBack)
		},
		"not without a recorded person": refused(func(w *model) { delete(w.rel.Annotations, v1alpha2.ReinstateAnnotation+v1alpha2.RequesterSuffix) }),
		"not for another digest":        refused(func(w *model) { w.rel.Annotations[v1alpha2.ReinstateAnnotation] = w.rel.Status.Active.Digest }),
		"not after 24 hours":            refused(func(w *model) { w.now = w.now.Add(24*time.Hour - time.Minute) }),
		"not after a veto":              refused(func(w *model) { w.reject("carol") }),
		"not after a veto in a freeze":  refused(func(w *model) { w.policies[0].ChangeFreeze = "INC-1"; w.reject("carol") }),
		"not after a late veto":         refused(func(w *model) { w.step(); w.reject("carol") }),
		"not with other ports":          refused(func(w *model) { w.services["shop"].ports[0].Port = 81 }),
		"not while the rollback is requested": refused(func(w *model) {
			w.rel.Annotations[v1alpha2.RollbackAnnotation] = w.rel.Status.RolledBack.Digest
		}),
		"not with a template that admission changes now": refused(func(w *model) {
			w.colors[green], w.admit = &color{}, addPriority
			clear(w.votes)
		}),
	})
}

func TestStoppedPodsEnd(t *testing.T) {
	ends := func(w *model, c v1alpha2.Color) {
		w.t.Helper()
		w.run()
		w.pass(9 * time.Second)
		w.wantsReplicas(c, 3)
		w.pass(time.Second)
		w.wantsReplicas(c, 0)
	}
	scenarios(t, map[string]func(*testing.T){
		"of an aborted first candidate": func(t *testing.T) {
			w := newModel(t)
			w.run()
			w.ask(v1alpha2.AbortAnnotation, w.rel.Status.Candidate.Digest, "olga")
			ends(w, blue)
		},
		"of a vetoed candidate, which is tested again after the veto": func(t *testing.T) {
			w := stable(t, withChecks)
			w.edit("v2")
			w.run()
			w.reject("carol")
			w.approve("bob")
			ends(w, green)
			w.outcomes["smoke"] = v1alpha2.CheckRunning
			w.withdraw("carol")
			w.run()
			w.wants(v1alpha2.PhaseTesting)
			clear(w.outcomes)
			w.run()
			w.wantsTraffic(green)
		},
		"of a failed revision, although a newer one is paused": func(t *testing.T) {
			w := secondObserved(t)
			w.edit("v3")
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Paused = true })
			w.askRollback("olga")
			ends(w, green)
		},
		"the status says what a longer delay means": func(t *testing.T) {
			w := secondObserved(t)
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.AbortScaleDownDelaySeconds = ptr(int32(3600)) })
			w.askRollback("olga")
			w.pass(time.Minute)
			if says := w.condition(v1alpha2.ConditionAvailable).Message; !strings.Contains(says, "open connections still reach") {
				t.Errorf("it does not name the failed Pods: %s", says)
			}
			w.pass(time.Hour)
			if says := w.condition(v1alpha2.ConditionAvailable).Message; strings.Contains(says, "open connections") {
				t.Errorf("it still names the failed Pods: %s", says)
			}
		},
	})
}

// on8080 gives the Service a node port, and a numeric target port.
func on8080(w *model) {
	w.services["shop"].ports[0].TargetPort, w.services["shop"].ports[0].NodePort = intstr.FromInt32(8080), 30080
}

func (w *model) moveTo(port intstr.IntOrString) {
	w.edit("v2")
	w.applyPorts("shop", v1alpha2.ServicePort{Name: "http", Port: 80, TargetPort: &port})
}

func (w *model) wantsTargetPort(service string, want int32) {
	w.t.Helper()
	if p := w.services[service].ports[0]; p.TargetPort.IntVal != want || service == "shop" && p.NodePort != 30080 {
		w.t.Errorf("Service %s has the port %+v, want target port %d and the same node port", service, p, want)
	}
}

func TestPortsBelongToTheRevision(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"they switch and roll back with the selector, without an overlap": func(t *testing.T) {
			w := stable(t, on8080, func(w *model) { w.rel.Spec.OverlapSeconds = 20 })
			w.moveTo(intstr.FromInt32(9090))
			w.run()
			w.wantsTargetPort("shop", 8080)
			w.wantsTargetPort("shop-preview", 9090)
			w.did = nil
			w.approve("bob")
			w.run()
			w.wantsTargetPort("shop", 9090)
			w.askRollback("olga")
			w.run()
			w.wantsActions("Shift green epoch 2", "Shift blue epoch 3")
			w.wantsTargetPort("shop", 8080)
		},
		"a revision from the history gets its ports too": func(t *testing.T) {
			w := stable(t, on8080)
			w.moveTo(intstr.FromInt32(9090))
			w.release("v2")
			w.pass(2 * time.Hour)
			w.askRollback("olga")
			w.run()
			w.wantsTraffic(blue)
			w.wantsTargetPort("shop", 8080)
		},
		"the operator restores approved ports": func(t *testing.T) {
			w := stable(t, on8080)
			w.moveTo(intstr.FromInt32(9090))
			w.release("v2")
			w.services["shop"].ports[0].TargetPort = intstr.FromInt32(1)
			w.run()
			w.wantsTargetPort("shop", 9090)
			w.wantsNotice("SelectorRepaired")
		},
		"a candidate that refuses the target port gets no traffic": func(t *testing.T) {
			w := stable(t, on8080)
			w.sick[green] = world.Refused
			w.release("v2")
			w.pass(time.Hour)
			w.wantsTraffic(blue)
			w.wantsStalled(v1alpha2.ReasonPortNotServed, "target port 8080 of Service shop")
			w.sick[green] = world.NoAnswer // a NetworkPolicy
			w.run()
			w.wantsTraffic(green)
		},
		"nor does one without a port of that name": func(t *testing.T) {
			w := stable(t, on8080)
			w.moveTo(intstr.FromString("web"))
			w.release("v2")
			w.wantsTraffic(blue)
			w.wantsStalled(v1alpha2.ReasonPortNotServed, "no container has a port with this name")
		},
		"a readiness probe proves the port": func(t *testing.T) {
			w := newModel(t, on8080, withReadinessProbe)
			if w.run(); len(w.last.Checks) > 0 {
				t.Errorf("these run: %+v", w.last.Checks)
			}
		},
	})
}

func addPriority(pod *corev1.PodTemplateSpec) { pod.Spec.PriorityClassName = "added" }

func dropDigest(pod *corev1.PodTemplateSpec) {
	pod.Spec.Containers[0].Image, _, _ = strings.Cut(pod.Spec.Containers[0].Image, "@")
}

func TestOtherAdmissionControllers(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"a restart under a new rule is no drift, and a rollback to it works": func(t *testing.T) {
			w := stable(t)
			w.admit = addPriority
			w.askRestart(1, "olga")
			w.run()
			w.wantsReady(metav1.ConditionTrue, v1alpha2.ReasonServing)
			w.release("v2")
			w.colors[green].missing = 3
			w.run()
			w.wantsTraffic(blue)
		},
		"a restart that loses a digest is, if the dry run has not shown that": func(t *testing.T) {
			w := stable(t)
			w.admit = dropDigest
			w.askRestart(1, "olga")
			w.step()
			w.wantsActions("Restart blue")
			w.admit = nil
			w.run()
			w.wantsRepairOfBlue()
		},
		"a rollback writes a revision from the history once": func(t *testing.T) {
			w, target := replaced(t)
			w.admit = addPriority
			w.askRollbackTo(target, "olga")
			w.run()
			w.wantsActions("ApplyDeployment green 3", "Shift green epoch 4")
		},
		"a lost digest halts the candidate until a retry": func(t *testing.T) {
			w := stable(t)
			w.admit = dropDigest
			w.edit("v2")
			w.run()
			w.wantsActions("ApplyDeployment green 3")
			w.wantsStalled(v1alpha2.ReasonImageDigestLost, "container app")
			if c := w.rel.Status.Candidate; c.Digest != "" {
				t.Errorf("people can vote on %+v", c)
			}
			w.admit = nil
			w.ask(v1alpha2.RetryAnnotation, w.rel.Status.Candidate.Name(), "olga")
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
		},
		"a rule that changes each write differently causes no loop": func(t *testing.T) {
			w := stable(t)
			w.admit = func(pod *corev1.PodTemplateSpec) { pod.Spec.PriorityClassName = fmt.Sprint(w.version) }
			w.edit("v2")
			w.run()
			w.touch(&w.colors[green].version, func() { addPriority(&w.colors[green].template) })
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
		},
	})
}

func TestFailedReadShowsInTheStatus(t *testing.T) {
	w := stable(t)
	for _, why := range []string{"Too large resource version: 7", "Too large resource version: 8"} {
		d := status.ReportReadFailure(&w.rel, why, w.now)
		lint(t, d)
		w.rel.Status = d.Status
		w.wantsStalled(v1alpha2.ReasonReadFailed, "version: 7")
	}
	w.wantsCondition(v1alpha2.ConditionAvailable, metav1.ConditionUnknown, v1alpha2.ReasonReadFailed)
	w.run()
	w.wantsReady(metav1.ConditionTrue, v1alpha2.ReasonServing)
}

func TestAnUnwatchedReleaseClaimsNoHealth(t *testing.T) {
	w := stable(t)
	d := status.ReportUnwatched(&w.rel, "Countersign does not watch namespace prod", w.now)
	lint(t, d)
	w.rel.Status = d.Status
	w.wantsStalled(v1alpha2.ReasonNamespaceNotWatched, "Nothing observes")
	w.wantsCondition(v1alpha2.ConditionAvailable, metav1.ConditionUnknown, v1alpha2.ReasonNamespaceNotWatched)
	w.run()
	w.wantsReady(metav1.ConditionTrue, v1alpha2.ReasonServing)
}

func TestOnCallSeesWhatToDo(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"no active Pod can start": func(t *testing.T) {
			w := secondObserved(t)
			w.colors[green].waiting, w.colors[green].trouble = true, "its Pod cannot be scheduled"
			w.run()
			w.wantsTraffic(green)
			w.wantsStalled(v1alpha2.ReasonUnavailable, "To roll back now: kubectl annotate release shop -n prod --overwrite countersign.dev/rollback=")
		},
		"a quota limits the active revision": func(t *testing.T) {
			w := secondObserved(t)
			w.colors[green].quota = "exceeded quota"
			w.run()
			w.wantsWaiting("exceeded quota")
		},
		"a quota stops a rollback": func(t *testing.T) {
			w, target := replaced(t)
			w.colors[green].waiting, w.colors[green].quota = true, "exceeded quota"
			w.askRollbackTo(target, "olga")
			w.run()
			w.wantsStalled(v1alpha2.ReasonRollbackImpossible, "exceeded quota")
		},
		"another policy refuses the rollback": func(t *testing.T) {
			w := secondObserved(t)
			w.askRollback("olga")
			w.writes = 0
			w.step()
			w.refused = "Services need a label"
			w.step()
			w.wants(v1alpha2.PhaseRollingBack)
			w.wantsStalled(v1alpha2.ReasonWriteDenied, "Services need a label")
			w.wantsWaiting("Services need a label")
		},
		"a changed ConfigMap offers the failed spec again": func(t *testing.T) {
			w := secondObserved(t, withConfig, func(w *model) { w.named = configured })
			w.askRollback("olga")
			w.run()
			w.config[settings] = "sha256:s2"
			w.pass(time.Minute)
			w.wantsWaiting("the same spec was rolled back")
		},
	})
}

func TestSharedOutage(t *testing.T) {
	// previousRecoversFirst ends an outage of both revisions for blue. Their readiness probes run every 10 seconds.
	previousRecoversFirst := func(t *testing.T, failingPods int32, lasts time.Duration) *model {
		w := secondObserved(t, withReadinessProbe, func(w *model) {
			withProbe := w.named
			w.named = func(image string) corev1.PodTemplateSpec {
				pod := withProbe(image)
				pod.Spec.Containers[0].ReadinessProbe.PeriodSeconds = 10
				return pod
			}
		})
		w.colors[blue].missing, w.colors[green].missing = 3, failingPods
		w.run()
		w.pass(lasts)
		w.colors[blue].missing = 0
		w.run()
		w.pass(12 * time.Second)
		w.wantsTraffic(green)
		w.wantsStalled(v1alpha2.ReasonRollbackDelayed, "the cause may be shared")
		return w
	}
	scenarios(t, map[string]func(*testing.T){
		"the active revision recovers with its next probe, and a later failure gets no more time": func(t *testing.T) {
			w := previousRecoversFirst(t, 3, 40*time.Second)
			w.colors[green].missing = 0
			w.run()
			w.wantsReady(metav1.ConditionTrue, v1alpha2.ReasonServing)
			w.pass(time.Second)
			w.colors[green].missing = 3
			w.run()
			w.wantsTraffic(blue)
		},
		"Kubernetes notices it first for the active revision": func(t *testing.T) {
			w := secondObserved(t, withReadinessProbe)
			w.sick[blue], w.colors[green].missing = world.WrongAnswer, 3
			w.run()
			w.wantsTraffic(green)
			w.wantsStalled(v1alpha2.ReasonRollbackDelayed, "the cause may be shared")
		},
		"it crashes the active Pods, and the previous Pods only answer with errors": func(t *testing.T) {
			w := secondObserved(t, withReadinessProbe)
			w.sick[blue], w.colors[green].missing, w.colors[green].crashes = world.WrongAnswer, 3, 1
			w.run()
			w.wantsTraffic(green)
		},
		"it does not recover, and the operator cannot reach the previous Pods": func(t *testing.T) {
			w := secondObserved(t, withChecks)
			w.colors[blue].missing, w.colors[green].missing = 3, 3
			w.run()
			w.colors[blue].missing, w.sick[blue] = 0, world.Unreachable
			w.run()
			w.wantsTraffic(green)
			w.wantsStalled(v1alpha2.ReasonRollbackDelayed, "the cause may be shared")
			w.pass(15 * time.Second)
			w.wantsTraffic(blue)
		},
		"it does not recover": func(t *testing.T) {
			w := previousRecoversFirst(t, 3, 40*time.Second)
			w.pass(time.Second)
			w.wantsTraffic(blue)
		},
		"the outage ends within the grace of some Pods": func(t *testing.T) { previousRecoversFirst(t, 2, 10*time.Second) },
		"the previous revision has to stay better": func(t *testing.T) {
			w := previousRecoversFirst(t, 3, 40*time.Second)
			for _, missing := range []int32{3, 0} {
				w.colors[blue].missing = missing
				w.run()
				w.pass(12 * time.Second)
				w.wantsTraffic(green)
			}
		},
	})
}

func TestPodsThatAnswerNothingWellEndWithoutTheDefaultDelay(t *testing.T) {
	for delay, wantPods := range map[*int32]int32{nil: 0, ptr(int32(10)): 3} {
		w := secondObserved(t, func(w *model) { w.rel.Spec.AbortScaleDownDelaySeconds = delay })
		w.colors[green].missing = 3
		w.run()
		w.pass(2 * time.Second) // Nodes can still route to them.
		w.wantsReplicas(green, 3)
		w.pass(time.Second)
		w.wantsReplicas(green, wantPods)
	}
}

func TestAFailedWorkloadReleasesWhatItsRollbackNeeds(t *testing.T) {
	bothDown := func(t *testing.T) *model {
		w := secondObserved(t, withReadinessProbe)
		w.colors[blue].missing = 3
		w.colors[green].missing = 3
		w.run()
		w.wantsReplicas(green, 3)
		return w
	}
	for name, decide := range map[string]func(*model){
		"automatic": func(w *model) { w.pass(2 * time.Minute) },
		"requested": func(w *model) { w.askRollback("olga"); w.run() },
	} {
		t.Run(name+", and the target recovers", func(t *testing.T) {
			w := bothDown(t)
			decide(w)
			w.pass(time.Minute)
			w.wantsReplicas(green, 0)
			w.wantsTraffic(green)
			w.colors[blue].missing = 2
			w.run()
			w.wantsTraffic(blue)
			w.wantsReplicas(green, 0)
			if evidence := w.rel.Status.RolledBack.Evidence; strings.Count(evidence.Message+evidence.Crash, "readiness probe failed") != 1 {
				t.Errorf("the cause is lost or repeated: %+v", evidence)
			}
		})
		t.Run(name+", and it does not", func(t *testing.T) {
			w := bothDown(t)
			decide(w)
			w.pass(2 * time.Minute)
			w.wantsReplicas(green, 3)
		})
	}
	t.Run("the Release is deleted", func(t *testing.T) {
		w := bothDown(t)
		w.pass(2 * time.Minute)
		w.wantsReplicas(green, 0)
		w.rel.DeletionTimestamp = &metav1.Time{Time: w.now}
		w.run()
		w.wantsReplicas(green, 3)
	})
	t.Run("the request is withdrawn", func(t *testing.T) {
		w := bothDown(t)
		w.askRollback("olga")
		w.run()
		w.ask(v1alpha2.RollbackAnnotation, "", "")
		w.run()
		w.wantsReplicas(green, 3)
	})
}

func TestNoSwitchWaitsForADrainingPod(t *testing.T) {
	for name, row := range map[string]struct {
		overlapSeconds            int32
		hasSameLabel, keepsLabels bool
	}{
		"of another revision":                   {keepsLabels: true},
		"with the same label and another image": {hasSameLabel: true},
		"during an overlap":                     {overlapSeconds: 20},
	} {
		t.Run(name, func(t *testing.T) {
			w := awaiting(t, func(w *model) { w.rel.Spec.OverlapSeconds = row.overlapSeconds })
			w.drain(green, "earlier")
			pod := &w.colors[green].leftovers[0]
			pod.IsRoutable = true
			if row.hasSameLabel {
				pod.RevisionHash = w.colors[green].revision
				pod.Images = map[string]string{"app": "app@sha256:other"}
			}
			w.approve("bob")
			w.run()
			if got := w.rel.Status.Switch; got.To.Color != green || got.OverlapSeconds != row.overlapSeconds {
				t.Errorf("the last switch is %+v", got)
			}
			if slices.Contains(w.did, "UnroutePod") == row.keepsLabels {
				t.Errorf("the actions are %q", w.did)
			}
			w.wantsTerminated()
		})
	}
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/stagetest"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/restart"
)

var (
	mail     = v1alpha2.Slot{Kind: v1alpha2.Deployment, Workload: "mail"}
	invoices = v1alpha2.Slot{Kind: v1alpha2.CronJobKind, Workload: "invoices"}
)

var (
	mailRef     = v1alpha2.WorkloadRef{Name: "mail", Strategy: v1alpha2.InPlace}
	invoicesRef = v1alpha2.WorkloadRef{Name: "invoices", Kind: "CronJob"}
)

// list adds or replaces entries of spec.workloads. An inline template becomes the entry shop.
func list(s *v1alpha2.ReleaseSpec, refs ...v1alpha2.WorkloadRef) {
	s.Workloads = slices.Clone(s.Workloads)
	if len(s.Workloads) == 0 && len(s.Template.Spec.Containers) > 0 {
		s.Workloads = []v1alpha2.WorkloadRef{{Name: "shop"}}
	}
	for _, ref := range refs {
		if listed := entry(s, ref.Name); listed != nil {
			*listed = ref
		} else {
			s.Workloads = append(s.Workloads, ref)
		}
	}
}

func unlist(s *v1alpha2.ReleaseSpec, names ...string) {
	s.Workloads = slices.DeleteFunc(slices.Clone(s.Workloads), func(ref v1alpha2.WorkloadRef) bool { return slices.Contains(names, ref.Name) })
}

// entry returns an entry of spec.workloads, or nil.
func entry(s *v1alpha2.ReleaseSpec, name string) *v1alpha2.WorkloadRef {
	return world.Find(s.Workloads, func(ref *v1alpha2.WorkloadRef) bool { return ref.Name == name })
}

func withParts(w *model) { list(&w.rel.Spec, mailRef, invoicesRef) }

// editParts gives the parts another image, without votes.
func (w *model) editParts(image string) {
	w.parts.workerTemplate, w.parts.cronJobTemplate = template(image), template(image)
	w.respec(func(s *v1alpha2.ReleaseSpec) { list(s, mailRef, invoicesRef) })
}

// releaseParts promotes a revision in which everything has another image.
func (w *model) releaseParts(image string) {
	w.t.Helper()
	w.editParts(image)
	w.release(image)
}

// wantsStarts compares the templates that the operator has written since the last call.
func (w *model) wantsStarts(want string) {
	w.t.Helper()
	if got := strings.Join(w.parts.starts, ", "); got != want {
		w.t.Errorf("the parts got %q, want %q. It waits for %s", got, want, w.rel.Status.WaitingFor)
	}
	w.parts.starts = nil
}

func stableWithParts(t *testing.T, changes ...func(*model)) *model {
	t.Helper()
	w := stable(t, append([]func(*model){withParts}, changes...)...)
	w.wantsStarts("mail v1, invoices v1")
	return w
}

func TestPartsFollowTheActiveRevision(t *testing.T) {
	w := stableWithParts(t)
	w.editParts("v2")
	w.run()
	second := w.rel.Status.Candidate.Digest
	w.editParts("v3")
	w.pass(time.Hour)
	if w.wantsStarts(""); w.rel.Status.Candidate.Digest == second || len(w.records) != 2 {
		t.Errorf("the candidate is %+v, and there are %d records", w.rel.Status.Candidate, len(w.records))
	}
	w.approve("bob")
	w.run()
	w.wantsStarts("mail v3, invoices v3")
	w.askRollback("olga")
	w.run()
	w.wantsStarts("mail v1, invoices v1")
	w.ask(v1alpha2.RollbackAnnotation, "", "")
	w.askToReinstate("olga")
	w.pass(time.Minute)
	w.wantsStarts("mail v3, invoices v3")

	w.pass(3 * time.Hour) // only the history has the first revision now
	w.editParts("v1")
	w.run()
	w.pass(time.Minute)
	if w.wantsStarts("mail v1, invoices v1"); w.rel.Status.Switch.Request != v1alpha2.ByApply {
		t.Errorf("the last switch is %+v, want a rollback by an apply", w.rel.Status.Switch)
	}
}

func TestAnUnchangedPartOnlyGetsTheEpoch(t *testing.T) {
	w := stableWithParts(t, func(w *model) {
		w.admit = func(t *corev1.PodTemplateSpec) { t.Spec.PriorityClassName = "added" }
	})
	clear(w.written) // the operator restarts
	w.release("v2")
	if w.wantsStarts(""); w.parts.objects[mail].Epoch != "2" {
		t.Errorf("the worker has epoch %s", w.parts.objects[mail].Epoch)
	}
	w.wantsNoNotice(effect.EventWorkloadRestored)
}

func TestTheOperatorRestoresParts(t *testing.T) {
	w := stableWithParts(t)
	w.editParts("v2")
	w.parts.objects[mail].TemplateHash = "changed"
	delete(w.parts.objects, invoices)
	w.run()
	w.wantsStarts("mail v1, invoices v1")
	w.wantsNotice(effect.EventWorkloadRestored)

	active := w.rel.Status.Active.Digest
	name := revision.ObjectName("shop", active)
	w.forge(active)
	w.parts.objects[mail].TemplateHash = "changed"
	w.run()
	w.wantsStarts("")
	w.wantsStalled(v1alpha2.ReasonDrifted, name)
	w.problems = []string{"spec.x is wrong"}
	w.run()
	w.wantsStalled(v1alpha2.ReasonDrifted, name) // The candidate's blocker is less urgent.
	w.problems = nil
	w.editParts("v1")
	w.run()
	if w.wantsStarts("mail v1"); w.records[name].Stored == nil {
		t.Error("the forged revision stays")
	}
}

func TestAForeignObjectBlocksThePromotionOfAPart(t *testing.T) {
	w := stable(t)
	w.parts.objects[invoices] = &world.Instance{Slot: invoices, Name: "invoices-active", Foreign: true}
	w.editParts("v1")
	w.run()
	w.wantsStalled(v1alpha2.ReasonNameTaken, "kubectl delete cronjob invoices-active")
}

func TestSizeAndSuspendNeedNoApproval(t *testing.T) {
	w := stableWithParts(t)
	w.parts.formerReplicas = 7 // an autoscaler
	if w.release("v2"); w.parts.objects[mail].Replicas != 7 {
		t.Errorf("the worker has %d replicas, want the 7 of its autoscaler", w.parts.objects[mail].Replicas)
	}
	w.respec(func(s *v1alpha2.ReleaseSpec) {
		entry(s, "mail").Replicas = ptr(int32(2))
		entry(s, "invoices").Suspend = ptr(true)
	})
	if w.run(); w.parts.objects[mail].Replicas != 2 || !w.parts.objects[invoices].Suspended || w.rel.Status.Candidate != nil {
		t.Errorf("the parts are %+v, and the candidate is %+v", w.rel.Status.InPlaceWorkloads, w.rel.Status.Candidate)
	}
	w.respec(func(s *v1alpha2.ReleaseSpec) { unlist(s, "invoices") })
	if w.run(); !w.parts.objects[invoices].Suspended {
		t.Error("a candidate without the CronJob has resumed it")
	}
	w.wantsStarts("")
}

func TestARestartRestartsTheWorkersOnce(t *testing.T) {
	w := stableWithParts(t)
	w.askRestart(1, "olga")
	w.run()
	w.wantsStarts("mail v1")
	w.release("v2")
	w.wantsStarts("")

	w.now = w.now.Add(time.Second)
	w.parts.objects[mail].RestartRequest = restart.Request{User: "system:serviceaccount:tools:reloader", Time: w.now.UnixMicro()}
	w.run()
	w.wantsStarts("") // no policy trusts it yet
	w.policies[0].TrustedAutomation = []v1alpha2.TrustedAutomation{{User: "system:serviceaccount:tools:reloader", May: []v1alpha2.AutomationAction{v1alpha2.RestartPods}}}
	w.run()
	w.wantsStarts("mail v1")
}

func TestARollbackToAnAdoptedDeploymentKeepsTheParts(t *testing.T) {
	w := newModel(t, withParts, withAdopted)
	w.run()
	w.approveBoth()
	w.run()
	w.wantsStarts("mail v1, invoices v1")
	w.askRollback("olga")
	if w.run(); w.rel.Status.Switch.Reason != v1alpha2.SwitchRollback || len(w.parts.objects) != 2 {
		t.Errorf("after the switch %s, the parts are %+v", w.rel.Status.Switch.Reason, w.rel.Status.InPlaceWorkloads)
	}
	w.wantsStarts("")
}

func TestARunningJobFinishesWithItsCopies(t *testing.T) {
	w := newModel(t, withParts)
	w.config[settings], w.config[password] = "sha256:s1", "hmac-sha256:p1"
	w.parts.cronJobTemplate = configured("v1")
	w.run()
	w.approveBoth()
	w.run()
	job := w.parts.objects[invoices]
	copied := configcopy.Sources(job.Template)[0].ConfigRef
	job.HasJob, w.parts.pinned = true, []v1alpha2.ConfigRef{copied}
	w.respec(func(s *v1alpha2.ReleaseSpec) { unlist(s, "mail", "invoices") })
	w.release("v2")
	w.pass(time.Hour)
	w.release("v3")               // a rollback can no longer restore the CronJob
	job.Template = template("v1") // only the Job has the copy
	w.pass(3 * time.Hour)
	if len(w.parts.objects) != 1 || !job.Suspended || w.copies[copied] == nil || len(w.copies) != 1 {
		t.Errorf("the parts are %+v, and the copies are %v", w.rel.Status.InPlaceWorkloads, w.copies)
	}
	job.HasJob, w.parts.pinned = false, nil
	if w.run(); len(w.parts.objects)+len(w.copies)+len(w.rel.Status.InPlaceWorkloads) > 0 {
		t.Errorf("%+v and the copies %v stay", w.parts, w.copies)
	}
}

// collects is how long a candidate waits for more changes.
const collects = 7 * time.Second

func TestAWorkerFailsTheRevision(t *testing.T) {
	for name, row := range map[string]struct {
		// ail describes the Pods, from the time of the promotion. after is when the rollback comes, or -1 for never.
		ail   func(pod *world.Pod, since time.Time)
		after time.Duration
		says  string
	}{
		"a crash loop without a probe": {func(pod *world.Pod, since time.Time) {
			pod.Faults = restarted(2, since.Add(time.Second))
		}, 0, "exit code 1"},
		"a probe that fails":          {func(pod *world.Pod, _ time.Time) { pod.Ready, pod.Faults = false, stagetest.FailedProbe }, 0, "readiness probe"},
		"a Pod that never gets ready": {func(pod *world.Pod, since time.Time) { pod.Ready, pod.StartTime = false, since }, 600 * time.Second, "did not become ready"},
		"an image that does not exist": {func(pod *world.Pod, since time.Time) {
			pod.Ready = false
			pod.StartTime = since
			pod.Trouble = "it cannot pull"
		}, 600 * time.Second, "it cannot pull"},
		"no node has room":           {func(pod *world.Pod, _ time.Time) { pod.Ready, pod.Unschedulable = false, true }, -1, ""},
		"Kubernetes evicts its Pods": {func(pod *world.Pod, _ time.Time) { pod.Ready, pod.Terminating = false, true }, -1, ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := stableWithParts(t)
			since := w.now.Add(collects)
			w.parts.ails["v2"] = func(pod *world.Pod) { row.ail(pod, since) }
			w.releaseParts("v2")
			if row.after < 0 {
				w.pass(time.Hour)
				w.wants(v1alpha2.PhaseObserving)
				w.wantsWaiting("workload mail to become available")
				w.wantsReady(metav1.ConditionFalse, v1alpha2.ReasonProgressing)
				w.releaseParts("v3") // a fix does not wait forever
				w.wantsStarts("mail v2, invoices v2, mail v3, invoices v3")
				return
			}
			if row.after > 0 {
				w.pass(row.after - time.Second)
				w.wantsTraffic(green)
				w.pass(time.Second)
			}
			w.wantsTraffic(blue)
			w.wantsStarts("mail v2, invoices v2, mail v1, invoices v1")
			w.wantsStalled(v1alpha2.ReasonRolledBack, row.says)
		})
	}
}

func TestARollbackThatCannotHelpAWorkerDoesNotHappen(t *testing.T) {
	crashes := func(pod *world.Pod) { pod.Ready, pod.Faults = false, stagetest.Crashed(5) }
	for name, next := range map[string]func(*model){
		"it is unchanged":  func(w *model) { w.release("v2") },
		"it failed before": func(w *model) { w.releaseParts("v2") },
	} {
		t.Run(name, func(t *testing.T) {
			w := stableWithParts(t)
			w.parts.ails["v1"], w.parts.ails["v2"] = crashes, crashes
			w.run()
			w.wantsReady(metav1.ConditionFalse, v1alpha2.ReasonUnavailable)
			next(w)
			w.pass(time.Hour)
			w.wantsTraffic(green)
			w.wants(v1alpha2.PhaseObserving)
		})
	}
}

func TestTheFirstRestartOfAWorkerIsTolerated(t *testing.T) {
	w := stableWithParts(t)
	since := w.now.Add(collects)
	w.parts.ails["v2"] = func(pod *world.Pod) { pod.Faults = restarted(1, since.Add(time.Second)) }
	w.releaseParts("v2")
	w.pass(599 * time.Second)
	w.wants(v1alpha2.PhaseObserving)
	w.pass(time.Second)
	w.wants(v1alpha2.PhaseStable)
}

func TestARollbackOfTrafficWaitsForNoWorker(t *testing.T) {
	w := stableWithParts(t)
	w.releaseParts("v2")
	w.wantsStarts("mail v2, invoices v2")
	clear(w.records)
	w.parts.objects[mail].Exists, w.parts.objects[mail].ResourceVersion = false, "1" // a finalizer keeps it
	w.askRollback("olga")
	w.step()
	if i := slices.IndexFunc(w.last.Actions, func(a effect.Action) bool { _, is := a.(effect.ShiftTraffic); return is }); i != 0 {
		t.Errorf("the actions are %+v, want the switch first", w.last.Actions)
	}
	w.run()
	w.wantsTraffic(blue)
}

func TestPartsStayWithTheServicesOfADeletedRelease(t *testing.T) {
	for _, left := range []int{2, 0} {
		w := stableWithParts(t)
		if left == 0 {
			clear(w.services)
		}
		w.rel.DeletionTimestamp = &metav1.Time{Time: w.now}
		if w.run(); len(w.parts.objects) != left || left > 0 && w.parts.objects[mail].Abandoned || len(w.records) != min(left, 1) || len(w.rel.Finalizers) > 0 {
			t.Errorf("want %d protected parts, with their revision: %+v", left, w.parts)
		}
	}
}

func TestANewerRevisionWaitsWhileAWorkerCanStillFail(t *testing.T) {
	w := stableWithParts(t, func(w *model) { w.rel.Spec.ObservationSeconds = 60 })
	since := w.now.Add(collects)
	w.parts.ails["v2"] = func(pod *world.Pod) { pod.Ready, pod.StartTime = false, since }
	w.releaseParts("v2")
	w.edit("v3")
	w.pass(599 * time.Second)
	if a := w.rel.Status.Active; a.CompletionTime != nil || w.image(blue) != "v1" {
		t.Fatalf("the observation ended at %v, and blue runs %s", a.CompletionTime, w.image(blue))
	}
	w.pass(time.Second)
	w.wantsTraffic(blue)
	w.wantsStarts("mail v2, invoices v2, mail v1, invoices v1")
}

func TestTheStatusNamesAnInitContainerThatWaits(t *testing.T) {
	w := stableWithParts(t)
	w.parts.ails["v2"] = func(pod *world.Pod) { pod.Ready, pod.InitContainer = false, "wait" }
	w.releaseParts("v2")
	w.wantsWaiting("workload mail to become available: its init container wait has not finished")
}

func TestAWorkerWhosePodsTerminateIsNotAvailable(t *testing.T) {
	w := stableWithParts(t)
	w.parts.ails["v1"] = func(pod *world.Pod) { pod.Terminating = true } // its Deployment still counts the Pod
	w.run()
	if st := w.rel.Status.InPlaceWorkloads[0]; st.Name != "mail" || st.Replicas == 0 || st.AvailableReplicas != 0 {
		t.Errorf("the status is %+v, want worker mail without an available Pod", st)
	}
}

func TestAWorkerThatStartedEarlyIsReported(t *testing.T) {
	w := stable(t)
	w.pass(time.Hour)
	list(&w.rel.Spec, mailRef)
	w.parts.earlyStart = w.now
	w.run()
	w.wantsNotice(effect.EventWorkloadStartedEarly)
}

// restarted returns the faults of a Pod that is ready again after a crash.
func restarted(exits int32, at time.Time) []world.Fault {
	faults := stagetest.Crashed(exits)
	faults[0].RestartTime = at
	faults[0].IsOver = true
	return faults
}

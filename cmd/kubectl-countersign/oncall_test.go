// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
)

// sitAt returns a terminal for a scene with a changed Release.
func sitAt(t *testing.T, name string, change func(*v1alpha2.Release)) *terminal {
	s := sit(t, scene(t, name))
	if rel := s.release(t); change != nil {
		change(rel)
		if err := s.client.Update(t.Context(), rel); err != nil {
			t.Fatal(err)
		}
	}
	s.asks = true
	return s
}

func TestEachCommandThatMovesTrafficAsks(t *testing.T) {
	paused := func(rel *v1alpha2.Release) { rel.Spec.Paused, rel.Status.Blockers = true, nil }
	failed := func(rel *v1alpha2.Release) {
		rel.Status.Candidate.Halted, rel.Status.Blockers = &v1alpha2.HaltedStatus{Reason: v1alpha2.ReasonCheckFailed}, nil
	}
	for command, c := range map[string]struct {
		scene  string
		change func(*v1alpha2.Release)
		want   string
	}{
		"rollback shop":                      {"waiting", previous, "from v1 to revision 0"},
		"undo shop":                          {"waiting", previous, "from v1 to revision 0"},
		"reinstate shop":                     {"rolled-back", crashed, "v1 → v2\n  ! v2 failed its check live at 10:39 UTC"},
		"approve shop --digest " + candidate: {"waiting", nil, "from v1 to v2"},
		"withdraw shop":                      {"vetoed", nil, "from v1 to v2"},
		"resume shop":                        {"waiting", paused, "from v1 to v2"},
		"abort shop":                         {"waiting", func(rel *v1alpha2.Release) { rel.Status.Phase = v1alpha2.PhasePromoting }, "from v2 to v1"},
		"retry shop":                         {"waiting", failed, "from v1 to v2"},
	} {
		t.Run(command, func(t *testing.T) {
			s := sitAt(t, c.scene, c.change)
			before := s.release(t)
			command := strings.Replace(command, candidate, before.Status.Candidate.Digest, 1)
			s.wants(t, strings.NewReader("\n"), command, false, c.want, "[y/N]", " → ")
			if s.release(t).ResourceVersion != before.ResourceVersion {
				t.Error("it changed the Release without a yes")
			}
			s.wants(t, strings.NewReader("y\n"), command, true)
			sitAt(t, c.scene, c.change).wants(t, nil, command+" --yes", true)
		})
	}
	sitAt(t, "waiting", nil).wants(t, strings.NewReader("\n"), "approve shop --yes", false, "[y/N]")
	sitAt(t, "waiting", nil).wants(t, strings.NewReader("\n"), "leave shop", false, "Its active Pods keep serving", "[y/N]")

	withDeployment := sitAt(t, "waiting", nil)
	own := &appsv1.Deployment{}
	own.Namespace = "shop"
	own.Name = "shop"
	own.Annotations = map[string]string{v1alpha2.PausedByAnnotation: "shop"}
	own.Spec.Template.Labels = map[string]string{"app": "shop"}
	service := &corev1.Service{}
	service.Namespace = "shop"
	service.Name = "shop"
	selectsOwn := client.RawPatch(types.MergePatchType, []byte(`{"spec":{"selector":{"app":"shop"}}}`))
	err := errors.Join(withDeployment.client.Create(t.Context(), own), withDeployment.client.Patch(t.Context(), service, selectsOwn))
	if err != nil {
		t.Fatal(err)
	}
	withDeployment.wants(t, strings.NewReader("\n"), "leave shop", false, "from v1 to", "(v2)")
}

func TestTheLastApproverSeesARejection(t *testing.T) {
	rejected := func(rel *v1alpha2.Release) {
		vote := v1alpha2.VoteStatus{Key: "quinn", User: "quinn", Decision: "reject", Rejects: true, VetoReason: "rounds wrongly"}
		rel.Status.Votes = append(rel.Status.Votes, vote)
	}
	s := sitAt(t, "waiting", rejected)
	for _, command := range []string{"status shop", "status shop -o wide", "diff shop", "approve shop", "approve shop --digest " + s.release(t).Status.Candidate.Digest} {
		out, _ := s.run(strings.NewReader("\n"), strings.Fields(command)...)
		beforeQuestion, _, asks := strings.Cut(out, "[y/N]")
		if !strings.Contains(beforeQuestion, "! Rejected by quinn, who has no veto: “rounds wrongly”") || asks != strings.HasPrefix(command, "approve") {
			t.Errorf("%s prints\n%s", command, out)
		}
	}
}

func crashed(rel *v1alpha2.Release) {
	rel.Status.RolledBack.Evidence = v1alpha2.RollbackEvidence{Check: "live", Message: "Pod shop-1 answered 503", Pods: []string{"shop-1"}}
}

func TestHabitsAfterARollback(t *testing.T) {
	s := sitAt(t, "rolled-back", crashed)
	before := s.release(t).ResourceVersion
	s.wants(t, nil, "undo shop", true, "changed nothing, because Release shop was already rolled back to v1", "kubectl countersign reinstate shop")
	for command, want := range map[string]string{
		"undo shop --to-revision=2":        "only to the previous version",
		"promote shop --full":              "kubectl countersign approve",
		"get rollout shop --watch":         "kubectl countersign status",
		"dashboard":                        "kubectl countersign web",
		"logs shop --candidate --previous": "are gone, because it was rolled back\nTo find the logs of v2, search your log system for its Pods: shop-1",
	} {
		s.wants(t, strings.NewReader("y\n"), command, false, want)
	}
	if s.release(t).ResourceVersion != before {
		t.Error("a habit has changed the Release")
	}
	s.wants(t, nil, "status shop", true, "shop: Rolled back\nHealth: Healthy\nUsers get v1 again. v2 failed its check live", "Before the rollback of v2: Pod shop-1 answered 503")
}

func TestStatusShowsTheCrashBehindARollback(t *testing.T) {
	const crash = "Container app of Pod shop-1 ended with exit code 1"
	const details = "Its termination message: no database"
	afterRollback := func(requested bool, evidence v1alpha2.RollbackEvidence) func(*v1alpha2.Release) {
		return func(rel *v1alpha2.Release) {
			rel.Status.RolledBack.Requested = requested
			rel.Status.RolledBack.Evidence = evidence
		}
	}
	automatic := sitAt(t, "rolled-back", afterRollback(false, v1alpha2.RollbackEvidence{Message: crash, Crash: details}))
	automatic.wants(t, nil, "status shop", true, crash, details)
	automatic.wants(t, nil, "logs shop --candidate", false, crash, details)
	requested := sitAt(t, "rolled-back", afterRollback(true, v1alpha2.RollbackEvidence{Message: "olga requested a rollback", Crash: crash}))
	requested.wants(t, nil, "status shop", true, "Before the rollback of v2: "+crash)
}

func TestAdviceFitsTheSituation(t *testing.T) {
	paused := sitAt(t, "rolled-back", func(rel *v1alpha2.Release) { rel.Spec.Paused = true })
	paused.wants(t, nil, "status shop", true, "The Release is paused")
	paused.wants(t, strings.NewReader("\n"), "resume shop", true) // it moves nothing, so it asks nothing

	queued := sitAt(t, "waiting", func(rel *v1alpha2.Release) { waitsForObservation(rel); rel.Status.Candidate.Digest = "" })
	queued.wants(t, nil, "break-glass shop --ticket I --reason r", false, "kubectl countersign end-observation")

	bothFail := sitAt(t, "waiting", func(rel *v1alpha2.Release) {
		previous(rel)
		rel.Status.Previous.Unhealthy, rel.Status.Active.FailureTime, rel.Status.Active.CompletionTime = "fails", new(metav1.Now()), nil
	})
	if got, _ := bothFail.run(nil, "status", "shop"); !strings.Contains(got, "To roll back") || !strings.Contains(got, "it is failing") {
		t.Errorf("while both versions fail, the status is:\n%s", got)
	}
}

func TestStatusShowsTheWorstPods(t *testing.T) {
	s := sitAt(t, "waiting", nil)
	for i := range 30 {
		pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{
			Namespace: "shop", Name: fmt.Sprint("shop-", 10+i), Labels: v1alpha2.Slot{Workload: "shop", Color: v1alpha2.Blue}.Labels("shop"),
		}}
		pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
		pod.Status.ContainerStatuses = []corev1.ContainerStatus{{RestartCount: int32(i % 2)}}
		if i == 20 {
			pod.Status.Conditions = nil
			pod.Status.ContainerStatuses[0].State.Waiting = &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}
		}
		if err := s.client.Create(t.Context(), pod); err != nil {
			t.Fatal(err)
		}
	}
	s.wants(t, nil, "status shop", true, "├─ shop-30 ", "CrashLoopBackOff", "1 restart\n", "and 28 more Pods, with 14 restarts")
}

func TestDailyWorkNeedsTenTerms(t *testing.T) {
	rarerTerm := regexp.MustCompile(`(?i)\b(digest|sha256|epoch|seat|slot|quorum|receipt|color)s?\b`)
	statuses, _ := filepath.Glob("testdata/*.status.txt")
	for _, file := range append(statuses, "testdata/rolled-back.history.txt", "../../docs/getting-started/tutorial.md") {
		text, err := os.ReadFile(file)
		if term := rarerTerm.Find(text); err != nil || term != nil {
			t.Errorf("%s has the term %q (%v)", file, term, err)
		}
		if lines := strings.Count(string(text), "\n"); strings.HasSuffix(file, ".txt") && lines > 24 {
			t.Errorf("%s has %d lines", file, lines)
		}
	}
}

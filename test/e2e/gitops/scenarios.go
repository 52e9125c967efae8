// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"net/http"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

type scenario struct {
	tool  tool
	title string
	play  func(*story)
}

func (s scenario) name() string { return s.tool.name + "/" + s.title }

// scenarios returns all scenarios. The long ones are first, so that the run does not end with one of them alone.
func scenarios() []scenario {
	all := slices.Concat(fluxScenarios, argoCDScenarios)
	for _, s := range []scenario{
		{title: "install", play: install},
		{title: "adoption", play: adoption},
		{title: "update", play: update},
		{title: "newer-commit", play: newerCommit},
		{title: "veto", play: veto},
		{title: "revert-while-waiting", play: revertWhileWaiting},
		{title: "revert-while-observing", play: revertOf(app{Image: "v2", Observation: long})},
		{title: "revert-after-observing", play: revertOf(v2)},
		{title: "automatic-rollback", play: automaticRollback},
		{title: "config-only", play: configOnly},
		{title: "hashed-config", play: hashedConfig},
		{title: "new-service", play: newService},
		{title: "new-worker", play: newWorker},
		{title: "removed-worker", play: removedWorker},
		{title: "deletion", play: deletion},
	} {
		for _, s.tool = range []tool{argoCD, flux, helm} {
			all = append(all, s)
		}
	}
	return all
}

var v1, v2, v3 = app{Image: "v1"}, app{Image: "v2"}, app{Image: "v3"}

// install commits a new application together with its Release.
func install(s *story) {
	s.commit(v1)
	s.approveSlowly(v1)
	s.startLoad()
	s.heals()
	s.serves("shop", v1)
}

// adoption adds a Release to a running application.
func adoption(s *story) {
	s.startPlain(v1)
	s.commit(v1)
	s.approveSlowly(v1)
	s.until("the Pods of the Deployment have ended", func() (bool, any) {
		pods := s.pods(client.MatchingLabels{"app": "shop"})
		return len(pods) == 1 && pods[0].Labels[v1alpha1.ColorLabel] != "", names(pods)
	})
}

func update(s *story) {
	s.start(v1)
	s.commit(v2)
	s.approveSlowly(v2)
}

// newerCommit replaces a candidate that waits. The vote for that candidate does not count for the next one.
func newerCommit(s *story) {
	s.start(v1)
	s.commit(v2)
	s.vote("alice", s.candidate())
	s.commit(v3)
	digest := s.candidate()
	if approvals := s.release().Status.Approvals; approvals != "0/2" {
		s.fail("the newer candidate has the approvals %s", approvals)
	}
	s.approve(digest, v3)
}

// veto checks that a sync does not undo a veto, and that the tool applies the fix.
func veto(s *story) {
	s.start(v1)
	s.commit(v2)
	s.vote("bob", v1alpha1.RejectPrefix+s.candidate())
	s.stalled(v1alpha1.ReasonRejected)
	s.heals()
	s.shows(s.tool.stalled)
	s.stalled(v1alpha1.ReasonRejected)
	s.released(v3)
	s.shows(s.tool.stable)
}

func revertWhileWaiting(s *story) {
	first := s.start(v1)
	s.commit(v2)
	s.candidate()
	s.revert()
	s.stable(first)
	s.shows(s.tool.stable)
}

// revertOf reverts a promoted version. That is a rollback, and needs no votes.
func revertOf(second app) func(*story) {
	return func(s *story) {
		first := s.start(v1)
		s.released(second)
		if second.Observation == long {
			s.shows(s.tool.observing)
		}
		s.revert()
		s.serves("shop", v1)
		s.forbid(second)
		s.stable(first)
		s.shows(s.tool.stable)
	}
}

// automaticRollback breaks a version during its observation. Git still has that version, and no sync may restore it.
func automaticRollback(s *story) {
	first, bad := s.start(app{Image: "v1", Checked: true}), app{Image: "v2", Checked: true, Observation: long}
	s.released(bad)
	s.activeReady(1)
	s.sick = true
	for _, pod := range s.activePods() {
		response, err := web.Post("http://"+pod.Status.PodIP+":8080/sick", "", http.NoBody)
		s.must(err)
		s.must(response.Body.Close())
	}
	s.stalled(v1alpha1.ReasonRolledBack)
	s.serves("shop", v1)
	s.forbid(bad)
	s.sick = false
	s.heals()
	s.shows(s.tool.stalled)
	s.stalled(v1alpha1.ReasonRolledBack)
	s.revert()
	s.stable(first)
	s.shows(s.tool.stable)
}

// configOnly changes only the ConfigMap. A Pod that starts before the approval still gets the approved value.
func configOnly(s *story) {
	s.start(app{Image: "v1", Setting: "red"})
	blue := app{Image: "v1", Setting: "blue"}
	s.commit(blue)
	s.await("there is a candidate", func(r v1alpha1.ReleaseStatus) bool { return r.Candidate != nil })
	blue.Replicas = 2
	s.commit(blue)
	s.activeReady(2)
	s.approveSlowly(blue)
}

// hashedConfig lets the tool prune the ConfigMap of the active revision. New Pods and a rollback must still work.
func hashedConfig(s *story) {
	red := app{Image: "v1", Setting: "red", Hashed: true}
	first := s.start(red)
	blue := app{Image: "v1", Setting: "blue", Hashed: true}
	s.commit(blue)
	s.gone(&corev1.ConfigMap{ObjectMeta: s.named(red.ConfigName())})
	s.restarts(func() {
		s.annotate(s.admin, s.release(), v1alpha1.RestartAnnotation, s.release().Status.Active.RestartRequest())
	})
	s.approveSlowly(blue)
	s.revert()
	s.serves("shop", red)
	s.stable(first)
}

// newService adds a Service together with a new image. Before the approval, it answers with the active version.
func newService(s *story) {
	s.start(v1)
	next := app{Image: "v2", SecondService: true}
	s.commit(next)
	s.await("the candidate is ready", func(r v1alpha1.ReleaseStatus) bool { return r.Candidate != nil && r.Candidate.ReadyTime != nil })
	s.serves("admin", v1)
	for range 20 {
		if version, err := s.ask("admin"); version != v1.version() {
			s.fail("before the approval, the new Service answers with %q (%v)", version, err)
		}
	}
	s.approveSlowly(next)
	s.serves("admin", next)
}

// newWorker adds a worker, which must not keep running before its approval.
func newWorker(s *story) {
	s.start(v1)
	next, mail := app{Image: "v2", Worker: true}, client.MatchingLabels{"app": "mail"}
	s.commit(next)
	s.await("the candidate is ready", func(r v1alpha1.ReleaseStatus) bool { return r.Candidate != nil && r.Candidate.ReadyTime != nil })
	s.until("the worker has no Pod", func() (bool, any) { return len(s.pods(mail)) == 0, names(s.pods(mail)) })
	s.approveSlowly(next)
	s.until("the approved worker runs", func() (bool, any) {
		pods := s.pods(mail)
		return len(pods) == 1 && pods[0].Labels[v1alpha1.PartLabel] == "mail" && ready(pods[0]), names(pods)
	})
}

// removedWorker removes a worker with its Service. The Service answers until the promotion, and is gone after the observation.
func removedWorker(s *story) {
	withAPI := app{Image: "v1", API: true}
	s.start(withAPI)
	s.commit(v2)
	s.gone(s.deployment("shop-api"))
	s.await("the candidate waits", func(r v1alpha1.ReleaseStatus) bool { return r.Phase == v1alpha1.PhaseAwaitingApproval })
	s.resync()
	s.serves("api", withAPI)
	s.approveSlowly(v2)
	s.resync()
	s.gone(&corev1.Service{ObjectMeta: s.named("api")})
	s.shows(s.tool.stable)
}

// deletion prunes only the Release, and reverts that. Then it deletes the whole application.
func deletion(s *story) {
	s.start(v1)
	pods := names(s.activePods())
	s.commit(app{Image: "v1", NoRelease: true})
	s.gone(s.release())
	s.resync()
	s.revert()
	s.await("the Release is Stable again without a vote", func(r v1alpha1.ReleaseStatus) bool { return r.Phase == v1alpha1.PhaseStable && r.Candidate == nil })
	if now := names(s.activePods()); now != pods {
		s.fail("the Pods %s have replaced %s", now, pods)
	}
	s.shows(s.tool.stable)
	s.stopLoad()
	s.must(s.admin.Delete(s.ctx, s.syncer()))
	s.gone(s.syncer(), s.release(), s.deployment("shop"), &corev1.Service{ObjectMeta: s.named("shop")})
	s.until("all Pods have ended", func() (bool, any) { return len(s.pods()) == 0, names(s.pods()) })
}

func (s *story) gone(objects ...client.Object) {
	for _, o := range objects {
		s.until("the tool has deleted "+o.GetName(), func() (bool, any) { return !s.get(o), o.GetFinalizers() })
	}
}

func (s *story) deployment(name string) *appsv1.Deployment {
	d := &appsv1.Deployment{ObjectMeta: s.named(name)}
	s.get(d)
	return d
}

func (s *story) pods(options ...client.ListOption) []corev1.Pod {
	var list corev1.PodList
	s.must(s.admin.List(s.ctx, &list, append(options, client.InNamespace(s.namespace))...))
	return list.Items
}

func (s *story) activePods() []corev1.Pod {
	return s.pods(client.MatchingLabels{v1alpha1.ColorLabel: string(s.release().Status.Active.Color)})
}

// activeReady waits until the active color has this number of Pods, and all are ready.
func (s *story) activeReady(replicas int) {
	s.until("the active Pods are ready", func() (bool, any) {
		pods := s.activePods()
		return len(pods) == replicas && !slices.ContainsFunc(pods, func(p corev1.Pod) bool { return !ready(p) }), names(pods)
	})
}

// restarts checks that a request replaces the only active Pod.
func (s *story) restarts(request func()) {
	old := names(s.activePods())
	request()
	s.until("a new Pod has replaced "+old, func() (bool, any) {
		pods := s.activePods()
		return len(pods) == 1 && pods[0].Name != old && ready(pods[0]), names(pods)
	})
}

func ready(pod corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

func names(pods []corev1.Pod) string {
	var all []string
	for _, pod := range pods {
		all = append(all, pod.Name)
	}
	return strings.Join(all, ", ")
}

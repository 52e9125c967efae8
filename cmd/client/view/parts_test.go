// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/digest"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

func podOf(image string) corev1.PodTemplateSpec {
	return corev1.PodTemplateSpec{Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "app", Image: image}}}}
}

var invoices = v1alpha1.ConfigRef{Kind: v1alpha1.CronJobKind, Name: "shop-invoices"}

func cronJobOf(schedule string) v1alpha1.Workload {
	c := v1alpha1.Workload{Kind: v1alpha1.PartCronJob, Name: "invoices", CronJob: batchv1.CronJobSpec{Schedule: schedule}}
	*c.Pod() = podOf("app@sha256:1")
	return c
}

func stepOf(name, image string) v1alpha1.Step {
	return v1alpha1.Step{Name: name, Job: v1alpha1.StepJob{Template: runtime.RawExtension{Raw: []byte(`{"spec":{"containers":[{"name":"app","image":"` + image + `"}]}}`)}}}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// application is a Release without Services. Its candidate changes worker mail and CronJob invoices, and replaces
// worker old by worker fresh. Worker steady and step migrate stay the same.
func application() *World {
	w := &World{Cluster: "cluster", Now: time.Now(), PartRecords: map[string]v1alpha1.Workload{}}
	rel := &w.Release
	rel.ObjectMeta = metav1.ObjectMeta{Namespace: "prod", Name: "shop", UID: "uid"}
	parts := func() (all []v1alpha1.Part) {
		spec := w.spec()
		for _, c := range spec.Parts() {
			all = append(all, v1alpha1.Part{Kind: c.Kind, Name: c.Name, Hash: must(digest.PartHash(c))})
		}
		return all
	}
	steady := v1alpha1.Worker{Name: "steady", Template: podOf("app@sha256:1")}
	rel.Spec.Workers = []v1alpha1.Worker{steady, {Name: "mail", Template: podOf("app@sha256:1")}, {Name: "old", Template: podOf("app@sha256:1")}}
	rel.Spec.CronJobs = []v1alpha1.CronJob{{Name: "invoices", WorkloadRef: &v1alpha1.WorkloadRef{Name: "shop-invoices"}}}
	rel.Spec.Steps = []v1alpha1.Step{stepOf("migrate", "app@sha256:1"), stepOf("seed", "app@sha256:1"), stepOf("gone", "app@sha256:1")}
	w.Sources = Sources{invoices: cronJobOf("@daily")}
	active := v1alpha1.Revision{Color: v1alpha1.Blue, Digest: "sha256:1", Parts: parts(), StepHashes: digest.Steps(rel.Spec.Steps)}
	spec := w.spec()
	for i, c := range spec.Parts() {
		w.PartRecords[active.Parts[i].Hash] = c
	}

	rel.Spec.Workers = []v1alpha1.Worker{steady, {Name: "mail", Template: podOf("app@sha256:2")}, {Name: "fresh", Template: podOf("tool:latest")}}
	rel.Spec.Steps = []v1alpha1.Step{rel.Spec.Steps[0], stepOf("seed", "app@sha256:2")}
	w.Sources[invoices] = cronJobOf("@hourly")
	c := &v1alpha1.CandidateStatus{Color: v1alpha1.Green, RevisionNumber: 2, Size: v1alpha1.FullSize, Parts: parts(), SpecHash: must(digest.SpecHash(rel.Spec))}
	c.Digest = must(digest.Of(digest.Input{Cluster: "cluster", Namespace: "prod", Name: "shop", UID: "uid", RevisionNumber: 2, Spec: w.spec(), Parts: c.Parts}))
	rel.Status = v1alpha1.ReleaseStatus{Phase: v1alpha1.PhaseAwaitingApproval, WaitingFor: "1 of qa", Active: &v1alpha1.ActiveStatus{Revision: active}, Candidate: c}
	return w
}

func lacks(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if strings.Contains(text, part) {
			t.Errorf("it prints\n%s\nwant no %q", text, part)
		}
	}
}

func TestDiffShowsEachPartAndStep(t *testing.T) {
	diff := DiffOf(application())
	text := diff.Text(Style{})
	contains(t, text,
		"Worker mail\n  ~ template.spec.containers[app].image: app@sha256:1 -> app@sha256:2",
		"CronJob invoices\n  ~ schedule: @daily -> @hourly", "Worker fresh (added)\n  + ", "Worker old (removed)", "Unchanged\n  Worker steady",
		"does not cover the content of image tool:latest", "Step migrate (unchanged)\n  It runs for this revision too, with image app@sha256:1",
		"Step seed (changed", "+ template.spec.containers[app].image: app@sha256:2", "Step gone (removed)", "matches: the plugin computed")
	lacks(t, text, "Pod template", "green", "Services", "NOT SHOWN")
	contains(t, strings.Join(diff.Parts[0].Says, "\n"), "Steps migrate, seed will run in this order", "has no Pods and is not tested")
}

func TestDiffShowsOnlyWhatTheDigestCovers(t *testing.T) {
	t.Run("a source that changed after the digest", func(t *testing.T) {
		w := application()
		w.Sources[invoices] = cronJobOf("@yearly")
		diff := DiffOf(w)
		contains(t, diff.Text(Style{}), "NOT SHOWN\n  An approval also covers CronJob invoices")
		if lacks(t, diff.Text(Style{}), "@yearly"); !diff.Digest.Differs() {
			t.Error("the plugin would vote")
		}
	})
	t.Run("a copy of adopted Pods without a Deployment", func(t *testing.T) {
		w := application()
		w.Release.Status.Active, w.Release.Status.Adopted = nil, &v1alpha1.AdoptedStatus{Name: "shop", RevisionHash: "old"}
		contains(t, DiffOf(w).Text(Style{}), "NOT SHOWN", "a copy of the old Pods of Deployment shop, which you cannot see")
	})
	t.Run("a missing source, and a forged record", func(t *testing.T) {
		w := application()
		w.Sources = nil
		w.PartRecords[w.status().Candidate.Parts[3].Hash] = cronJobOf("@yearly")
		text := DiffOf(w).Text(Style{Color: true})
		contains(t, text, escapes[bad]+"  An approval also covers CronJob invoices", "not verified")
		lacks(t, text, "@yearly")
	})
	t.Run("a forged record of the active revision hides no change", func(t *testing.T) {
		w := application()
		w.PartRecords[w.status().Active.Parts[1].Hash] = w.Release.Spec.Parts()[1]
		contains(t, DiffOf(w).Text(Style{}), "Worker mail\n  + template.metadata: {}\n  + template.spec.containers[app].image: app@sha256:2", "earlier content is missing")
	})
	t.Run("a tag that moved", func(t *testing.T) {
		w := application()
		parts := w.status().Candidate.Parts[2:3]
		got := w.partChanges(v1alpha1.Revision{Parts: parts, Images: []string{"tool:latest@sha256:1"}}, v1alpha1.Revision{Parts: parts, Images: []string{"tool:latest@sha256:2"}})
		if len(got[0].Changes) != 1 || got[0].Changes[0].After.String() != "tool:latest@sha256:2" || len(got[0].Says) > 0 {
			t.Errorf("got %+v", got)
		}
	})
}

func TestStatusShowsPartsAndSteps(t *testing.T) {
	w := application()
	st := w.status()
	st.Steps = []v1alpha1.StepStatus{{Name: "migrate", Digest: st.Active.Digest, State: v1alpha1.StepSucceeded}}
	st.Parts = []v1alpha1.PartStatus{
		{Kind: v1alpha1.PartWorker, Name: "mail", Replicas: 2, AvailableReplicas: 1, Message: "a Pod crashes"},
		{Kind: v1alpha1.PartCronJob, Name: "invoices", UpToDate: true, Suspended: true},
	}
	text := ReportOf(w).Text(Style{})
	contains(t, text, "Steps migrate, seed will run", "changes Worker mail, adds Worker fresh, changes CronJob invoices, removes Worker old",
		"NotStarted  migrate", "shop-mail-active", "1/2 Pods available, not updated yet  a Pod crashes", "suspended")
	lacks(t, text, "blue", "green", "[]")
	contains(t, ReportOf(w).Text(Style{}), "Steps migrate, seed will run")
	contains(t, OverviewOf("prod", []v1alpha1.Release{w.Release}).Text(Style{}), "1 of qa, then step migrate, seed")

	st.Steps = []v1alpha1.StepStatus{{Name: "migrate", Digest: st.Candidate.Digest, State: v1alpha1.StepRunning, Job: v1alpha1.JobStatus{Name: "shop-migrate-1"}}}
	text = ReportOf(w).Text(Style{})
	contains(t, text, "Running     migrate", "Job shop-migrate-1", "Step seed will run", "Its steps have begun")
	lacks(t, text, "has no Pods and")
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"slices"
	"strings"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

func bindDeletionRecorder(t *testing.T, s harness.WholeChart) {
	t.Helper()
	binding := &rbacv1.ClusterRoleBinding{
		Name:     "countersign-deletion-recorder",
		RoleRef:  rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: "countersign-deletion-recorder"},
		Subjects: []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: rbacv1.UserKind, Name: harness.WebhookUser}},
	}
	admin := s.Server.Client(t, framework.Admin)
	framework.Must(t, admin.Create(framework.Context(), binding))
	t.Cleanup(func() { framework.Must(t, admin.Delete(framework.Context(), binding)) })
	s.AwaitBinding(t, &rbacv1.RoleBinding{
		Namespace: s.Namespace, RoleRef: binding.RoleRef, Subjects: binding.Subjects,
	})
}

func TestWhoeverDeletesAnOptionalWorkloadIsAnAuthor(t *testing.T) {
	authenticatedPool.Join(t)
	const release = `release: {services: [{name: shop}, {name: api}], workloads: [{name: shop}, {name: api, optional: true},
		{name: report, kind: CronJob, optional: true}, {name: cleanup, kind: CronJob, optional: true}]}`
	const schedule = `spec: {schedule: "0 0 1 1 *",
		jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: app, image: "countersign.local/demoapp:v1"}]}}}}}`
	const report = `{apiVersion: batch/v1, kind: CronJob, metadata: {name: report}, ` + schedule + `}`
	const cleanup = `{apiVersion: batch/v1, kind: CronJob, metadata: {name: cleanup}, ` + schedule + `}`
	const all = `apps: {shop: {}, api: {}}, objects: [` + cleanup + `, ` + report + `], ` + release
	const on = `apps: {shop: {}, api: {}}, objects: [` + cleanup + `], ` + release
	const off = `apps: {shop: {}}, objects: [` + cleanup + `], ` + release
	s := harness.OpenWholeChart(t)
	wantAuthors := func(unknown string) {
		t.Helper()
		s.AwaitSources(t)
		candidate := s.AwaitGate(t)
		isKnownAuthor := slices.Equal(candidate.Authors, []string{harness.Email("dev")})
		if candidate.UnknownAuthors.String() != unknown || (unknown == "" && !isKnownAuthor) {
			t.Fatalf("the authors are %v and %q, want dev or %q", candidate.Authors, candidate.UnknownAuthors, unknown)
		}
	}
	turnOff := func(tag string, says ...string) {
		t.Helper()
		output := s.DeployChart(t, tag, off, says...)
		if strings.Contains(output, "still names") || strings.Contains(output, "You cannot") {
			t.Errorf("Helm prints: %s", output)
		}
	}
	deleteCronJob := func(name string, options metav1.DeleteOptions) {
		t.Helper()
		selected := metav1.ListOptions{FieldSelector: "metadata.name=" + name}
		framework.Must(t, s.People["dev"].Resource("cronjobs", s.Namespace).DeleteCollection(framework.Context(), options, selected))
	}
	s.Ship(t, "v1", all)

	t.Log("by default, the author is unknown")
	deleteCronJob("cleanup", metav1.DeleteOptions{})
	wantAuthors("this release by deleting CronJob cleanup")

	t.Log("its removal from the Release has an author")
	unlisted := strings.Replace(release, ", {name: cleanup, kind: CronJob, optional: true}", "", 1)
	s.DeployChart(t, "v1", `apps: {shop: {}, api: {}}, objects: [`+report+`], `+unlisted)
	s.Await(t, "the deletion no longer has an unknown author", func(r *v1alpha2.Release) bool {
		candidate := r.Status.Candidate
		return candidate != nil && candidate.ObservedGeneration == r.Generation && !candidate.UnknownAuthors.Has(v1alpha2.CauseMissing)
	})

	t.Log("a dry run leaves no receipt, and a real deletion has an author")
	bindDeletionRecorder(t, s)
	s.DeployChart(t, "v1", all)
	s.Await(t, "the candidate is withdrawn", func(r *v1alpha2.Release) bool { return r.Status.Candidate == nil })
	deleteCronJob("report", metav1.DeleteOptions{DryRun: harness.DryRun})
	if receipt := s.Release(t).Annotations[v1alpha2.DeletionsReceiptAnnotation]; receipt != "" {
		t.Errorf("a dry run has left the receipt %s", receipt)
	}
	deleteCronJob("report", metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationForeground)})
	wantAuthors("")

	t.Log("turning off a workload needs only the usual approvals")
	turnOff("v1", "The active version of Deployment api keeps running")
	wantAuthors("")
	s.AwaitActive(t, s.VoteAtGate(t))
	s.DeleteAsAdvised(t, "api")
	s.AwaitStable(t)

	t.Log("a new Deployment arrives paused, and Helm can delete it with its Service before its first promotion")
	s.Propose(t, "v2", on)
	s.AwaitReached(t, "api-preview", "api:v2")
	s.WantsReached(t, "api", "")
	turnOff("v2")
	wantAuthors("")
	s.WantsReached(t, "api", "no Service")
}

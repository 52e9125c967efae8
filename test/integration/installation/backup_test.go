// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// backUpTwice returns two backups in which v1 is active, with a ConfigMap, a Secret and parts. In the second one, v2 has an approval.
func backUpTwice(t *testing.T) (stable, waiting framework.Backup) {
	t.Helper()
	s := harness.OpenShop(t)
	s.AddThirdApprover(t)
	s.Configure(t, "one")
	s.ApplyParts(t, "v1")
	s.ApplyApplication(t, "dev", s.BackedUpManifest(t))
	digest := s.AwaitTested(t)
	s.VoteConfigured(t, digest)
	s.AwaitActive(t, digest)
	s.AwaitStable(t)
	stable = s.BackUp(t)
	s.Apply(t, "dev", s.ConfiguredManifest(t, "v2"))
	for _, name := range []string{"shop", "shop-mail", "shop-audit"} { // v2 has only spec.template, so Helm would delete them
		s.Delete(t, harness.Object(t, "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: "+name+", namespace: "+s.Namespace+"}"))
	}
	s.Approve(t, "alice", s.AwaitTested(t))
	return stable, s.BackUp(t)
}

// releaseAndRollBack promotes the candidate with the usual approvals, and rolls back to the restored revision.
func releaseAndRollBack(t *testing.T, s *harness.Shop, restored *v1alpha2.Release) {
	t.Helper()
	s.AwaitParts(t, "v1")
	digest := s.AwaitTested(t)
	if rel := s.Release(t); rel.Status.Approvals != "0/2" {
		t.Fatalf("the candidate does not need the usual approvals: %s", framework.Describe(rel))
	}
	framework.ExpectDenied(t, "the author's approval", s.TryApprove(t, "dev", digest), "You changed this release")
	s.PromoteCandidate(t, digest)
	s.Annotate(t, "dev", v1alpha2.RollbackAnnotation, digest)
	s.AwaitActive(t, restored.Status.Active.Digest)
	s.AwaitParts(t, "v1")
}

// TestRestore replays the restores of Velero into other namespaces, in which all names of copies, hashes of Secrets and receipts differ.
func TestRestore(t *testing.T) {
	harness.ExclusivePool.Join(t)
	stable, waiting := backUpTwice(t)
	after, withStatus := harness.EmptyShop(t), harness.EmptyShop(t)
	t.Run("before Countersign is installed", func(t *testing.T) {
		after.WithoutProcesses(t, after.Operator)
		after.WithoutPolicies(t)
		after.WithoutWebhook(t)
		after.Restore(t, waiting, false)
		withStatus.Restore(t, stable, true)
		after.Annotate(t, "dev", v1alpha2.RestoreAnnotation, "sha256:guessed")
	})
	t.Run("Countersign is installed afterwards", func(t *testing.T) {
		t.Parallel()
		releaseAndRollBack(t, after, after.Confirm(t, "admin"))
		after.WantsEnvironment(t, "blue", "one")
	})
	t.Run("the backup has the status, and the spec is the active revision", func(t *testing.T) {
		t.Parallel()
		restored := withStatus.Confirm(t, "velero")
		withStatus.Await(t, "the Release is complete and ready", func(r *v1alpha2.Release) bool {
			return r.Status.Phase == v1alpha2.PhaseStable && strings.Contains(framework.Describe(r), "Ready=True") && len(r.Status.History) == 2
		})
		withStatus.Apply(t, "dev", withStatus.ConfiguredManifest(t, "v2"))
		releaseAndRollBack(t, withStatus, restored)
	})
	t.Run("Countersign is installed first", func(t *testing.T) {
		t.Parallel()
		restoreWithCountersign(t, waiting)
	})
}

func restoreWithCountersign(t *testing.T, backup framework.Backup) {
	s := harness.EmptyShop(t)
	t.Run("sec/370 tenants and other programs cannot restore", func(t *testing.T) {
		s.Allow(t, s.Namespace, "cluster-admin", harness.Email("mallory"))
		framework.ExpectDenied(t, "a Pod of the namespace's administrator", s.RestorePod(t, "mallory"), "You cannot create a Pod with the labels")
		framework.ExpectDenied(t, "a Pod of a GitOps controller", s.RestorePod(t, "argo"), "spec.trustedAutomation")
		framework.ExpectDenied(t, "a Release of a GitOps controller",
			s.TryApply(t, "argo", s.ManifestInGit(t, "v1", harness.Set("metadata.labels", harness.FieldsOf{v1alpha2.RestoredLabel: "r"}))), "spec.trustedAutomation")
	})
	s.Restore(t, backup, false)
	digest := s.AwaitRestored(t)
	t.Run("sec/371 tenants, other programs and manifests cannot confirm", func(t *testing.T) {
		framework.ExpectDenied(t, "the namespace's administrator", s.TryAnnotate(t, "mallory", v1alpha2.RestoreAnnotation, digest),
			"Only cluster administrators")
		framework.ExpectDenied(t, "a GitOps controller", s.TryAnnotate(t, "argo", v1alpha2.RestoreAnnotation, digest),
			"Only cluster administrators")
		framework.ExpectDenied(t, "another digest", s.TryAnnotate(t, "admin", v1alpha2.RestoreAnnotation, harness.DigestOne), "not the restored revision")
		manifest := s.ConfiguredManifest(t, "v2")
		harness.Set("metadata.annotations", harness.FieldsOf{"example.com/team": "shop", v1alpha2.RestoreAnnotation: digest})(manifest)
		framework.ExpectDenied(t, "a manifest that an administrator applies", s.TryApply(t, "admin", manifest), "A manifest cannot confirm")
	})
	restored := s.Confirm(t, "admin")
	t.Run("sec/370 nobody can restore a Release with an active revision", func(t *testing.T) {
		framework.ExpectDenied(t, "a Pod", s.RestorePod(t, "velero"), "has an active revision")
		set := harness.Object(t, "apiVersion: apps/v1\nkind: ReplicaSet\nmetadata: {name: planted, labels: {countersign.dev/release: other, velero.io/restore-name: r}}\n"+
			"spec: {selector: {matchLabels: {app: shop}}, template: {metadata: {labels: {app: shop, countersign.dev/release: shop}}, spec: {containers: [{name: app, image: a}]}}}")
		_, err := s.People["velero"].Resource("replicasets", s.Namespace).Create(framework.Context(), set, metav1.CreateOptions{DryRun: harness.DryRun})
		framework.ExpectDenied(t, "a ReplicaSet in the name of another Release", err, "whose Pods belong to Release shop")
		framework.ExpectDenied(t, "a confirmation", s.TryAnnotate(t, "admin", v1alpha2.RestoreAnnotation, harness.DigestOne), "waits for no restore")
	})
	releaseAndRollBack(t, s, restored)
	s.ApplyParts(t, "v1")
	s.ApplyApplication(t, "dev", s.BackedUpManifest(t))
	s.Await(t, "the operator recognizes the spec of the restored revision", func(r *v1alpha2.Release) bool {
		return r.Status.Candidate == nil && strings.Contains(framework.Describe(r), "Released=True")
	})
}

// TestRestoreInPlace restores a revision with workers. The sources in the backup have a change that nobody has approved.
func TestRestoreInPlace(t *testing.T) {
	harness.SharedPool.Join(t)
	old := harness.OpenShop(t)
	old.AddThirdApprover(t)
	old.Configure(t, "one")
	old.ApplyParts(t, "v1")
	old.ApplyApplication(t, "dev", old.BackedUpManifest(t))
	digest := old.AwaitTested(t)
	old.VoteConfigured(t, digest)
	old.AwaitActive(t, digest)
	old.AwaitParts(t, "v1")
	old.ApplyParts(t, "v2")
	old.AwaitNewDigest(t, digest)
	complete := old.BackUp(t)
	without := maps.Clone(complete)
	delete(without, appsv1.SchemeGroupVersion.WithResource("controllerrevisions"))

	for name, c := range map[string]struct {
		backup      framework.Backup
		observation int32
	}{
		"the backup has the stored revision, and so its settings":          {complete, 1},
		"the backup lacks the stored revision, so the defaults are in use": {without, 600},
	} {
		t.Run(name, func(t *testing.T) {
			s := harness.EmptyShop(t)
			s.AddThirdApprover(t)
			s.Restore(t, c.backup, false)
			worker := s.PartObject(t, "deployments", "shop-mail").GetUID()
			restored := s.Confirm(t, "admin").Status.Active
			s.AwaitParts(t, "v1")
			stored := s.Stored(t, restored.Digest)
			if parts := fmt.Sprint(stored.InPlace()); len(stored.InPlace()) != 3 || strings.Contains(parts, "worker:v2") || restored.ObservationSeconds != c.observation {
				t.Errorf("the restored revision is observed for %d seconds, and has the parts %s", restored.ObservationSeconds, parts)
			}
			if s.PartObject(t, "deployments", "shop-mail").GetUID() != worker {
				t.Error("the operator has replaced the Deployment of the worker")
			}
			s.Delete(t, s.PartObject(t, "cronjobs", "shop-invoices"))
			s.AwaitParts(t, "v1")

			digest := s.AwaitTested(t)
			s.VoteConfigured(t, digest)
			s.AwaitActive(t, digest)
			s.AwaitParts(t, "v2")
			s.Annotate(t, "dev", v1alpha2.RollbackAnnotation, digest)
			s.AwaitActive(t, restored.Digest)
			s.AwaitParts(t, "v1")
		})
	}
}

// TestRestoreOfAListedDeployment restores a chart whose Deployment has the unapproved v2, and whose Service has a selector.
func TestRestoreOfAListedDeployment(t *testing.T) {
	harness.SharedPool.Join(t)
	old := harness.OpenShop(t)
	old.AddThirdApprover(t)
	old.RunOldPods(t)
	release := old.ManifestInGit(t, "v1", harness.ListsBlueGreen(harness.ShopName))
	unstructured.RemoveNestedField(release.Object, "spec", "template")
	old.Allow(t, old.Namespace, "edit", "group:developers")
	old.Apply(t, "dev", release)
	digest := old.AwaitTested(t)
	old.VoteConfigured(t, digest)
	old.AwaitActive(t, digest)
	old.Await(t, "the old Pods are gone", func(r *v1alpha2.Release) bool { return r.Status.Adopted == nil })
	patch := `[{"op":"add","path":"/spec/template/spec/containers/0/image","value":"countersign.local/demoapp:v2"}]`
	if _, err := old.People["dev"].Resource("deployments", old.Namespace).Patch(framework.Context(), harness.ShopName, types.JSONPatchType, []byte(patch), metav1.PatchOptions{}); err != nil {
		t.Fatal(err)
	}
	old.AwaitNewDigest(t, digest)

	s := harness.EmptyShop(t)
	s.AddThirdApprover(t)
	s.Restore(t, old.BackUp(t), false)
	restored := s.Confirm(t, "admin")
	digest = s.AwaitTested(t)
	source, err := s.Admin.Resource("deployments", s.Namespace).Get(framework.Context(), harness.ShopName, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if paused, _, _ := unstructured.NestedBool(source.Object, "spec", "paused"); !paused || source.GetLabels()[v1alpha2.TemplateOfLabel] != harness.ShopName {
		t.Errorf("the Deployment of the chart is paused: %t, and has the labels %v", paused, source.GetLabels())
	}
	for _, set := range s.List(t, "replicasets") {
		if owner := metav1.GetControllerOf(&set); owner == nil || owner.Name == harness.ShopName {
			t.Errorf("ReplicaSet %s belongs to %v", set.GetName(), owner)
		}
	}
	if service := fmt.Sprint(s.List(t, "services")[0].Object["spec"]); !strings.Contains(service, "selector:map[app:shop countersign.dev/color:blue") {
		t.Errorf("the Service lacks the selector of the chart, or ours: %s", service)
	}
	candidate := s.Await(t, "the candidate exists", func(r *v1alpha2.Release) bool { return r.Status.Candidate != nil }).Status.Candidate
	if len(candidate.UnknownAuthors) > 0 || fmt.Sprint(candidate.Authors) != "[dev@example.com]" {
		t.Fatalf("a trusted restore keeps the authors of the waiting template, but they are %v and %v", candidate.Authors, candidate.UnknownAuthors)
	}
	s.PromoteCandidate(t, s.AwaitTested(t))
	s.Annotate(t, "dev", v1alpha2.RollbackAnnotation, digest)
	s.AwaitActive(t, restored.Status.Active.Digest)
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"fmt"
	"maps"
	"reflect"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

// backUp returns a backup of the namespace.
func (s *shop) backUp(t *testing.T) framework.Backup {
	t.Helper()
	backup, err := framework.BackUp(framework.Context(), s.admin.config, s.Namespace)
	if err != nil {
		t.Fatal(err)
	}
	return backup
}

// backedUpManifest is the revision that is active in the backups.
func (s *shop) backedUpManifest(t *testing.T) *unstructured.Unstructured {
	t.Helper()
	o := s.configuredManifest(t, "v1")
	withWorkers(o)
	return o
}

// backUpTwice returns two backups in which v1 is active, with a ConfigMap, a Secret and parts. In the second one, v2 has an approval.
func backUpTwice(t *testing.T) (stable, waiting framework.Backup) {
	t.Helper()
	s := openShop(t)
	s.addThirdApprover(t)
	s.configure(t, "one")
	s.applyParts(t, "v1")
	s.applyApplication(t, "dev", s.backedUpManifest(t))
	digest := s.AwaitTested(t)
	s.voteConfigured(t, digest)
	s.AwaitActive(t, digest)
	s.AwaitStable(t)
	stable = s.backUp(t)
	s.Apply(t, "dev", s.configuredManifest(t, "v2"))
	for _, name := range []string{"shop", "shop-mail", "shop-audit"} { // v2 has only spec.template, so Helm would delete them
		s.delete(t, object(t, "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: "+name+", namespace: "+s.Namespace+"}"))
	}
	s.Approve(t, "alice", s.AwaitTested(t))
	return stable, s.backUp(t)
}

// emptyShop has a policy that trusts velero, but no Service. Both velero and argo have cluster-admin.
func emptyShop(t *testing.T) *shop {
	t.Helper()
	s := openShop(t)
	s.delete(t, object(t, "apiVersion: v1\nkind: Service\nmetadata: {name: shop, namespace: "+s.Namespace+"}"))
	for _, name := range []string{"velero", "argo"} {
		s.install(t,
			object(t, fmt.Sprintf("apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: %s, namespace: %s}", name, s.Namespace)),
			object(t, fmt.Sprintf("apiVersion: rbac.authorization.k8s.io/v1\nkind: ClusterRoleBinding\nmetadata: {name: %[1]s-%[2]s}\n"+
				"roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin}\n"+
				"subjects: [{kind: ServiceAccount, name: %[1]s, namespace: %[2]s}]", name, s.Namespace)),
		)
		s.addUser(t, name, s.asAccount(t, s.Namespace, name))
	}
	trust := fmt.Sprintf(`{"spec":{"trustedAutomation":[{"user":%q,"may":["RestoreBackups"]}]}}`, s.people["velero"].name)
	if _, err := s.admin.resource("approvalpolicies", "").Patch(framework.Context(), s.Namespace, types.MergePatchType, []byte(trust), metav1.PatchOptions{}); err != nil {
		t.Fatal(err)
	}
	framework.Eventually(t, "only velero can restore", func() error {
		if argo, velero := s.restorePod(t, "argo"), s.restorePod(t, "velero"); argo == nil || velero != nil {
			return fmt.Errorf("argo gets %w, and velero gets %w", argo, velero)
		}
		return nil
	})
	return s
}

// restorePod tries to create a Pod of the Release with the label of a restored object.
func (s *shop) restorePod(t *testing.T, who string) error {
	t.Helper()
	pod := object(t, "apiVersion: v1\nkind: Pod\nspec: {serviceAccountName: bot, containers: [{name: app, image: unapproved}]}\n"+
		"metadata: {name: planted, labels: {countersign.dev/release: shop, countersign.dev/color: blue, velero.io/restore-name: r}}")
	_, err := s.people[who].resource("pods", s.Namespace).Create(framework.Context(), pod, metav1.CreateOptions{DryRun: dryRun})
	return err
}

func (s *shop) restore(t *testing.T, backup framework.Backup, withStatus bool) {
	t.Helper()
	if err := backup.Restore(framework.Context(), s.people["velero"].config, s.Namespace, withStatus); err != nil {
		t.Fatal(err)
	}
}

// awaitRestored waits until v1 serves without a confirmation, and returns the digest to confirm.
func (s *shop) awaitRestored(t *testing.T) string {
	t.Helper()
	rel := s.Await(t, "the restored Pods serve", func(r *v1alpha2.Release) bool {
		return r.Status.Restore != nil && strings.Contains(framework.Describe(r), "Available=True RestorePending")
	})
	found := rel.Status.Restore
	if !strings.Contains(found.Image, "demoapp:v1") || s.selector(t) != "blue" || rel.Status.Active != nil || rel.Status.Candidate != nil ||
		!strings.Contains(framework.Describe(rel), "kubectl countersign restore shop") {
		t.Fatalf("the Service selects %s, and the operator found %+v: %s", s.selector(t), found, framework.Describe(rel))
	}
	return found.Digest
}

// confirm confirms a restore, and checks that the restored Deployment becomes active without a change and without votes.
func (s *shop) confirm(t *testing.T, who string) *v1alpha2.Release {
	t.Helper()
	template := func() any {
		d, err := s.admin.resource("deployments", s.Namespace).Get(framework.Context(), "shop-blue", metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		return d.Object["spec"].(map[string]any)["template"]
	}
	digest, before := s.awaitRestored(t), template()
	s.Annotate(t, who, v1alpha2.RestoreAnnotation, digest)
	s.AwaitActive(t, digest)
	rel := s.Await(t, "the votes of the backup are gone", func(r *v1alpha2.Release) bool { return len(r.Status.Votes) == 0 })
	if last := rel.Status.History[0]; last.Reason != v1alpha2.SwitchRestore || !strings.Contains(last.RequestedBy, who) || len(rel.Status.Active.Approvers) > 0 {
		t.Errorf("the history has %+v, and the approvers are %v", last, rel.Status.Active.Approvers)
	}
	if r := s.awaitRecord(t, digest); r.Switch.Reason != v1alpha2.SwitchRestore || len(r.By) != 1 || !strings.Contains(r.By[0], who) || r.Switch.Evidence != nil {
		t.Errorf("the record is %+v, with %+v", r, r.Switch)
	}
	if !reflect.DeepEqual(before, template()) || s.selector(t) != "blue" {
		t.Errorf("the operator changed the restored Deployment, or the Service, which selects %s", s.selector(t))
	}
	return rel
}

// releaseAndRollBack promotes the candidate with the usual approvals, and rolls back to the restored revision.
func (s *shop) releaseAndRollBack(t *testing.T, restored *v1alpha2.Release) {
	t.Helper()
	s.awaitParts(t, "v1")
	digest := s.AwaitTested(t)
	if rel := s.Release(t); rel.Status.Approvals != "0/2" {
		t.Fatalf("the candidate does not need the usual approvals: %s", framework.Describe(rel))
	}
	framework.ExpectDenied(t, "the author's approval", s.TryApprove(t, "dev", digest), "You changed this release")
	s.PromoteCandidate(t, digest)
	s.Annotate(t, "dev", v1alpha2.RollbackAnnotation, digest)
	s.AwaitActive(t, restored.Status.Active.Digest)
	s.awaitParts(t, "v1")
}

// TestRestore replays the restores of Velero into other namespaces, in which all names of copies, hashes of Secrets and receipts differ.
func TestRestore(t *testing.T) {
	exclusivePool.join(t)
	stable, waiting := backUpTwice(t)
	after, withStatus := emptyShop(t), emptyShop(t)
	t.Run("before Countersign is installed", func(t *testing.T) {
		after.withoutProcesses(t, after.Operator)
		after.withoutPolicies(t)
		after.withoutWebhook(t)
		after.restore(t, waiting, false)
		withStatus.restore(t, stable, true)
		after.Annotate(t, "dev", v1alpha2.RestoreAnnotation, "sha256:guessed")
	})
	t.Run("Countersign is installed afterwards", func(t *testing.T) {
		t.Parallel()
		after.releaseAndRollBack(t, after.confirm(t, "admin"))
		after.wantsEnvironment(t, "blue", "one")
	})
	t.Run("the backup has the status, and the spec is the active revision", func(t *testing.T) {
		t.Parallel()
		restored := withStatus.confirm(t, "velero")
		withStatus.Await(t, "the Release is complete and ready", func(r *v1alpha2.Release) bool {
			return r.Status.Phase == v1alpha2.PhaseStable && strings.Contains(framework.Describe(r), "Ready=True") && len(r.Status.History) == 2
		})
		withStatus.Apply(t, "dev", withStatus.configuredManifest(t, "v2"))
		withStatus.releaseAndRollBack(t, restored)
	})
	t.Run("Countersign is installed first", func(t *testing.T) {
		t.Parallel()
		restoreWithCountersign(t, waiting)
	})
}

func restoreWithCountersign(t *testing.T, backup framework.Backup) {
	s := emptyShop(t)
	t.Run("sec/370 tenants and other programs cannot restore", func(t *testing.T) {
		s.allow(t, s.Namespace, "cluster-admin", email("mallory"))
		framework.ExpectDenied(t, "a Pod of the namespace's administrator", s.restorePod(t, "mallory"), "You cannot create a Pod with the labels")
		framework.ExpectDenied(t, "a Pod of a GitOps controller", s.restorePod(t, "argo"), "spec.trustedAutomation")
		framework.ExpectDenied(t, "a Release of a GitOps controller",
			s.TryApply(t, "argo", s.manifest(t, "v1", set("metadata.labels", fieldsOf{v1alpha2.RestoredLabel: "r"}))), "spec.trustedAutomation")
	})
	s.restore(t, backup, false)
	digest := s.awaitRestored(t)
	t.Run("sec/371 tenants, other programs and manifests cannot confirm", func(t *testing.T) {
		framework.ExpectDenied(t, "the namespace's administrator", s.TryAnnotate(t, "mallory", v1alpha2.RestoreAnnotation, digest),
			"Only cluster administrators")
		framework.ExpectDenied(t, "a GitOps controller", s.TryAnnotate(t, "argo", v1alpha2.RestoreAnnotation, digest),
			"Only cluster administrators")
		framework.ExpectDenied(t, "another digest", s.TryAnnotate(t, "admin", v1alpha2.RestoreAnnotation, digestOne), "not the restored revision")
		manifest := s.configuredManifest(t, "v2")
		set("metadata.annotations", fieldsOf{"example.com/team": "shop", v1alpha2.RestoreAnnotation: digest})(manifest)
		framework.ExpectDenied(t, "a manifest that an administrator applies", s.TryApply(t, "admin", manifest), "A manifest cannot confirm")
	})
	restored := s.confirm(t, "admin")
	t.Run("sec/370 nobody can restore a Release with an active revision", func(t *testing.T) {
		framework.ExpectDenied(t, "a Pod", s.restorePod(t, "velero"), "has an active revision")
		set := object(t, "apiVersion: apps/v1\nkind: ReplicaSet\nmetadata: {name: planted, labels: {countersign.dev/release: other, velero.io/restore-name: r}}\n"+
			"spec: {selector: {matchLabels: {app: shop}}, template: {metadata: {labels: {app: shop, countersign.dev/release: shop}}, spec: {containers: [{name: app, image: a}]}}}")
		_, err := s.people["velero"].resource("replicasets", s.Namespace).Create(framework.Context(), set, metav1.CreateOptions{DryRun: dryRun})
		framework.ExpectDenied(t, "a ReplicaSet in the name of another Release", err, "whose Pods belong to Release shop")
		framework.ExpectDenied(t, "a confirmation", s.TryAnnotate(t, "admin", v1alpha2.RestoreAnnotation, digestOne), "waits for no restore")
	})
	s.releaseAndRollBack(t, restored)
	s.applyParts(t, "v1")
	s.applyApplication(t, "dev", s.backedUpManifest(t))
	s.Await(t, "the operator recognizes the spec of the restored revision", func(r *v1alpha2.Release) bool {
		return r.Status.Candidate == nil && strings.Contains(framework.Describe(r), "Released=True")
	})
}

// TestRestoreInPlace restores a revision with workers. The sources in the backup have a change that nobody has approved.
func TestRestoreInPlace(t *testing.T) {
	sharedPool.join(t)
	old := openShop(t)
	old.addThirdApprover(t)
	old.configure(t, "one")
	old.applyParts(t, "v1")
	old.applyApplication(t, "dev", old.backedUpManifest(t))
	digest := old.AwaitTested(t)
	old.voteConfigured(t, digest)
	old.AwaitActive(t, digest)
	old.awaitParts(t, "v1")
	old.applyParts(t, "v2")
	old.awaitNewDigest(t, digest)
	complete := old.backUp(t)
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
			s := emptyShop(t)
			s.addThirdApprover(t)
			s.restore(t, c.backup, false)
			worker := s.partObject(t, "deployments", "shop-mail").GetUID()
			restored := s.confirm(t, "admin").Status.Active
			s.awaitParts(t, "v1")
			stored := s.stored(t, restored.Digest)
			if parts := fmt.Sprint(stored.InPlace()); len(stored.InPlace()) != 3 || strings.Contains(parts, "worker:v2") || restored.ObservationSeconds != c.observation {
				t.Errorf("the restored revision is observed for %d seconds, and has the parts %s", restored.ObservationSeconds, parts)
			}
			if s.partObject(t, "deployments", "shop-mail").GetUID() != worker {
				t.Error("the operator has replaced the Deployment of the worker")
			}
			s.delete(t, s.partObject(t, "cronjobs", "shop-invoices"))
			s.awaitParts(t, "v1")

			digest := s.AwaitTested(t)
			s.voteConfigured(t, digest)
			s.AwaitActive(t, digest)
			s.awaitParts(t, "v2")
			s.Annotate(t, "dev", v1alpha2.RollbackAnnotation, digest)
			s.AwaitActive(t, restored.Digest)
			s.awaitParts(t, "v1")
		})
	}
}

// TestRestoreOfAListedDeployment restores a chart whose Deployment has the unapproved v2, and whose Service has a selector.
func TestRestoreOfAListedDeployment(t *testing.T) {
	sharedPool.join(t)
	old := openShop(t)
	old.addThirdApprover(t)
	old.runOldPods(t)
	release := old.manifest(t, "v1", listsBlueGreen(shopName))
	unstructured.RemoveNestedField(release.Object, "spec", "template")
	old.allow(t, old.Namespace, "edit", "group:developers")
	old.Apply(t, "dev", release)
	digest := old.AwaitTested(t)
	old.voteConfigured(t, digest)
	old.AwaitActive(t, digest)
	old.Await(t, "the old Pods are gone", func(r *v1alpha2.Release) bool { return r.Status.Adopted == nil })
	patch := `[{"op":"add","path":"/spec/template/spec/containers/0/image","value":"countersign.local/demoapp:v2"}]`
	if _, err := old.people["dev"].resource("deployments", old.Namespace).Patch(framework.Context(), shopName, types.JSONPatchType, []byte(patch), metav1.PatchOptions{}); err != nil {
		t.Fatal(err)
	}
	old.awaitNewDigest(t, digest)

	s := emptyShop(t)
	s.addThirdApprover(t)
	s.restore(t, old.backUp(t), false)
	restored := s.confirm(t, "admin")
	digest = s.AwaitTested(t)
	source, err := s.admin.resource("deployments", s.Namespace).Get(framework.Context(), shopName, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if paused, _, _ := unstructured.NestedBool(source.Object, "spec", "paused"); !paused || source.GetLabels()[v1alpha2.TemplateOfLabel] != shopName {
		t.Errorf("the Deployment of the chart is paused: %t, and has the labels %v", paused, source.GetLabels())
	}
	for _, set := range s.list(t, "replicasets") {
		if owner := metav1.GetControllerOf(&set); owner == nil || owner.Name == shopName {
			t.Errorf("ReplicaSet %s belongs to %v", set.GetName(), owner)
		}
	}
	if service := fmt.Sprint(s.list(t, "services")[0].Object["spec"]); !strings.Contains(service, "selector:map[app:shop countersign.dev/color:blue") {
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

// restoreStage has a Release that waits for the confirmation of a restore, and one with an active revision.
func restoreStage(t *testing.T) *stage {
	s := newStage(t)
	for name, status := range map[string]func(*unstructured.Unstructured){
		"shop": set("status.restore", fieldsOf{"digest": digestOne, "color": "blue"}), "active": promoted(digestOne),
	} {
		s.put(t, "dev", withStamp(object(t, releaseText(name)), email("dev")))
		s.alter(t, "operator", "releases/"+name+"/status", status)
	}
	return s
}

func restoreRules() []rule {
	confirms := func(user, digest string) func(*unstructured.Unstructured) {
		return all(annotate(v1alpha2.RestoreAnnotation, digest), annotate(v1alpha2.RestoreReceiptAnnotation, "v1 "+email(user)+" "+digest+" envelope"))
	}
	return []rule{{
		policy: votesPolicy, row: "sec/371", says: "You cannot confirm a restore of Release ",
		refused: []attempt{
			{what: "by the namespace's administrator", who: "mallory", on: "releases/shop", change: confirms("mallory", digestOne)},
			{what: "with the receipt of an administrator", who: "mallory", on: "releases/shop", change: confirms("admin", digestOne)},
			{what: "without a receipt", who: "admin", on: "releases/shop", change: annotate(v1alpha2.RestoreAnnotation, digestOne)},
			{what: "of another digest", who: "admin", on: "releases/shop", change: confirms("admin", digestTwo)},
			{what: "with an active revision", who: "admin", on: "releases/active", change: confirms("admin", digestOne)},
		},
		admitted: []attempt{
			{what: "by a cluster administrator", who: "admin", on: "releases/shop", change: confirms("admin", digestOne)},
			{what: "with a new receipt for the authors", who: "admin", on: "releases/shop",
				change: all(confirms("admin", digestOne), annotate(v1alpha2.AuthorsReceiptAnnotation, "v1 again"))},
		},
	}}
}

func TestRestorePolicy(t *testing.T) {
	policyPool.join(t)
	s := restoreStage(t)
	for _, r := range restoreRules() {
		s.run(t, r)
	}
}

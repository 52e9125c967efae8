// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"context"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

const (
	statusPolicy   = "only-the-operator-writes.countersign.dev"
	deletionPolicy = "releases-and-policies-stay-usable.countersign.dev"
)

func authorsRules() []rule {
	alice, dana, dev := harness.Email("alice"), harness.Email("dana"), harness.Email("dev")
	return append(deletionReceiptRules(), []rule{{
		policy: harness.VotesPolicy,
		says:   ", so you cannot approve it (signed in as ", row: "sec/01",
		refused: []harness.Attempt{
			{What: "an author approves", Who: "dev", On: "releases/shop", Change: harness.Cast("dev", dev, harness.DigestOne)},
			{What: "another author approves", Who: "dana", On: "releases/shop", Change: harness.Cast("dana", dana, harness.DigestOne)},
			{What: "the author of a changed spec approves", Who: "dev", On: "releases/other-spec", Change: harness.Cast("dev", dev, harness.DigestOne)},
			{What: "an author whom only the status lists approves", Who: "mallory", On: "releases/shop", Change: harness.Cast("mallory", harness.Email("mallory"), harness.DigestOne)},
		},
		admitted: []harness.Attempt{
			{What: "an author rejects", Who: "dev", On: "releases/shop", Change: harness.Cast("dev", dev, "reject:"+harness.DigestOne)},
			{What: "another person approves", Who: "alice", On: "releases/shop", Change: harness.Cast("alice", alice, harness.DigestOne)},
			{What: "the author of the promoted spec approves", Who: "dev", On: "releases/same-spec", Change: harness.Cast("dev", dev, harness.DigestOne)},
		},
	}, {
		policy: harness.VotesPolicy,
		says:   "The webhook countersign did not record ", row: "sec/25",
		refused: []harness.Attempt{
			{What: "the author of a changed spec is dropped", Who: "dana", On: "releases/other-spec", Change: harness.All(harness.Image("v2"), harness.Stamp(dana))},
		},
		admitted: []harness.Attempt{
			{What: "the author of the promoted spec is dropped", Who: "dana", On: "releases/same-spec", Change: harness.All(harness.Image("v2"), harness.Stamp(dana))},
		},
	}}...)
}

func TestAuthorsPolicy(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := harness.AuthorsStage(t)
	for _, r := range authorsRules() {
		run(t, s, r)
	}
}

func statusStage(t *testing.T) *harness.Stage {
	s := harness.NewStage(t)
	o := harness.Object(t, harness.ReleaseText("shop"))
	harness.Stamp(harness.Email("dev"))(o)
	s.Put(t, "dev", o)
	s.Alter(t, "operator", "releases/shop/status", harness.Candidate(harness.DigestOne))
	s.Put(t, "operator", harness.Object(t, harness.IndexText("shop", "shop", "shop-preview")))
	s.Actors["namespace-controller"] = s.Account(t, "system:serviceaccount:kube-system:namespace-controller")
	stored := harness.Object(t, auditRecordText("existing"))
	if _, err := s.Actors["operator"].Of(stored).Create(framework.Context(), stored, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Actors["operator"].Of(stored).Delete(context.Background(), stored.GetName(), metav1.DeleteOptions{}); err != nil {
			t.Error(err)
		}
	})
	return s
}

func auditRecordText(name string) string {
	return "apiVersion: countersign.dev/v1alpha2\nkind: AuditRecord\nmetadata: {name: " + name + "}\ndata: YQ=="
}

func statusRules() []rule {
	return []rule{{
		policy: statusPolicy, row: "sec/22 D20",
		says: " cannot write the status of Release ",
		refused: []harness.Attempt{
			{What: "an author changes the candidate's digest", Who: "dev", On: "releases/shop/status",
				Change: harness.Set("status.candidate.digest", harness.DigestTwo)},
			{What: "an author marks the candidate as active", Who: "dev", On: "releases/shop/status", Change: harness.Promoted(harness.DigestTwo)},
			{What: "an author removes the candidate", Who: "dev", On: "releases/shop/status", Change: harness.Drop("status.candidate")},
			{What: "an admin changes the status", Who: "admin", On: "releases/shop/status", Change: harness.Set("status.replicas", int64(7))},
			{What: "a ServiceAccount of the tenant changes the status", Who: "robot", On: "releases/shop/status",
				Change: harness.Set("status.replicas", int64(7))},
		},
		admitted: []harness.Attempt{{What: "the operator changes the status", Who: "operator", On: "releases/shop/status",
			Change: harness.Set("status.replicas", int64(7)), Not: []string{"update"}}},
	}, {
		policy: statusPolicy, row: "sec/18",
		says: " a ReleaseIndex, because only the operator may",
		refused: []harness.Attempt{
			{What: "a Service removed", Who: "admin", On: "releaseindexes/releases", Change: harness.Drop("services.shop")},
			{What: "the ReleaseIndex deleted", Who: "dev", On: "releaseindexes/releases"},
			{What: "the ReleaseIndex deleted by a ServiceAccount of the tenant", Who: "robot", On: "releaseindexes/releases"},
		},
		admitted: []harness.Attempt{
			{What: "a Service removed by the operator", Who: "operator", On: "releaseindexes/releases", Change: harness.Drop("services.shop")},
			{What: "the ReleaseIndex deleted by the operator", Who: "operator", On: "releaseindexes/releases"},
			{What: "deleted with its namespace", Who: "namespace-controller", On: "releaseindexes/releases"},
		},
	}, {
		policy: statusPolicy,
		says:   " an AuditRecord, because only the operator may",
		refused: []harness.Attempt{
			{What: "an admin forges a record", Who: "admin", Create: auditRecordText("forged")},
			{What: "an admin changes a record", Who: "admin", On: "auditrecords/existing", Change: harness.Set("data", "Yg==")},
			{What: "an admin deletes a record", Who: "admin", On: "auditrecords/existing"},
		},
		admitted: []harness.Attempt{{What: "the operator deletes a record", Who: "operator", On: "auditrecords/existing", Not: []string{"delete collection"}}},
	}}
}

func TestStatusPolicy(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := statusStage(t)
	for _, r := range statusRules() {
		run(t, s, r)
	}
	t.Run("status cannot be written through the Release itself", func(t *testing.T) {
		s.Alter(t, "dev", "releases/shop", harness.All(harness.Set("status.replicas", int64(9)), harness.Label("tier", "front")))
		if n, _, _ := unstructured.NestedInt64(s.Get(t, "releases/shop").Object, "status", "replicas"); n != 0 {
			t.Errorf("status.replicas is %d", n)
		}
	})
	t.Run("the Release cannot be written through its status", func(t *testing.T) {
		s.Alter(t, "operator", "releases/shop/status", harness.All(harness.Set("status.replicas", int64(8)), harness.Image("v9"), harness.Cast("x", "x", harness.DigestOne)))
		got := s.Get(t, "releases/shop")
		if len(got.GetAnnotations()) != 3 {
			t.Errorf("annotations are %v", got.GetAnnotations())
		}
		if n := got.GetGeneration(); n != 1 {
			t.Errorf("generation is %d, so the spec was changed", n)
		}
	})
}

const finalizer = "countersign.dev/release"

// deletionStage has Release shop with a finalizer, Release leaving, which is terminating, and
// ApprovalPolicy lasting. The author, the bot and the approver can change but not delete them.
func deletionStage(t *testing.T) *harness.Stage {
	s := harness.NewStage(t)
	bot := "system:serviceaccount:" + s.Namespace + ":syncer"
	s.Actors["author"] = s.Impersonating(t, "admin", withToken(harness.Email("author")))
	s.Actors["bot"] = s.Impersonating(t, "admin", withToken(bot))
	s.Allow(t, s.Namespace, "countersign-release-author", harness.Email("author"), bot)
	s.InstallObjects(t, harness.Documents(t, []byte(`
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: policy-editor}
rules: [{apiGroups: [countersign.dev], resources: [approvalpolicies], verbs: [create, get, update, patch]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: policy-editor}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: policy-editor}
subjects: [{apiGroup: rbac.authorization.k8s.io, kind: User, name: `+harness.Email("author")+`}]
---
`+policyNamed("lasting")))...)
	for _, name := range []string{"shop", "leaving"} {
		o := harness.Object(t, harness.ReleaseText(name))
		harness.Stamp(harness.Email("dev"))(o)
		o.SetFinalizers([]string{finalizer})
		s.Put(t, "dev", o)
	}
	if err := harness.DeleteForGood(t, s.Actors["dev"].Resource("releases", s.Namespace), "leaving"); err != nil {
		t.Fatalf("dev cannot delete a Release: %v", err)
	}
	return s
}

func withToken(user string) rest.ImpersonationConfig {
	return rest.ImpersonationConfig{UserName: user, Groups: []string{"system:authenticated"},
		Extra: map[string][]string{"authentication.kubernetes.io/credential-id": {"JTI=" + user}}}
}

func policyNamed(name string) string {
	return "apiVersion: countersign.dev/v1alpha2\nkind: ApprovalPolicy\nmetadata: {name: " + name + "}\n" +
		"spec: {namespaces: [nowhere], rules: [{name: any, requiredApprovals: 1, groups: [qa]}]}"
}

func deletionRules() []rule {
	empty := harness.Drop("metadata.finalizers")
	other := harness.Set("metadata.finalizers", []any{"example.com/other"})
	owned := harness.Set("metadata.ownerReferences", harness.Owners)
	fresh := func(by string) string { return withAnnotations(harness.ReleaseText("fresh"), harness.Stamp(by), owned) }
	return []rule{{
		policy: deletionPolicy, row: "sec/20",
		says: "You cannot remove the finalizer ",
		refused: []harness.Attempt{
			{What: "removed from a terminating Release", Who: "dev", On: "releases/leaving", Change: empty},
			{What: "removed from another Release", Who: "dev", On: "releases/shop", Change: empty},
			{What: "replaced by another finalizer", Who: "dev", On: "releases/shop", Change: other},
			{What: "removed by a ServiceAccount of the tenant", Who: "robot", On: "releases/shop", Change: empty},
		},
		admitted: []harness.Attempt{
			{What: "removed by the operator", Who: "operator", On: "releases/shop", Change: empty},
			{What: "another finalizer added", Who: "dev", On: "releases/shop",
				Change: harness.Set("metadata.finalizers", []any{finalizer, "example.com/other"})},
			{What: "another finalizer added by a user who cannot delete the Release", Who: "author", On: "releases/shop",
				Change: harness.Set("metadata.finalizers", []any{finalizer, "example.com/other"})},
			{What: "a Release is deleted", Who: "dev", On: "releases/shop"},
		},
	}, {
		policy: deletionPolicy, row: "sec/154",
		says: " another value could make Helm, Argo CD, Flux or kubectl prune it",
		refused: []harness.Attempt{
			{What: "the label of kubectl apply --prune", Who: "author", On: "releases/shop", Change: harness.Label("applyset.kubernetes.io/part-of", "x")},
			{What: "the annotation of Argo CD", Who: "author", On: "releases/shop", Change: harness.Annotate("argocd.argoproj.io/tracking-id", "x")},
			{What: "the label of Flux on an ApprovalPolicy", Who: "author", On: "approvalpolicies/lasting", Change: harness.Label("kustomize.toolkit.fluxcd.io/name", "x")},
		},
		admitted: []harness.Attempt{
			{What: "a user who can delete the Release", Who: "dev", On: "releases/shop", Change: harness.Label("applyset.kubernetes.io/part-of", "x")},
			{What: "a new Release", Who: "author", Create: withAnnotations(harness.ReleaseText("fresh"), harness.Stamp(harness.Email("author")), harness.Label("applyset.kubernetes.io/part-of", "x"))},
			{What: "another label", Who: "author", On: "releases/shop", Change: harness.Label("tier", "front")},
		},
	}, {
		policy: deletionPolicy, row: "sec/66",
		says: " cannot change the owners of ",
		refused: []harness.Attempt{
			{What: "a developer adds an owner that does not exist", Who: "author", On: "releases/shop", Change: owned},
			{What: "a ServiceAccount adds an owner that does not exist", Who: "bot", On: "releases/shop", Change: owned},
			// RBAC refuses an update.
			{What: "an approver adds an owner that does not exist", Who: "approver", On: "releases/shop", Change: owned, Not: []string{"update"}},
			{What: "a developer creates a Release with such an owner", Who: "author", Create: fresh(harness.Email("author"))},
			{What: "an ApprovalPolicy with such an owner", Who: "author", On: "approvalpolicies/lasting", Change: owned},
			{What: "a new ApprovalPolicy with such an owner", Who: "author", Create: harness.Transform(policyNamed("fresh"), owned)},
		},
		admitted: []harness.Attempt{
			{What: "changed by a user who can delete the Release", Who: "dev", On: "releases/shop", Change: owned},
			{What: "created by a user who can delete the Release", Who: "dev", Create: fresh(harness.Email("dev"))},
			{What: "an ApprovalPolicy changed by a user who can delete it", Who: "admin", On: "approvalpolicies/lasting", Change: owned},
			{What: "another label", Who: "author", On: "releases/shop", Change: harness.Label("tier", "front")},
		},
	}}
}

func TestDeletionPolicy(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := deletionStage(t)
	for _, r := range deletionRules() {
		t.Run(r.says, func(t *testing.T) { run(t, s, r) })
	}
}

// deletionReceiptRules uses AuthorsStage. There, the actor recorder is the webhook's account with permissions for all namespaces.
func deletionReceiptRules() []rule {
	receipt := harness.Annotate(v1alpha2.DeletionsReceiptAnnotation, "another")
	restored := withAnnotations(harness.ReleaseText("restored"), harness.Stamp(harness.Email("dev")), receipt)
	return []rule{{
		policy: harness.VotesPolicy, says: "You cannot write receipts.countersign.dev/deletions", row: "sec/991",
		refused: []harness.Attempt{
			{What: "a receipt added", Who: "mallory", On: "releases/shop", Change: receipt},
			{What: "a receipt replaced", Who: "mallory", On: "releases/same-spec", Change: receipt},
			{What: "the webhook with a RoleBinding of the namespace", Who: "webhook", On: "releases/shop", Change: receipt},
		},
		admitted: []harness.Attempt{
			{What: "the webhook with a ClusterRoleBinding", Who: "recorder", On: "releases/same-spec", Change: receipt},
			{What: "a receipt removed", Who: "dev", On: "releases/same-spec", Change: harness.Annotate(v1alpha2.DeletionsReceiptAnnotation, "")},
			{What: "a receipt kept", Who: "dev", On: "releases/same-spec", Change: harness.Annotate("example.com/team", "web")},
			{What: "a copy of a Release with a receipt", Who: "dev", Create: restored},
		},
	}, {
		policy: harness.VotesPolicy, says: "can only record deletions in a Release", row: "sec/991",
		refused: []harness.Attempt{
			{What: "the webhook pauses a Release", Who: "recorder", On: "releases/shop", Change: harness.Set("spec.paused", true)},
			{What: "the webhook requests an abort", Who: "recorder", On: "releases/shop", Change: harness.Annotate(v1alpha2.AbortAnnotation, harness.DigestOne)},
		},
		admitted: []harness.Attempt{{What: "the webhook adds a receipt", Who: "recorder", On: "releases/shop", Change: receipt}},
	}}
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"context"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"

	"github.com/countersign/countersign/test/framework"
)

const (
	statusPolicy   = "only-the-operator-writes.countersign.dev"
	deletionPolicy = "releases-and-policies-stay-usable.countersign.dev"
)

// authorsStage has Release shop, which dev and dana have changed. mallory is also an author, but
// only in the status.
func authorsStage(t *testing.T) *stage {
	s := newStage(t)
	o := object(t, releaseText("shop"))
	stamp(email("dev"))(o)
	s.put(t, "dev", o)
	s.alter(t, "dana", "releases/shop", all(image("v2"), stamp(email("dana"), email("dev"))))
	s.alter(t, "operator", "releases/shop/status", all(candidate(digestOne), set("status.candidate.authors", []any{email("mallory")})))

	// dev wrote these two Releases. The candidate of only the first one has the spec of the active revision.
	for name, hasActiveSpec := range map[string]bool{"same-spec": true, "other-spec": false} {
		o := object(t, releaseText(name))
		stamp(email("dev"))(o)
		s.put(t, "dev", o)
		s.alter(t, "operator", "releases/"+name+"/status", func(o *unstructured.Unstructured) {
			promoted(digestTwo)(o)
			active, _, _ := unstructured.NestedMap(o.Object, "status", "active")
			all(candidate(digestOne), set("status.internal.candidateHasActiveSpec", hasActiveSpec), set("status.active", active))(o)
		})
	}

	s.actors["webhook"] = s.asAccount(t, framework.SystemNamespace, framework.WebhookName)
	s.actors["recorder"] = s.account(t, webhookUser)
	s.alter(t, "recorder", "releases/same-spec", annotate("receipts.countersign.dev/deletions", "envelope"))
	return s
}

func authorsRules() []rule {
	alice, dana, dev := email("alice"), email("dana"), email("dev")
	return append(deletionReceiptRules(), []rule{{
		policy: votesPolicy,
		says:   ", so you cannot approve it (signed in as ", row: "sec/01",
		refused: []attempt{
			{what: "an author approves", who: "dev", on: "releases/shop", change: cast("dev", dev, digestOne)},
			{what: "another author approves", who: "dana", on: "releases/shop", change: cast("dana", dana, digestOne)},
			{what: "the author of a changed spec approves", who: "dev", on: "releases/other-spec", change: cast("dev", dev, digestOne)},
			{what: "an author whom only the status lists approves", who: "mallory", on: "releases/shop", change: cast("mallory", email("mallory"), digestOne)},
		},
		admitted: []attempt{
			{what: "an author rejects", who: "dev", on: "releases/shop", change: cast("dev", dev, "reject:"+digestOne)},
			{what: "another person approves", who: "alice", on: "releases/shop", change: cast("alice", alice, digestOne)},
			{what: "the author of the promoted spec approves", who: "dev", on: "releases/same-spec", change: cast("dev", dev, digestOne)},
		},
	}, {
		policy: votesPolicy,
		says:   "The webhook countersign did not record ", row: "sec/25",
		refused: []attempt{
			{what: "the author of a changed spec is dropped", who: "dana", on: "releases/other-spec", change: all(image("v2"), stamp(dana))},
		},
		admitted: []attempt{
			{what: "the author of the promoted spec is dropped", who: "dana", on: "releases/same-spec", change: all(image("v2"), stamp(dana))},
		},
	}}...)
}

func TestAuthorsPolicy(t *testing.T) {
	policyPool.join(t)
	s := authorsStage(t)
	for _, r := range authorsRules() {
		s.run(t, r)
	}
}

func statusStage(t *testing.T) *stage {
	s := newStage(t)
	o := object(t, releaseText("shop"))
	stamp(email("dev"))(o)
	s.put(t, "dev", o)
	s.alter(t, "operator", "releases/shop/status", candidate(digestOne))
	s.put(t, "operator", object(t, indexText("shop", "shop", "shop-preview")))
	s.actors["namespace-controller"] = s.account(t, "system:serviceaccount:kube-system:namespace-controller")
	stored := object(t, auditRecordText("existing"))
	if _, err := s.actors["operator"].of(stored).Create(framework.Context(), stored, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.actors["operator"].of(stored).Delete(context.Background(), stored.GetName(), metav1.DeleteOptions{}); err != nil {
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
		refused: []attempt{
			{what: "an author changes the candidate's digest", who: "dev", on: "releases/shop/status",
				change: set("status.candidate.digest", digestTwo)},
			{what: "an author marks the candidate as active", who: "dev", on: "releases/shop/status", change: promoted(digestTwo)},
			{what: "an author removes the candidate", who: "dev", on: "releases/shop/status", change: drop("status.candidate")},
			{what: "an admin changes the status", who: "admin", on: "releases/shop/status", change: set("status.replicas", int64(7))},
			{what: "a ServiceAccount of the tenant changes the status", who: "robot", on: "releases/shop/status",
				change: set("status.replicas", int64(7))},
		},
		admitted: []attempt{{what: "the operator changes the status", who: "operator", on: "releases/shop/status",
			change: set("status.replicas", int64(7)), not: []string{"update"}}},
	}, {
		policy: statusPolicy, row: "sec/18",
		says: " a ReleaseIndex, because only the operator may",
		refused: []attempt{
			{what: "a Service removed", who: "admin", on: "releaseindexes/releases", change: drop("services.shop")},
			{what: "the ReleaseIndex deleted", who: "dev", on: "releaseindexes/releases"},
			{what: "the ReleaseIndex deleted by a ServiceAccount of the tenant", who: "robot", on: "releaseindexes/releases"},
		},
		admitted: []attempt{
			{what: "a Service removed by the operator", who: "operator", on: "releaseindexes/releases", change: drop("services.shop")},
			{what: "the ReleaseIndex deleted by the operator", who: "operator", on: "releaseindexes/releases"},
			{what: "deleted with its namespace", who: "namespace-controller", on: "releaseindexes/releases"},
		},
	}, {
		policy: statusPolicy,
		says:   " an AuditRecord, because only the operator may",
		refused: []attempt{
			{what: "an admin forges a record", who: "admin", create: auditRecordText("forged")},
			{what: "an admin changes a record", who: "admin", on: "auditrecords/existing", change: set("data", "Yg==")},
			{what: "an admin deletes a record", who: "admin", on: "auditrecords/existing"},
		},
		admitted: []attempt{{what: "the operator deletes a record", who: "operator", on: "auditrecords/existing", not: []string{"delete collection"}}},
	}}
}

func TestStatusPolicy(t *testing.T) {
	policyPool.join(t)
	s := statusStage(t)
	for _, r := range statusRules() {
		s.run(t, r)
	}
	t.Run("status cannot be written through the Release itself", func(t *testing.T) {
		s.alter(t, "dev", "releases/shop", all(set("status.replicas", int64(9)), label("tier", "front")))
		if n, _, _ := unstructured.NestedInt64(s.get(t, "releases/shop").Object, "status", "replicas"); n != 0 {
			t.Errorf("status.replicas is %d", n)
		}
	})
	t.Run("the Release cannot be written through its status", func(t *testing.T) {
		s.alter(t, "operator", "releases/shop/status", all(set("status.replicas", int64(8)), image("v9"), cast("x", "x", digestOne)))
		got := s.get(t, "releases/shop")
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
func deletionStage(t *testing.T) *stage {
	s := newStage(t)
	bot := "system:serviceaccount:" + s.Namespace + ":syncer"
	s.actors["author"] = s.impersonating(t, "admin", withToken(email("author")))
	s.actors["bot"] = s.impersonating(t, "admin", withToken(bot))
	s.allow(t, s.Namespace, "countersign-release-author", email("author"), bot)
	s.install(t, documents(t, []byte(`
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: policy-editor}
rules: [{apiGroups: [countersign.dev], resources: [approvalpolicies], verbs: [create, get, update, patch]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: policy-editor}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: policy-editor}
subjects: [{apiGroup: rbac.authorization.k8s.io, kind: User, name: `+email("author")+`}]
---
`+policyNamed("lasting")))...)
	for _, name := range []string{"shop", "leaving"} {
		o := object(t, releaseText(name))
		stamp(email("dev"))(o)
		o.SetFinalizers([]string{finalizer})
		s.put(t, "dev", o)
	}
	if err := deleteForGood(t, s.actors["dev"].resource("releases", s.Namespace), "leaving"); err != nil {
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
	empty := drop("metadata.finalizers")
	other := set("metadata.finalizers", []any{"example.com/other"})
	owned := set("metadata.ownerReferences", owners)
	fresh := func(by string) string { return withAnnotations(releaseText("fresh"), stamp(by), owned) }
	return []rule{{
		policy: deletionPolicy, row: "sec/20",
		says: "You cannot remove the finalizer ",
		refused: []attempt{
			{what: "removed from a terminating Release", who: "dev", on: "releases/leaving", change: empty},
			{what: "removed from another Release", who: "dev", on: "releases/shop", change: empty},
			{what: "replaced by another finalizer", who: "dev", on: "releases/shop", change: other},
			{what: "removed by a ServiceAccount of the tenant", who: "robot", on: "releases/shop", change: empty},
		},
		admitted: []attempt{
			{what: "removed by the operator", who: "operator", on: "releases/shop", change: empty},
			{what: "another finalizer added", who: "dev", on: "releases/shop",
				change: set("metadata.finalizers", []any{finalizer, "example.com/other"})},
			{what: "another finalizer added by a user who cannot delete the Release", who: "author", on: "releases/shop",
				change: set("metadata.finalizers", []any{finalizer, "example.com/other"})},
			{what: "a Release is deleted", who: "dev", on: "releases/shop"},
		},
	}, {
		policy: deletionPolicy, row: "sec/154",
		says: " another value could make Helm, Argo CD, Flux or kubectl prune it",
		refused: []attempt{
			{what: "the label of kubectl apply --prune", who: "author", on: "releases/shop", change: label("applyset.kubernetes.io/part-of", "x")},
			{what: "the annotation of Argo CD", who: "author", on: "releases/shop", change: annotate("argocd.argoproj.io/tracking-id", "x")},
			{what: "the label of Flux on an ApprovalPolicy", who: "author", on: "approvalpolicies/lasting", change: label("kustomize.toolkit.fluxcd.io/name", "x")},
		},
		admitted: []attempt{
			{what: "a user who can delete the Release", who: "dev", on: "releases/shop", change: label("applyset.kubernetes.io/part-of", "x")},
			{what: "a new Release", who: "author", create: withAnnotations(releaseText("fresh"), stamp(email("author")), label("applyset.kubernetes.io/part-of", "x"))},
			{what: "another label", who: "author", on: "releases/shop", change: label("tier", "front")},
		},
	}, {
		policy: deletionPolicy, row: "sec/66",
		says: " cannot change the owners of ",
		refused: []attempt{
			{what: "a developer adds an owner that does not exist", who: "author", on: "releases/shop", change: owned},
			{what: "a ServiceAccount adds an owner that does not exist", who: "bot", on: "releases/shop", change: owned},
			// RBAC refuses an update.
			{what: "an approver adds an owner that does not exist", who: "approver", on: "releases/shop", change: owned, not: []string{"update"}},
			{what: "a developer creates a Release with such an owner", who: "author", create: fresh(email("author"))},
			{what: "an ApprovalPolicy with such an owner", who: "author", on: "approvalpolicies/lasting", change: owned},
			{what: "a new ApprovalPolicy with such an owner", who: "author", create: transform(policyNamed("fresh"), owned)},
		},
		admitted: []attempt{
			{what: "changed by a user who can delete the Release", who: "dev", on: "releases/shop", change: owned},
			{what: "created by a user who can delete the Release", who: "dev", create: fresh(email("dev"))},
			{what: "an ApprovalPolicy changed by a user who can delete it", who: "admin", on: "approvalpolicies/lasting", change: owned},
			{what: "another label", who: "author", on: "releases/shop", change: label("tier", "front")},
		},
	}}
}

func TestDeletionPolicy(t *testing.T) {
	policyPool.join(t)
	s := deletionStage(t)
	for _, r := range deletionRules() {
		t.Run(r.says, func(t *testing.T) { s.run(t, r) })
	}
}

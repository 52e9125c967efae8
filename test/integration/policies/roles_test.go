// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestApproversChangeNothing checks that users with only role countersign-release-approver can annotate and
// pause a Release, but not change its spec.
func TestApproversChangeNothing(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Apply(t, "dev", s.ManifestInGit(t, "v1"))
	s.AwaitTested(t)
	spec := func(field string, value any) map[string]any {
		return map[string]any{"spec": map[string]any{field: value}}
	}
	for field, value := range map[string]any{
		"template": map[string]any{"metadata": map[string]any{"annotations": map[string]any{"by": "alice"}}},
		"services": []any{map[string]any{"name": "other"}}, "checks": map[string]any{}, "config": map[string]any{"configMaps": []any{map[string]any{"name": "a"}}},
		"observationSeconds": 7, "minReadySeconds": 7, "scaleDownDelaySeconds": 7, "progressDeadlineSeconds": 77, "irreversible": true,
		"replicas": 7, "previewReplicas": 1,
	} {
		t.Run("refused: "+field, func(t *testing.T) {
			framework.ExpectDenied(t, "an approver changes "+field, s.TryPatch(t, "alice", spec(field, value)),
				"You may only vote on Release shop", "kubectl create rolebinding ", " -n "+s.Namespace+" --clusterrole=countersign-release-author --user=alice@example.com")
		})
	}
	rel, err := s.People["alice"].Resource("releases", s.Namespace).Get(framework.Context(), harness.ShopName, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	for what, try := range map[string]func(dynamic.ResourceInterface) error{
		"update": func(r dynamic.ResourceInterface) error {
			_, err := r.Update(framework.Context(), rel, metav1.UpdateOptions{})
			return err
		},
		"delete": func(r dynamic.ResourceInterface) error {
			return r.Delete(framework.Context(), harness.ShopName, metav1.DeleteOptions{})
		},
		"create": func(r dynamic.ResourceInterface) error {
			again := s.ManifestInGit(t, "v1")
			again.SetName("again")
			_, err := r.Create(framework.Context(), again, metav1.CreateOptions{})
			return err
		},
		"scale": func(r dynamic.ResourceInterface) error {
			_, err := r.Patch(framework.Context(), harness.ShopName, types.MergePatchType, []byte(`{"spec":{"replicas":7}}`), metav1.PatchOptions{}, "scale")
			return err
		},
		"status": func(r dynamic.ResourceInterface) error {
			_, err := r.Patch(framework.Context(), harness.ShopName, types.MergePatchType, []byte(`{"status":{"phase":"Stable"}}`), metav1.PatchOptions{},
				"status")
			return err
		},
	} {
		t.Run("refused: "+what, func(t *testing.T) {
			framework.ExpectDenied(t, "an approver: "+what, try(s.People["alice"].Resource("releases", s.Namespace)), "alice@example.com", "cannot")
		})
	}
	for _, paused := range []bool{true, false} {
		if err := s.TryPatch(t, "alice", spec("paused", paused)); err != nil {
			t.Errorf("an approver sets paused to %t: %v", paused, err)
		}
	}
	s.Approve(t, "alice", s.AwaitTested(t))
	if err := s.TryPatch(t, "dev", spec("observationSeconds", 7)); err != nil {
		t.Errorf("an author changes the spec: %v", err)
	}
}

// TestAuditor checks that role countersign-auditor can read everything for an audit, but no Secrets, and cannot
// write.
func TestAuditor(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Apply(t, "dev", s.ManifestInGit(t, "v1"))
	s.AwaitDigest(t)
	s.InstallObjects(t,
		harness.Object(t, "apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: auditor, namespace: "+s.Namespace+"}"),
		harness.Object(t, "apiVersion: rbac.authorization.k8s.io/v1\nkind: ClusterRoleBinding\nmetadata: {name: auditor-"+s.Namespace+"}\n"+
			"roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: countersign-auditor}\nsubjects: [{kind: ServiceAccount, name: auditor, namespace: "+s.Namespace+"}]"),
	)
	auditor := s.AsAccount(t, s.Namespace, "auditor")
	s.AddActor(t, "auditor", auditor)
	for _, resource := range []string{
		"releases", "deployments", "cronjobs", "controllerrevisions", "services", "events",
		"approvalpolicies", "validatingadmissionpolicies", "validatingadmissionpolicybindings", "mutatingwebhookconfigurations", "clusterroles", "clusterrolebindings", "rolebindings",
	} {
		if _, err := auditor.Resource(resource, "").List(framework.Context(), metav1.ListOptions{}); err != nil {
			t.Errorf("it cannot read %s: %v", resource, err)
		}
	}
	if _, err := auditor.Resource("releaseindexes", v1alpha2.ProbeNamespace).Get(framework.Context(), v1alpha2.IndexName, metav1.GetOptions{}); err != nil {
		t.Errorf("it cannot read the result of the self-test: %v", err)
	}
	_, err := auditor.Resource("secrets", framework.SystemNamespace).List(framework.Context(), metav1.ListOptions{})
	framework.ExpectDenied(t, "the auditor reads Secrets", err, "cannot list resource \"secrets\"")
	framework.ExpectDenied(t, "the auditor adds an annotation", s.TryAnnotate(t, "auditor", "note", "seen"),
		"cannot patch resource \"releases\"")
}

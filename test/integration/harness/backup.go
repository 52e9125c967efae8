// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

// BackUp returns a backup of the namespace.
func (s *Shop) BackUp(t *testing.T) framework.Backup {
	t.Helper()
	backup, err := framework.BackUp(framework.Context(), s.Admin.Config, s.Namespace)
	if err != nil {
		t.Fatal(err)
	}
	return backup
}

// BackedUpManifest is the revision that is active in the backups.
func (s *Shop) BackedUpManifest(t *testing.T) *unstructured.Unstructured {
	t.Helper()
	o := s.ConfiguredManifest(t, "v1")
	WithWorkers(o)
	return o
}

// EmptyShop has a policy that trusts velero, but no Service. Both velero and argo have cluster-admin.
func EmptyShop(t *testing.T) *Shop {
	t.Helper()
	s := OpenShop(t)
	s.Delete(t, Object(t, "apiVersion: v1\nkind: Service\nmetadata: {name: shop, namespace: "+s.Namespace+"}"))
	for _, name := range []string{"velero", "argo"} {
		s.InstallObjects(t,
			Object(t, fmt.Sprintf("apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: %s, namespace: %s}", name, s.Namespace)),
			Object(t, fmt.Sprintf("apiVersion: rbac.authorization.k8s.io/v1\nkind: ClusterRoleBinding\nmetadata: {name: %[1]s-%[2]s}\n"+
				"roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin}\n"+
				"subjects: [{kind: ServiceAccount, name: %[1]s, namespace: %[2]s}]", name, s.Namespace)),
		)
		s.AddActor(t, name, s.AsAccount(t, s.Namespace, name))
	}
	trust := fmt.Sprintf(`{"spec":{"trustedAutomation":[{"user":%q,"may":["RestoreBackups"]}]}}`, s.People["velero"].Name)
	if _, err := s.Admin.Resource("approvalpolicies", "").Patch(framework.Context(), s.Namespace, types.MergePatchType, []byte(trust), metav1.PatchOptions{}); err != nil {
		t.Fatal(err)
	}
	framework.Eventually(t, "only velero can restore", func() error {
		if argo, velero := s.RestorePod(t, "argo"), s.RestorePod(t, "velero"); argo == nil || velero != nil {
			return fmt.Errorf("argo gets %w, and velero gets %w", argo, velero)
		}
		return nil
	})
	return s
}

// RestorePod tries to create a Pod of the Release with the label of a restored object.
func (s *Shop) RestorePod(t *testing.T, who string) error {
	t.Helper()
	pod := Object(t, "apiVersion: v1\nkind: Pod\nspec: {serviceAccountName: bot, containers: [{name: app, image: unapproved}]}\n"+
		"metadata: {name: planted, labels: {countersign.dev/release: shop, countersign.dev/color: blue, velero.io/restore-name: r}}")
	_, err := s.People[who].Resource("pods", s.Namespace).Create(framework.Context(), pod, metav1.CreateOptions{DryRun: DryRun})
	return err
}

func (s *Shop) Restore(t *testing.T, backup framework.Backup, withStatus bool) {
	t.Helper()
	if err := backup.Restore(framework.Context(), s.People["velero"].Config, s.Namespace, withStatus); err != nil {
		t.Fatal(err)
	}
}

// AwaitRestored waits until v1 serves without a confirmation, and returns the digest to confirm.
func (s *Shop) AwaitRestored(t *testing.T) string {
	t.Helper()
	rel := s.Await(t, "the restored Pods serve", func(r *v1alpha2.Release) bool {
		return r.Status.Restore != nil && strings.Contains(framework.Describe(r), "Available=True RestorePending")
	})
	found := rel.Status.Restore
	if !strings.Contains(found.Image, "demoapp:v1") || s.Selector(t) != "blue" || rel.Status.Active != nil || rel.Status.Candidate != nil ||
		!strings.Contains(framework.Describe(rel), "kubectl countersign restore shop") {
		t.Fatalf("the Service selects %s, and the operator found %+v: %s", s.Selector(t), found, framework.Describe(rel))
	}
	return found.Digest
}

// Confirm confirms a restore, and checks that the restored Deployment becomes active without a change and without votes.
func (s *Shop) Confirm(t *testing.T, who string) *v1alpha2.Release {
	t.Helper()
	template := func() any {
		d, err := s.Admin.Resource("deployments", s.Namespace).Get(framework.Context(), "shop-blue", metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		return d.Object["spec"].(map[string]any)["template"]
	}
	digest, before := s.AwaitRestored(t), template()
	s.Annotate(t, who, v1alpha2.RestoreAnnotation, digest)
	s.AwaitActive(t, digest)
	rel := s.Await(t, "the votes of the backup are gone", func(r *v1alpha2.Release) bool { return len(r.Status.Votes) == 0 })
	if last := rel.Status.History[0]; last.Reason != v1alpha2.SwitchRestore || !strings.Contains(last.RequestedBy, who) || len(rel.Status.Active.Approvers) > 0 {
		t.Errorf("the history has %+v, and the approvers are %v", last, rel.Status.Active.Approvers)
	}
	if r := s.AwaitRecord(t, digest); r.Switch.Reason != v1alpha2.SwitchRestore || len(r.By) != 1 || !strings.Contains(r.By[0], who) || r.Switch.Evidence != nil {
		t.Errorf("the record is %+v, with %+v", r, r.Switch)
	}
	if !reflect.DeepEqual(before, template()) || s.Selector(t) != "blue" {
		t.Errorf("the operator changed the restored Deployment, or the Service, which selects %s", s.Selector(t))
	}
	return rel
}

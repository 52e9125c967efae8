// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

// SetPolicy replaces the policy of the namespace. spec has its fields without the namespaces, as YAML in flow style.
func (s *Shop) SetPolicy(t *testing.T, spec string) {
	t.Helper()
	encoded, err := yaml.YAMLToJSONStrict(fmt.Appendf(nil, "{namespaces: [%s], %s}", s.Namespace, spec))
	framework.Must(t, err)
	s.Repolicy(t, fmt.Sprintf(`[{"op":"replace","path":"/spec","value":%s}]`, encoded))
}

// Regulate gives the policy of the shop the strict settings of the sample regulated, and more fields of its spec.
func (s *Shop) Regulate(t *testing.T, more string) {
	t.Helper()
	patch := `{"spec":{` + more + `"unknownAuthorPolicy":"Deny","requirements":{"start":"AfterApproval"},"unmanagedWorkloads":{"action":"Deny"}}}`
	if _, err := s.Admin.Resource("approvalpolicies", "").Patch(framework.Context(), s.Namespace, types.MergePatchType, []byte(patch), metav1.PatchOptions{}); err != nil {
		t.Fatal(err)
	}
	s.AwaitRefusal(t, s.Object("v1", "Pod", "probe", FieldsOf{}, FieldsOf{"spec": FieldsOf{"containers": []any{FieldsOf{"name": "a", "image": "a"}}}}))
}

// WithoutApprovalPolicies deletes the ApprovalPolicies of earlier tests.
func (plane *ControlPlane) WithoutApprovalPolicies(t *testing.T) {
	t.Helper()
	plane.RequireExclusive(t)
	client := plane.Admin.Resource("approvalpolicies", "")
	list, err := client.List(framework.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	for i := range list.Items {
		o := Applied(&list.Items[i])
		plane.Delete(t, o)
		t.Cleanup(func() { plane.InstallObjects(t, o) })
	}
}

// Repolicy patches the policy of the namespace.
func (s *Shop) Repolicy(t *testing.T, patch string) {
	t.Helper()
	_, err := s.Admin.Resource("approvalpolicies", "").Patch(framework.Context(), s.Namespace, types.JSONPatchType, []byte(patch),
		metav1.PatchOptions{})
	if err != nil {
		t.Fatal(err)
	}
}

// GrantOwnerRule allows a user to approve for rule owner of the namespace's policy.
func (s *Shop) GrantOwnerRule(t *testing.T, who string) {
	t.Helper()
	s.InstallObjects(t,
		Object(t, "apiVersion: rbac.authorization.k8s.io/v1\nkind: Role\nmetadata: {name: owner, namespace: "+s.Namespace+"}\n"+
			"rules: [{apiGroups: [countersign.dev], resources: [approvalrules], resourceNames: ["+s.Namespace+".owner], verbs: [approve]}]"),
		Object(t, "apiVersion: rbac.authorization.k8s.io/v1\nkind: RoleBinding\nmetadata: {name: owners, namespace: "+s.Namespace+"}\n"+
			"roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: owner}\n"+
			"subjects: [{apiGroup: rbac.authorization.k8s.io, kind: User, name: "+Email(who)+"}]"),
	)
}

// ChangePolicy applies a merge patch to the spec of the shop's policy.
func (s *Shop) ChangePolicy(t *testing.T, spec string) {
	t.Helper()
	if _, err := s.Admin.Resource("approvalpolicies", "").Patch(framework.Context(), s.Namespace, types.MergePatchType, []byte(`{"spec": `+spec+`}`), metav1.PatchOptions{}); err != nil {
		t.Fatal(err)
	}
}

// AwaitValid waits until the condition Valid of the shop's policy is about its current spec.
func (s *Shop) AwaitValid(t *testing.T, status, message string) {
	t.Helper()
	framework.Eventually(t, "the condition Valid is "+status, func() error {
		p, err := s.Admin.Resource("approvalpolicies", "").Get(framework.Context(), s.Namespace, metav1.GetOptions{})
		if err != nil {
			return err
		}
		// Helm and Flux would wait for a status.observedGeneration, and for conditions such as Ready.
		fields, _, _ := unstructured.NestedMap(p.Object, "status")
		conditions, _ := fields["conditions"].([]any)
		if len(fields) != 1 || len(conditions) != 1 {
			return fmt.Errorf("the status is %v", fields)
		}
		c := conditions[0].(map[string]any)
		if c["type"] != v1alpha2.ConditionValid || c["status"] != status || c["observedGeneration"] != p.GetGeneration() || !strings.Contains(c["message"].(string), message) {
			return fmt.Errorf("the condition is %v", c)
		}
		return nil
	})
}

const PolicyText = `
apiVersion: countersign.dev/v1alpha2
kind: ApprovalPolicy
metadata: {name: checked}
spec:
  namespaces: ["nowhere-*"]
  rules: [{name: qa, requiredApprovals: 1, groups: [qa]}]
`

func Window(schedule, duration string) map[string]any {
	return map[string]any{"schedule": schedule, "duration": duration}
}

func Windows(kind string, list ...any) func(*unstructured.Unstructured) {
	return Set("spec.windows", map[string]any{kind: list})
}

var SomeDigest = "@sha256:" + strings.Repeat("a", 64)

// Requires sets the requirements of the policy, and waits until the webhook refuses a manifest because of them.
func (s *Shop) Requires(t *testing.T, requirements FieldsOf, bad *unstructured.Unstructured, says string) {
	t.Helper()
	raw, err := json.Marshal(FieldsOf{"spec": FieldsOf{"requirements": requirements}})
	if err == nil {
		_, err = s.Admin.Resource("approvalpolicies", "").Patch(framework.Context(), s.Namespace, types.MergePatchType, raw,
			metav1.PatchOptions{})
	}
	if err != nil {
		t.Fatal(err)
	}
	framework.Eventually(t, "the webhook says: "+says, func() error {
		_, err := s.People["dev"].Of(bad).Create(framework.Context(), bad, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		if err == nil || !strings.Contains(err.Error(), says) {
			return fmt.Errorf("got the error %q", Text(err))
		}
		return nil
	})
}

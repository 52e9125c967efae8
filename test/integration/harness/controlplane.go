// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	utilrand "k8s.io/apimachinery/pkg/util/rand"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/framework"
)

const WebhookUser = "system:serviceaccount:" + framework.SystemNamespace + ":" + framework.WebhookName

// ControlPlane is a real API server, with helpers for unstructured requests.
type ControlPlane struct {
	Server *framework.Cluster
	Admin  *Actor
	// isShared is true if several tests use it at the same time.
	isShared bool
	// Denials is nil without an operator.
	Denials *DenialLog
}

// StartEmptyPlane starts a control plane without Countersign.
func StartEmptyPlane(t framework.T, options local.Options) *ControlPlane {
	t.Helper()
	auditPolicy, err := filepath.Abs("../harness/testdata/audit-policy.yaml")
	framework.Must(t, err)
	options.APIServerArgs = append(options.APIServerArgs,
		"--audit-policy-file="+auditPolicy,
		"--enable-priority-and-fairness=false", // it costs CPU for each request
	)
	options.MutatingAdmissionPolicies = true
	plane := &ControlPlane{Server: framework.StartControlPlane(t, options)}
	plane.Admin = plane.As(t, framework.Admin)
	return plane
}

// StartPolicyPlane starts a control plane with only the CRDs, the roles and the admission policies.
func StartPolicyPlane(t framework.T) *ControlPlane {
	plane := StartEmptyPlane(t, local.Options{})
	plane.Server.InstallPolicies(t)
	plane.AwaitServed(t)
	plane.AwaitPolicies(t)
	return plane
}

// StartOperatorPlane starts a complete installation, with the controllers of Kubernetes and simulated nodes.
func StartOperatorPlane(t framework.T) *ControlPlane { return StartOperatorPlaneWith(t, nil, nil) }

// StartOperatorPlaneWith is StartOperatorPlane with more flags for the API server, and for the operator and the webhook.
func StartOperatorPlaneWith(t framework.T, apiServerArgs, args []string) *ControlPlane {
	plane := StartEmptyPlane(t, local.Options{
		FakeNodes: 2,
		// OpenShift enables this plugin, which requires more permissions to set owner references.
		APIServerArgs: append(apiServerArgs, "--enable-admission-plugins=NodeRestriction,OwnerReferencesPermissionEnforcement"),
	})
	plane.Server.Install(t, framework.InstallOptions{Args: args})
	plane.extendWebhookTimeouts(t)
	plane.AwaitPolicies(t)
	plane.Denials = &DenialLog{cluster: plane.Server, offsets: map[string]int64{}}
	for _, user := range shopUsers {
		plane.Server.Client(t, user) // all shops inherit these clients, and their cached API discovery
	}
	return plane
}

// extendWebhookTimeouts keeps a busy machine from changing the results. Most webhooks fail open after one or two seconds, so the API
// server would admit a change without its author, and the candidate would need one more approval. The webhook reads this timeout from each
// request, so its reads also get more time. No test here is about a slow webhook, and the end-to-end tests keep the shipped timeouts.
func (plane *ControlPlane) extendWebhookTimeouts(t framework.T) {
	const timeoutSeconds = 15
	admin := plane.Server.Client(t, framework.Admin)
	framework.Eventually(t, "the webhooks have a longer timeout", func() error { // the operator also writes their configuration
		var configuration admissionregistrationv1.MutatingWebhookConfiguration
		if err := admin.Get(framework.Context(), client.ObjectKey{Name: WebhookName}, &configuration); err != nil {
			return err
		}
		for i := range configuration.Webhooks {
			configuration.Webhooks[i].TimeoutSeconds = new(int32(timeoutSeconds))
		}
		return admin.Update(framework.Context(), &configuration)
	})
}

// RequireExclusive stops a test before it disrupts others.
func (plane *ControlPlane) RequireExclusive(t testing.TB) {
	t.Helper()
	if plane.isShared {
		t.Fatal("this test would disrupt others on its control plane; begin it with harness.ExclusivePool.Join(t)")
	}
}

// MutatingPolicyAPI returns the apiVersion of MutatingAdmissionPolicies, which the oldest Kubernetes lacks.
func (plane *ControlPlane) MutatingPolicyAPI() string {
	return "admissionregistration.k8s.io/" + plane.Server.Plane.MutatingAdmissionPolicyVersion()
}

// InstallObjects applies objects as admin. It retries, because a new CRD or a deleted policy takes effect with a delay.
func (plane *ControlPlane) InstallObjects(t framework.T, objects ...*unstructured.Unstructured) {
	t.Helper()
	for _, o := range objects {
		framework.Eventually(t, "install "+o.GetKind()+" "+o.GetName(), func() error {
			_, err := plane.Admin.Of(o).Apply(framework.Context(), o.GetName(), o, metav1.ApplyOptions{FieldManager: "install", Force: true})
			return err
		})
	}
}

// AwaitServed waits until the API server serves the custom resources.
func (plane *ControlPlane) AwaitServed(t framework.T) {
	for _, kind := range []string{"releases", "approvalpolicies", "auditrecords", "checktemplates", "releaseindexes"} {
		framework.Eventually(t, kind+" are served", func() error {
			_, err := plane.Admin.Resource(kind, "").List(framework.Context(), metav1.ListOptions{})
			return err
		})
	}
}

// AwaitPolicies waits until the API server enforces all stored policies. It processes them in
// order, so a test policy that is created last shows when the others are active.
func (plane *ControlPlane) AwaitPolicies(t framework.T) {
	t.Helper()
	name := "canary-" + utilrand.String(6)
	for _, o := range Canary(name) {
		plane.InstallObjects(t, o)
		defer plane.Delete(t, o) // each policy slows down all later requests
	}
	probe := Object(t, "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: "+name+", namespace: default}")
	framework.Eventually(t, "the policies are enforced", func() error {
		_, err := plane.Admin.Of(probe).Create(framework.Context(), probe, metav1.CreateOptions{DryRun: DryRun})
		if err == nil {
			return errors.New("the test request is not refused")
		}
		if !strings.Contains(err.Error(), name+" is refused") {
			return err
		}
		return nil
	})
}

// Canary returns a policy that refuses ConfigMaps with its own name.
func Canary(name string) []*unstructured.Unstructured {
	policy := map[string]any{
		"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingAdmissionPolicy",
		"metadata": map[string]any{"name": name},
		"spec": map[string]any{
			"matchConstraints": map[string]any{"resourceRules": []any{map[string]any{
				"apiGroups": []any{""}, "apiVersions": []any{"*"}, "operations": []any{"CREATE"}, "resources": []any{"configmaps"},
			}}},
			"validations": []any{map[string]any{"expression": "object.metadata.name != '" + name + "'", "message": name + " is refused"}},
		},
	}
	binding := map[string]any{
		"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingAdmissionPolicyBinding",
		"metadata": map[string]any{"name": name},
		"spec":     map[string]any{"policyName": name, "validationActions": []any{"Deny"}},
	}
	return []*unstructured.Unstructured{{Object: policy}, {Object: binding}}
}

// NewNamespace creates a namespace in which the policies apply.
func (plane *ControlPlane) NewNamespace(t testing.TB) string {
	t.Helper()
	return plane.NewNamespaceWith(t, Governed)
}

// Governed are the labels of a namespace in which the policies apply.
const Governed = "{admission.countersign.dev/governed: 'true'}"

// NewNamespaceWith creates a namespace for one test.
func (plane *ControlPlane) NewNamespaceWith(t testing.TB, labels string) string {
	t.Helper()
	name := "test-" + utilrand.String(6)
	namespace := Object(t, "apiVersion: v1\nkind: Namespace\nmetadata: {name: "+name+", labels: "+labels+"}")
	if !plane.isShared {
		plane.Server.Create(t, namespace)
		return name
	}
	// The deletion of a namespace takes over a hundred requests. Deleting its Releases is enough to make it idle.
	plane.InstallObjects(t, namespace)
	t.Cleanup(func() {
		admin := plane.Server.Client(t, framework.Admin)
		framework.Must(t, admin.DeleteAllOf(framework.Context(), &v1alpha2.Release{}, client.InNamespace(name)))
	})
	return name
}

// Allow binds a ClusterRole in a namespace to users, or to groups with prefix "group:".
func (plane *ControlPlane) Allow(t testing.TB, namespace, role string, subjects ...string) {
	t.Helper()
	binding := &rbacv1.RoleBinding{
		Namespace: namespace, GenerateName: role + "-",
		RoleRef: rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: role},
	}
	for _, subject := range subjects {
		kind := rbacv1.UserKind
		name, isGroup := strings.CutPrefix(subject, "group:")
		if isGroup {
			kind = rbacv1.GroupKind
		}
		binding.Subjects = append(binding.Subjects, rbacv1.Subject{APIGroup: rbacv1.GroupName, Kind: kind, Name: name})
	}
	framework.Must(t, plane.Server.Client(t, framework.Admin).Create(framework.Context(), binding))
	plane.AwaitBinding(t, binding)
}

// AwaitBinding waits until the last subject of a binding has the rules of its role. The authorizer reads bindings from a cache.
func (plane *ControlPlane) AwaitBinding(t testing.TB, binding *rbacv1.RoleBinding) {
	t.Helper()
	var role rbacv1.ClusterRole
	framework.Must(t, plane.Server.Client(t, framework.Admin).Get(framework.Context(), client.ObjectKey{Name: binding.RoleRef.Name}, &role))
	subject := binding.Subjects[len(binding.Subjects)-1]
	config := plane.Server.Config(t, framework.Admin)
	config.Impersonate.UserName = subject.Name
	if subject.Kind == rbacv1.GroupKind {
		config.Impersonate.Groups = []string{subject.Name}
	}
	clientset, err := kubernetes.NewForConfig(config)
	framework.Must(t, err)

	request := &authorizationv1.SelfSubjectRulesReview{Spec: authorizationv1.SelfSubjectRulesReviewSpec{Namespace: binding.Namespace}}
	framework.Eventually(t, subject.Name+" has the role "+role.Name, func() error {
		review, err := clientset.AuthorizationV1().SelfSubjectRulesReviews().Create(framework.Context(), request, metav1.CreateOptions{})
		if err != nil {
			return err
		}
		for _, rule := range role.Rules {
			isGranted := slices.ContainsFunc(review.Status.ResourceRules, func(granted authorizationv1.ResourceRule) bool {
				return slices.Equal(granted.Verbs, rule.Verbs) && slices.Equal(granted.Resources, rule.Resources)
			})
			if len(rule.Resources) > 0 && !isGranted {
				return fmt.Errorf("it cannot %v %v", rule.Verbs, rule.Resources)
			}
		}
		return nil
	})
}

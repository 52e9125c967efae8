// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package workloads

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	authorizationv1 "k8s.io/api/authorization/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// rights are all RBAC rights of the accounts of an installation, in the format "where: verbs
// resource [names]". Add new rights here too.
var rights = map[string][]string{
	"countersign-webhook": {
		"cluster: create authentication.k8s.io/tokenreviews",
		"cluster: create authorization.k8s.io/subjectaccessreviews",
		"cluster: get /namespaces [kube-system]",
		"cluster: get,list,watch countersign.dev/approvalpolicies",
		"cluster: get,list,watch countersign.dev/checktemplates",
		"cluster: get admissionregistration.k8s.io/mutatingwebhookconfigurations [countersign]",
		"cluster: get apps/deployments",
		"cluster: get apps/statefulsets",
		"cluster: get batch/cronjobs",
		"cluster: get batch/jobs",
		"cluster: get /serviceaccounts",
		"cluster: get,list countersign.dev/releases",
		"cluster: get,list /services",
		"cluster: patch /services/status",
		"cluster: get,list,watch countersign.dev/releaseindexes",
		"countersign-probe: create apps/deployments",
		"countersign-probe: create batch/cronjobs",
		"countersign-system: get coordination.k8s.io/leases [countersign-operator]",
		"countersign-system: get /configmaps [countersign-trusted-keys]",
		"countersign-system: get,update /configmaps [countersign-object-deletions countersign-policy-deletions]",
		"countersign-system: get /secrets [countersign-config-key countersign-signing-key-a countersign-signing-key-b countersign-webhook-certificate]",
	},
	"countersign-probe": {
		"countersign-probe: create countersign.dev/releases",
		"countersign-probe: create discovery.k8s.io/endpointslices",
	},
	"countersign-operator": {
		"cluster: create authentication.k8s.io/tokenreviews",
		"cluster: create authorization.k8s.io/subjectaccessreviews",
		"cluster: create,delete,get,list,patch,watch /configmaps",
		"cluster: create,delete,get,list,patch,watch /secrets",
		"cluster: create,delete,get,list,patch,watch /services",
		"cluster: patch /services/status",
		"cluster: create,delete,get,list,patch,watch apps/deployments",
		"cluster: create,delete,get,list,patch,watch batch/cronjobs",
		"cluster: create,delete,get,list,patch,watch apps/controllerrevisions",
		"cluster: list,patch,watch policy/poddisruptionbudgets",
		"cluster: get,patch /persistentvolumeclaims",
		"cluster: get,patch /serviceaccounts",
		"cluster: create,delete,get,list,patch,watch batch/jobs",
		"cluster: create,patch events.k8s.io/events",
		"cluster: delete,get,list,patch,watch /pods",
		"cluster: get,list,watch /namespaces",
		"cluster: patch /namespaces",
		"cluster: delete,list,watch apps/replicasets",
		"cluster: create,delete,get,list countersign.dev/auditrecords",
		"cluster: create,delete,get,list,update,watch countersign.dev/releaseindexes",
		"cluster: get,list,patch,watch countersign.dev/releases",
		"cluster: get,list,watch admissionregistration.k8s.io/mutatingwebhookconfigurations",
		"cluster: get,list,watch admissionregistration.k8s.io/validatingadmissionpolicies",
		"cluster: get,list,watch admissionregistration.k8s.io/validatingadmissionpolicybindings",
		"cluster: get,list,watch countersign.dev/approvalpolicies",
		"cluster: get,list,watch countersign.dev/checktemplates",
		"cluster: delete,get,list,patch,watch discovery.k8s.io/endpointslices",
		"cluster: get,patch admissionregistration.k8s.io/mutatingwebhookconfigurations [countersign]",
		"cluster: list,watch apps/daemonsets",
		"cluster: list,watch /persistentvolumeclaims",
		"cluster: list,watch /replicationcontrollers",
		"cluster: list,watch /serviceaccounts",
		"cluster: get,list,patch,watch apps/statefulsets",
		"cluster: patch apps/statefulsets/status",
		"cluster: list autoscaling/horizontalpodautoscalers",
		"cluster: list,watch gateway.networking.k8s.io/grpcroutes",
		"cluster: list,watch gateway.networking.k8s.io/httproutes",
		"cluster: list,watch gateway.networking.k8s.io/tcproutes",
		"cluster: list,watch gateway.networking.k8s.io/tlsroutes",
		"cluster: list,watch gateway.networking.k8s.io/udproutes",
		"cluster: list,watch networking.istio.io/virtualservices",
		"cluster: list,watch networking.k8s.io/ingresses",
		"cluster: list,watch networking.k8s.io/networkpolicies",
		"cluster: list,watch rbac.authorization.k8s.io/rolebindings",
		"cluster: list,watch rbac.authorization.k8s.io/roles",
		"cluster: list,watch route.openshift.io/routes",
		"cluster: list,watch traefik.io/ingressroutes",
		"cluster: list,watch /nodes",
		"cluster: list,watch networking.k8s.io/servicecidrs",
		"cluster: patch apps/deployments/scale",
		"cluster: patch apps/deployments/status",
		"cluster: patch batch/jobs/status",
		"cluster: patch countersign.dev/approvalpolicies/status",
		"cluster: patch countersign.dev/checktemplates/status",
		"cluster: patch countersign.dev/releases/status",
		"cluster: update countersign.dev/releases/finalizers",
		"countersign-probe: create countersign.dev/releases",
		"countersign-probe: impersonate /serviceaccounts [countersign-probe]",
		"countersign-system: create /configmaps",
		"countersign-system: create /secrets",
		"countersign-system: create coordination.k8s.io/leases",
		"countersign-system: create,patch /events",
		"countersign-system: delete,get /secrets [countersign-signing-key-a countersign-signing-key-b]",
		"countersign-system: get,update coordination.k8s.io/leases [countersign-operator]",
		"countersign-system: get,update /configmaps [countersign-trusted-keys]",
		"countersign-system: get /configmaps [countersign-audit-export countersign-object-deletions]",
		"countersign-system: get,patch /configmaps [countersign-policy-deletions]",
		"countersign-system: get,update /secrets [countersign-webhook-certificate]",
	},
}

// TestRights compares the roles in config/rbac with this list.
func TestRights(t *testing.T) {
	roles, given := map[string][]rbacv1.PolicyRule{}, map[string][]string{}
	for _, o := range harness.Manifests(t, "rbac") {
		switch o.GetKind() {
		case "ClusterRole", "Role":
			var role rbacv1.Role
			harness.Into(t, o.Object, &role)
			roles[o.GetKind()+" "+o.GetNamespace()+"/"+o.GetName()] = role.Rules
		}
	}
	for _, o := range harness.Manifests(t, "rbac") {
		if o.GetKind() != "ClusterRoleBinding" && o.GetKind() != "RoleBinding" {
			continue
		}
		var binding rbacv1.RoleBinding
		harness.Into(t, o.Object, &binding)
		where := binding.Namespace
		if where == "" {
			where = "cluster"
		}
		rules, known := roles[binding.RoleRef.Kind+" "+binding.Namespace+"/"+binding.RoleRef.Name]
		if !known {
			t.Errorf("%s binds a role that is not in config/rbac", o.GetName())
		}
		for _, s := range binding.Subjects {
			given[s.Name] = append(given[s.Name], describe(where, rules)...)
		}
	}
	for account, want := range rights {
		got := given[account]
		slices.Sort(got)
		want = slices.Sorted(slices.Values(want))
		if !slices.Equal(got, want) {
			t.Errorf("%s can\n  %s\nbut this test expects\n  %s", account, strings.Join(got, "\n  "), strings.Join(want, "\n  "))
		}
		delete(given, account)
	}
	for account := range given {
		t.Errorf("%s has a role, but is not in the list", account)
	}
}

func describe(where string, rules []rbacv1.PolicyRule) (all []string) {
	for _, r := range rules {
		for _, group := range r.APIGroups {
			for _, resource := range r.Resources {
				line := where + ": " + strings.Join(slices.Sorted(slices.Values(r.Verbs)), ",") + " " + group + "/" + resource
				if len(r.ResourceNames) > 0 {
					line += fmt.Sprint(" ", slices.Sorted(slices.Values(r.ResourceNames)))
				}
				all = append(all, line)
			}
		}
	}
	return all
}

// TestNobodyReachesTheKeys checks that users with role edit cannot access the keys, and that the
// webhook can only read its own ones.
func TestNobodyReachesTheKeys(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	client, err := kubernetes.NewForConfig(s.Admin.Config)
	if err != nil {
		t.Fatal(err)
	}
	bot := "system:serviceaccount:" + s.Namespace + ":bot"
	webhook := "system:serviceaccount:" + framework.SystemNamespace + ":" + framework.WebhookName
	for _, row := range []struct {
		user, namespace, verb, group, resource, subresource, name string
		allowed                                                   bool
	}{
		{bot, s.Namespace, "get", "", "secrets", "", "any", true}, // proves that the rows work
		{bot, framework.SystemNamespace, "get", "", "secrets", "", "countersign-signing-key-a", false},
		{bot, framework.SystemNamespace, "update", "", "configmaps", "", "countersign-trusted-keys", false},
		{bot, framework.SystemNamespace, "update", "coordination.k8s.io", "leases", "", "countersign-operator", false},
		{bot, framework.SystemNamespace, "create", "", "pods", "", "", false},
		{bot, framework.SystemNamespace, "create", "", "serviceaccounts", "token", framework.OperatorName, false},
		{bot, framework.SystemNamespace, "impersonate", "", "serviceaccounts", "", framework.OperatorName, false},
		{bot, "countersign-probe", "create", "", "serviceaccounts", "token", "countersign-probe", false},
		{bot, "countersign-probe", "impersonate", "", "serviceaccounts", "", "countersign-probe", false},
		{webhook, framework.SystemNamespace, "get", "", "secrets", "", "countersign-signing-key-a", true},
		{webhook, framework.SystemNamespace, "get", "", "secrets", "", "other", false},
		{webhook, framework.SystemNamespace, "list", "", "secrets", "", "", false},
		{webhook, framework.SystemNamespace, "update", "", "secrets", "", "countersign-signing-key-a", false},
		{webhook, framework.SystemNamespace, "update", "", "configmaps", "", "countersign-trusted-keys", false},
		{webhook, framework.SystemNamespace, "patch", "", "configmaps", "", "countersign-trusted-keys", false},
		{webhook, "", "patch", "admissionregistration.k8s.io", "mutatingwebhookconfigurations", "", "countersign", false},
		{webhook, s.Namespace, "patch", "countersign.dev", "releases", "", harness.ShopName, false},
		{webhook, s.Namespace, "patch", "countersign.dev", "releases", "status", harness.ShopName, false},
		{webhook, s.Namespace, "patch", "", "services", "", harness.ShopName, false},
		{framework.OperatorUser, s.Namespace, "impersonate", "", "serviceaccounts", "", "bot", false},
		{framework.OperatorUser, "", "impersonate", "", "users", "", harness.Email("alice"), false},
		{framework.OperatorUser, "", "update", "admissionregistration.k8s.io", "validatingadmissionpolicies", "",
			"votes-are-personal.countersign.dev", false},
	} {
		name := fmt.Sprintf("sec/41 %s %s %s/%s %s in %s", row.user, row.verb, row.resource, row.subresource, row.name, row.namespace)
		t.Run(name, func(t *testing.T) {
			review := &authorizationv1.SubjectAccessReview{Spec: authorizationv1.SubjectAccessReviewSpec{
				User: row.user, Groups: []string{"system:serviceaccounts", "system:authenticated"},
				ResourceAttributes: &authorizationv1.ResourceAttributes{
					Namespace: row.namespace, Verb: row.verb, Group: row.group, Resource: row.resource, Subresource: row.subresource, Name: row.name,
				},
			}}
			got, err := client.AuthorizationV1().SubjectAccessReviews().Create(framework.Context(), review, metav1.CreateOptions{})
			if err != nil {
				t.Fatal(err)
			}
			if got.Status.Allowed != row.allowed {
				t.Errorf("allowed %t: %s", got.Status.Allowed, got.Status.Reason)
			}
		})
	}
}

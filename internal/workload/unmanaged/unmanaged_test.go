// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package unmanaged

import (
	"fmt"
	"slices"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

func policy(name, namespace string, action v1alpha2.UnmanagedWorkloadsAction, images ...string) (p v1alpha2.ApprovalPolicy) {
	p.Name, p.Spec.Namespaces, p.Spec.UnmanagedWorkloads.Action = name, []string{namespace}, action
	for _, image := range images {
		p.Spec.UnmanagedWorkloads.Except = append(p.Spec.UnmanagedWorkloads.Except, v1alpha2.WorkloadException{Name: image, Images: []string{image}})
	}
	return p
}

func pod(name, image, release, kind, owner string) (p corev1.Pod) {
	p.Name, p.Spec.Containers = name, []corev1.Container{{Image: image}}
	p.Labels = map[string]string{"pod-template-hash": "5d8f"}
	if release != "" {
		p.Labels[v1alpha2.ReleaseLabel] = release
	}
	if kind != "" {
		p.OwnerReferences = []metav1.OwnerReference{{Kind: kind, Name: owner, Controller: new(true)}}
	}
	return p
}

func TestSeveralPolicies(t *testing.T) {
	type policies = []v1alpha2.ApprovalPolicy
	const refuse = v1alpha2.DenyUnmanaged
	var many policies
	for i := range maxDenyRules + 1 {
		many = append(many, policy(fmt.Sprintf("p%02d", i), "*", refuse, "db"))
	}
	db := pod("db", "db", "", "", "")
	for name, row := range map[string]struct {
		policies  policies
		namespace string
		want      Verdict
	}{
		"no policy covers the namespace":    {policies{policy("a", "other", refuse)}, "shop", Verdict{Allowed: true}},
		"a star does not stop Kubernetes":   {policies{policy("a", "*", refuse)}, "kube-system", Verdict{Allowed: true}},
		"the default reports":               {policies{policy("a", "shop", "")}, "shop", Verdict{}},
		"one exception ends a report":       {policies{policy("a", "*", ""), policy("b", "shop", "", "db")}, "shop", Verdict{Allowed: true}},
		"a report does not weaken Deny":     {policies{policy("a", "*", refuse), policy("b", "shop", "", "db")}, "shop", Verdict{DeniedBy: "a"}},
		"a report needs no exception":       {policies{policy("a", "*", ""), policy("b", "shop", refuse, "db")}, "shop", Verdict{Allowed: true}},
		"each refusal needs an exception":   {policies{policy("a", "*", refuse, "db"), policy("b", "shop", refuse)}, "shop", Verdict{DeniedBy: "b"}},
		"too many refusals allow no others": {many, "shop", Verdict{DeniedBy: "p00"}},
	} {
		if got := RulesOf(row.policies, row.namespace).Judge(&db.Spec); got != row.want {
			t.Errorf("%s: %+v, want %+v", name, got, row.want)
		}
	}
}

func TestList(t *testing.T) {
	pods := []corev1.Pod{
		pod("shop-blue-5d8f-a", "app", "shop", "ReplicaSet", "shop-blue-5d8f"),
		pod("gone-blue-5d8f-a", "app", "gone", "ReplicaSet", "gone-blue-5d8f"),
		pod("db-0", "db", "", "StatefulSet", "db"),
		pod("redis-5d8f-a", "redis", "", "ReplicaSet", "redis-5d8f"),
		pod("redis-5d8f-b", "redis", "", "ReplicaSet", "redis-5d8f"),
		pod("backup-29000000-a", "app", "", "Job", "backup-29000000"),
		pod("migrate-a", "app", "", "Job", "migrate"),
		pod("shell", "app", "", "StatefulSet", "db. It is approved"),
	}
	rules, releases := RulesOf([]v1alpha2.ApprovalPolicy{policy("a", "shop", "", "db")}, "shop"), []string{"shop"}
	want := []string{"cronjob/backup", "deployment/gone-blue", "deployment/redis", "job/migrate", "pod/shell"}
	if got := rules.List(releases, pods[4:], rules.List(releases, pods[:4])...); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	for i, p := range pods {
		if set := labels.Set(p.Labels); Selector(releases).Matches(set) != (i > 0) || !Selector(nil).Matches(set) {
			t.Errorf("the selector is wrong about Pod %s", p.Name)
		}
	}
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/identity"
)

// withOperator returns a scene that an operator of this version wrote.
func withOperator(t *testing.T, version string) *terminal {
	objects := scene(t, "waiting")
	for _, o := range objects {
		switch o := o.(type) {
		case *v1alpha2.Release:
			o.Status.OperatorVersion = version
		case *v1alpha2.ReleaseIndex:
			o.Annotations[v1alpha2.VersionAnnotation] = version
		}
	}
	return sit(t, objects)
}

func TestThePluginWarnsOnceIfTheOperatorHasAnotherMinorVersion(t *testing.T) {
	patched := v1alpha2.Version[:strings.LastIndex(v1alpha2.Version, ".")] + ".99"
	for version, want := range map[string]int{v1alpha2.Version: 0, patched: 0, "": 0, "v0.99.0": 1, "v99.1.0": 1} {
		for _, command := range []string{"version", "status shop", "diff shop", "pause shop"} {
			out, err := withOperator(t, version).run(nil, strings.Fields(command)...)
			if got := strings.Count(out, "Install version "+version+" of the plugin"); err != nil || got != want {
				t.Errorf("%s with operator %q has %d warnings, want %d: %v\n%s", command, version, got, want, err, out)
			}
		}
	}
}

func TestLeaveWarnsOfAnotherVersionBeforeItAsks(t *testing.T) {
	out, err := withOperator(t, "v0.99.0").run(nil, "leave", "shop", "--timeout=1ms")
	if !strings.Contains(out, "Install version v0.99.0 of the plugin") {
		t.Errorf("there is no warning: %v\n%s", err, out)
	}
}

func TestDevelopersSeeTheVersionOfTheOperator(t *testing.T) {
	s := withOperator(t, "v0.2.7")
	s.wants(t, nil, "version", true, "Plugin:   "+v1alpha2.Version+"\nOperator: v0.2.7\n")
	s.client = interceptor.NewClient(s.client, interceptor.Funcs{Get: func(context.Context, client.WithWatch, client.ObjectKey, client.Object, ...client.GetOption) error {
		return apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("no"))
	}})
	s.wants(t, nil, "version", true, "Operator: v0.2.7")
	s.client = nil
	s.wants(t, nil, "version --client", true, "Plugin:   "+v1alpha2.Version)
}

func TestDoctorListsWhoMayImpersonate(t *testing.T) {
	objects := scene(t, "waiting")
	for name, rule := range map[string][3]string{
		"admins": {"*", "*", "*"}, "teleport": {"", "users", "impersonate"}, "constrained": {"authentication.k8s.io", "users", "impersonate:user-info"},
		"editors": {"", "serviceaccounts", "impersonate"}, "directory": {"user.openshift.io", "users", "*"},
	} {
		named := metav1.ObjectMeta{Name: name}
		objects = append(objects,
			&rbacv1.ClusterRole{ObjectMeta: named, Rules: []rbacv1.PolicyRule{{APIGroups: rule[:1], Resources: rule[1:2], Verbs: rule[2:]}}},
			&rbacv1.ClusterRoleBinding{ObjectMeta: named, RoleRef: rbacv1.RoleRef{Kind: "ClusterRole", Name: name}, Subjects: []rbacv1.Subject{{Kind: "ServiceAccount", Namespace: "a", Name: name}}})
	}
	list := regexp.MustCompile(`impersonation .*\n +- ServiceAccount a/admins .*\n +- ServiceAccount a/constrained .*\n +- ServiceAccount a/teleport .*\n +Remedy`)
	if out, _ := sit(t, objects).run(nil, "doctor"); !list.MatchString(out) || strings.Contains(unwrap(out), "approve in any name") {
		t.Errorf("without a trusted proxy, doctor says:\n%s", out)
	}
	for _, o := range objects {
		if p, is := o.(*admissionregistrationv1.ValidatingAdmissionPolicy); is && strings.HasPrefix(p.Name, "votes-are-personal") {
			i := slices.IndexFunc(p.Spec.Variables, func(v admissionregistrationv1.Variable) bool { return v.Name == "logins" })
			p.Spec.Variables[i].Expression = identity.Logins{identity.Impersonation: ""}.String()
		}
	}
	s := sit(t, objects)
	s.person.Extra = nil
	s.wants(t, nil, "doctor", true, "they can also approve in any name")
	s.wants(t, nil, "status shop", true, "You can approve this candidate")
}

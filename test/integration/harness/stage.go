// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/test/framework"
)

// EvenName is the username of a person, with unusual characters.
const EvenName = "sso:Even.1_2#z+a=b-c@corp"

// PipelineName is the username of a pipeline of GitHub.
const PipelineName = "github:repo:acme/shop:ref:refs/heads/main"

// EveryRight is the group of users without another group. It has all RBAC rights.
const EveryRight = "every-right"

// NewStage creates a namespace in which everybody has all RBAC rights, except for one user who can
// only approve. All refusals therefore come from policies.
func NewStage(t *testing.T) *Stage {
	t.Helper()
	plane := PlaneOf(t)
	s := &Stage{ControlPlane: plane, Namespace: plane.NewNamespace(t), Actors: map[string]*Actor{}}
	s.InstallObjects(t,
		Object(t, "apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: robot, namespace: "+s.Namespace+"}"),
		Object(t, "apiVersion: countersign.dev/v1alpha2\nkind: ApprovalPolicy\nmetadata: {name: "+s.Namespace+"}\n"+
			"spec: {namespaces: ["+s.Namespace+"], rules: [{name: any, requiredApprovals: 1, groups: [qa, security, developers]}]}"),
	)
	rights := []string{"group:" + EveryRight, "group:system:serviceaccounts", "group:sre-oncall",
		"system:serviceaccount:" + s.Namespace + ":robot"}
	for _, name := range []string{"admin", "dev", "dana", "mallory", "alice", "bob", "erin"} {
		s.Actors[name] = plane.As(t, name)
		rights = append(rights, Email(name))
	}
	s.Allow(t, s.Namespace, "cluster-admin", rights...)
	s.Allow(t, s.Namespace, "countersign-release-approver", Email("approver"))
	s.Actors["operator"] = plane.AsAccount(t, framework.SystemNamespace, framework.OperatorName)
	s.Actors["robot"] = plane.AsAccount(t, s.Namespace, "robot")
	s.Actors["mallory as alice"] = plane.Impersonating(t, "mallory", rest.ImpersonationConfig{UserName: Email("alice")})
	s.Actors["mallory as robot"] = plane.Impersonating(t, "mallory",
		rest.ImpersonationConfig{UserName: "system:serviceaccount:" + s.Namespace + ":robot"})
	s.Actors["odd"] = s.Person(t, "odd one@example.com")
	s.Actors["pipeline"] = s.Person(t, PipelineName)
	s.Actors["even"] = s.Person(t, EvenName)
	s.Actors["approver"] = s.Impersonating(t, "admin", rest.ImpersonationConfig{
		UserName: Email("approver"), Extra: map[string][]string{"authentication.kubernetes.io/credential-id": {"JTI=approver"}},
	})
	return s
}

// Person returns a user with a personal token, as an identity provider would create them.
func (s *Stage) Person(t *testing.T, user string) *Actor {
	return s.Impersonating(t, "admin", rest.ImpersonationConfig{
		UserName: user, Groups: []string{"system:authenticated", EveryRight},
		Extra: map[string][]string{"authentication.kubernetes.io/credential-id": {"JTI=" + user}},
	})
}

// Account returns a controller of Kubernetes.
func (s *Stage) Account(t *testing.T, user string) *Actor {
	return s.Impersonating(t, "admin", rest.ImpersonationConfig{UserName: user, Groups: []string{"system:authenticated", "system:masters"}})
}

// IndexText returns the ReleaseIndex of a namespace with one Release.
func IndexText(release string, services ...string) string {
	routed := map[string]any{}
	for _, s := range services {
		routed[s] = release
	}
	return Transform("apiVersion: countersign.dev/v1alpha2\nkind: ReleaseIndex\nmetadata: {name: releases}\nreleases: {"+release+": true}", Set("services", routed))
}

// Transform changes a manifest.
func Transform(text string, change func(*unstructured.Unstructured)) string {
	o := &unstructured.Unstructured{}
	if err := yaml.Unmarshal([]byte(text), &o.Object); err != nil {
		panic(err)
	}
	change(o)
	raw, err := yaml.Marshal(o.Object)
	if err != nil {
		panic(err)
	}
	return string(raw)
}

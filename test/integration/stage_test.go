// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/test/framework"
)

// evenName is the username of a person, with unusual characters.
const evenName = "sso:Even.1_2#z+a=b-c@corp"

// pipelineName is the username of a pipeline of GitHub.
const pipelineName = "github:repo:acme/shop:ref:refs/heads/main"

// everyRight is the group of users without another group. It has all RBAC rights.
const everyRight = "every-right"

// newStage creates a namespace in which everybody has all RBAC rights, except for one user who can
// only approve. All refusals therefore come from policies.
func newStage(t *testing.T) *stage {
	t.Helper()
	plane := planeOf(t)
	s := &stage{controlPlane: plane, Namespace: plane.newNamespace(t), actors: map[string]*actor{}}
	s.install(t,
		object(t, "apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: robot, namespace: "+s.Namespace+"}"),
		object(t, "apiVersion: countersign.dev/v1alpha2\nkind: ApprovalPolicy\nmetadata: {name: "+s.Namespace+"}\n"+
			"spec: {namespaces: ["+s.Namespace+"], rules: [{name: any, requiredApprovals: 1, groups: [qa, security, developers]}]}"),
	)
	rights := []string{"group:" + everyRight, "group:system:serviceaccounts", "group:sre-oncall",
		"system:serviceaccount:" + s.Namespace + ":robot"}
	for _, name := range []string{"admin", "dev", "dana", "mallory", "alice", "bob", "erin"} {
		s.actors[name] = plane.as(t, name)
		rights = append(rights, email(name))
	}
	s.allow(t, s.Namespace, "cluster-admin", rights...)
	s.allow(t, s.Namespace, "countersign-release-approver", email("approver"))
	s.actors["operator"] = plane.asAccount(t, framework.SystemNamespace, framework.OperatorName)
	s.actors["robot"] = plane.asAccount(t, s.Namespace, "robot")
	s.actors["mallory as alice"] = plane.impersonating(t, "mallory", rest.ImpersonationConfig{UserName: email("alice")})
	s.actors["mallory as robot"] = plane.impersonating(t, "mallory",
		rest.ImpersonationConfig{UserName: "system:serviceaccount:" + s.Namespace + ":robot"})
	s.actors["odd"] = s.person(t, "odd one@example.com")
	s.actors["pipeline"] = s.person(t, pipelineName)
	s.actors["even"] = s.person(t, evenName)
	s.actors["approver"] = s.impersonating(t, "admin", rest.ImpersonationConfig{
		UserName: email("approver"), Extra: map[string][]string{"authentication.kubernetes.io/credential-id": {"JTI=approver"}},
	})
	return s
}

// person returns a user with a personal token, as an identity provider would create them.
func (s *stage) person(t *testing.T, user string) *actor {
	return s.impersonating(t, "admin", rest.ImpersonationConfig{
		UserName: user, Groups: []string{"system:authenticated", everyRight},
		Extra: map[string][]string{"authentication.kubernetes.io/credential-id": {"JTI=" + user}},
	})
}

// impersonatingAs returns an on-call engineer with these extra fields.
func (s *stage) impersonatingAs(t *testing.T, user string, extra map[string][]string) *actor {
	return s.impersonating(t, "admin", rest.ImpersonationConfig{UserName: user, Groups: []string{"system:authenticated", "sre-oncall"}, Extra: extra})
}

// account returns a controller of Kubernetes.
func (s *stage) account(t *testing.T, user string) *actor {
	return s.impersonating(t, "admin", rest.ImpersonationConfig{UserName: user, Groups: []string{"system:authenticated", "system:masters"}})
}

// indexText returns the ReleaseIndex of a namespace with one Release.
func indexText(release string, services ...string) string {
	routed := map[string]any{}
	for _, s := range services {
		routed[s] = release
	}
	return transform("apiVersion: countersign.dev/v1alpha2\nkind: ReleaseIndex\nmetadata: {name: releases}\nreleases: {"+release+": true}", set("services", routed))
}

// transform changes a manifest.
func transform(text string, change func(*unstructured.Unstructured)) string {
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

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"

	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/framework"
)

const (
	gatePolicy   = "gate.countersign.static.k8s.io"
	ownersPolicy = "owners.countersign.static.k8s.io"
	systemPolicy = "system.countersign.static.k8s.io"
)

// TestStaticPolicies starts a control plane with config/static, and tries to remove the approval
// gate with all rights.
func TestStaticPolicies(t *testing.T) {
	t.Parallel()
	plane := startStaticPlane(t)
	plane.install(t, canary("other-project")...)
	gate := plane.staticStage(t, "")
	for _, r := range slices.Concat(gateRules(), ownerRules(), namespaceRules()) {
		t.Run(r.says, func(t *testing.T) { gate.run(t, r) })
	}
	system := plane.staticStage(t, framework.SystemNamespace)
	system.setSystem(t)
	for _, r := range systemRules() {
		t.Run(r.says, func(t *testing.T) { system.run(t, r) })
	}
	t.Run("sec/56 commands in the operator's Pod", func(t *testing.T) {
		for _, sub := range []string{"exec", "attach", "portforward"} {
			err := system.connect(t, system.actors["admin"], "operator-1", sub)
			framework.ExpectDenied(t, sub, err, systemPolicy, "because it has the keys of the gate")
		}
	})
}

// startStaticPlane returns a separate control plane, because its static policies would affect other
// tests.
func startStaticPlane(t *testing.T) *controlPlane {
	t.Helper()
	if !newest {
		t.Skip("static admission policies need COUNTERSIGN_KUBERNETES=newest")
	}
	raw, err := os.ReadFile(filepath.Join(configDirectory, "static", "admission.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	policies, err := filepath.Abs(filepath.Join(configDirectory, "static", "policies"))
	if err != nil {
		t.Fatal(err)
	}
	const installed = "/etc/kubernetes/countersign/policies"
	if !strings.Contains(string(raw), installed) {
		t.Fatalf("config/static/admission.yaml does not contain %s", installed)
	}
	file := filepath.Join(t.TempDir(), "admission.yaml")
	if err := os.WriteFile(file, []byte(strings.Replace(string(raw), installed, policies, 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	plane := startEmptyPlane(t, local.Options{APIServerArgs: []string{"--admission-control-config-file=" + file}})
	// The static policies deny an installation by the framework's administrator.
	plane.admin = plane.impersonating(t, framework.Admin, *tokenOf("carol", "system:masters", "countersign:installers"))
	plane.install(t, slices.Concat(manifests(t, "crd"), manifests(t, "rbac"))...)
	plane.awaitServed(t)
	plane.install(t, manifests(t, "policy")...)
	plane.awaitPolicies(t)
	plane.install(t, manifests(t, "webhook")...)
	return plane
}

// tokenOf returns a user with a personal token.
func tokenOf(user string, groups ...string) *rest.ImpersonationConfig {
	return &rest.ImpersonationConfig{UserName: user, Groups: groups,
		Extra: map[string][]string{"authentication.kubernetes.io/credential-id": {"JTI=" + user}}}
}

func (plane *controlPlane) staticStage(t *testing.T, namespace string) *stage {
	t.Helper()
	s := &stage{controlPlane: plane, Namespace: namespace, actors: map[string]*actor{"installer": plane.admin}}
	s.actors["admin"] = plane.as(t, "admin")
	for name, who := range map[string]*rest.ImpersonationConfig{
		"operator":                tokenOf(framework.OperatorUser, "system:masters", "system:serviceaccounts"),
		"webhook":                 tokenOf(webhookUser, "system:masters", "system:serviceaccounts"),
		"owner":                   tokenOf("carol", "system:masters", "countersign:policy-owners"),
		"somebody with a token":   tokenOf("dana", "system:masters"),
		"impersonating installer": {UserName: "carol", Groups: []string{"system:masters", "countersign:installers"}},
		"impersonating owner":     {UserName: "carol", Groups: []string{"system:masters", "countersign:policy-owners"}},
		"controller":              tokenOf("system:serviceaccount:kube-system:replicaset-controller", "system:masters"),
		"garbage collector":       tokenOf("system:serviceaccount:kube-system:generic-garbage-collector", "system:masters"),
	} {
		s.actors[name] = plane.impersonating(t, "admin", *who)
	}
	return s
}

// webhookField changes a field of the first webhook.
func webhookField(path string, value any) func(*unstructured.Unstructured) {
	return func(o *unstructured.Unstructured) {
		list, _, err := unstructured.NestedSlice(o.Object, "webhooks")
		if err != nil {
			panic(err)
		}
		if err := unstructured.SetNestedField(list[0].(map[string]any), value, fields(path)...); err != nil {
			panic(err)
		}
		set("webhooks", list)(o)
	}
}

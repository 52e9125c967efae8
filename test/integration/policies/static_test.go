// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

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
	"github.com/countersign/countersign/test/integration/harness"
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
	plane.InstallObjects(t, harness.Canary("other-project")...)
	gate := staticStage(t, plane, "")
	for _, r := range slices.Concat(gateRules(), ownerRules(), namespaceRules()) {
		t.Run(r.says, func(t *testing.T) { run(t, gate, r) })
	}
	system := staticStage(t, plane, framework.SystemNamespace)
	setSystem(t, system)
	for _, r := range systemRules() {
		t.Run(r.says, func(t *testing.T) { run(t, system, r) })
	}
	t.Run("sec/56 commands in the operator's Pod", func(t *testing.T) {
		for _, sub := range []string{"exec", "attach", "portforward"} {
			err := connect(t, system, system.Actors["admin"], "operator-1", sub)
			framework.ExpectDenied(t, sub, err, systemPolicy, "because it has the keys of the gate")
		}
	})
}

// startStaticPlane returns a separate control plane, because its static policies would affect other
// tests.
func startStaticPlane(t *testing.T) *harness.ControlPlane {
	t.Helper()
	if !harness.Newest {
		t.Skip("static admission policies need COUNTERSIGN_KUBERNETES=newest")
	}
	raw, err := os.ReadFile(filepath.Join(harness.ConfigDirectory, "static", "admission.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	policies, err := filepath.Abs(filepath.Join(harness.ConfigDirectory, "static", "policies"))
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
	plane := harness.StartEmptyPlane(t, local.Options{APIServerArgs: []string{"--admission-control-config-file=" + file}})
	// The static policies deny an installation by the framework's administrator.
	plane.Admin = plane.Impersonating(t, framework.Admin, *tokenOf("carol", "system:masters", "countersign:installers"))
	plane.InstallObjects(t, slices.Concat(harness.Manifests(t, "crd"), harness.Manifests(t, "rbac"))...)
	plane.AwaitServed(t)
	plane.InstallObjects(t, harness.Manifests(t, "policy")...)
	plane.AwaitPolicies(t)
	plane.InstallObjects(t, harness.Manifests(t, "webhook")...)
	return plane
}

// tokenOf returns a user with a personal token.
func tokenOf(user string, groups ...string) *rest.ImpersonationConfig {
	return &rest.ImpersonationConfig{UserName: user, Groups: groups,
		Extra: map[string][]string{"authentication.kubernetes.io/credential-id": {"JTI=" + user}}}
}

func staticStage(t *testing.T, plane *harness.ControlPlane, namespace string) *harness.Stage {
	t.Helper()
	s := &harness.Stage{ControlPlane: plane, Namespace: namespace, Actors: map[string]*harness.Actor{"installer": plane.Admin}}
	s.Actors["admin"] = plane.As(t, "admin")
	for name, who := range map[string]*rest.ImpersonationConfig{
		"operator":                tokenOf(framework.OperatorUser, "system:masters", "system:serviceaccounts"),
		"webhook":                 tokenOf(harness.WebhookUser, "system:masters", "system:serviceaccounts"),
		"owner":                   tokenOf("carol", "system:masters", "countersign:policy-owners"),
		"somebody with a token":   tokenOf("dana", "system:masters"),
		"impersonating installer": {UserName: "carol", Groups: []string{"system:masters", "countersign:installers"}},
		"impersonating owner":     {UserName: "carol", Groups: []string{"system:masters", "countersign:policy-owners"}},
		"controller":              tokenOf("system:serviceaccount:kube-system:replicaset-controller", "system:masters"),
		"garbage collector":       tokenOf("system:serviceaccount:kube-system:generic-garbage-collector", "system:masters"),
	} {
		s.Actors[name] = plane.Impersonating(t, "admin", *who)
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
		if err := unstructured.SetNestedField(list[0].(map[string]any), value, harness.Fields(path)...); err != nil {
			panic(err)
		}
		harness.Set("webhooks", list)(o)
	}
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// gateRules allow only installers to change policies, webhooks and schemas.
func gateRules() []rule {
	const votes, binding = "validatingadmissionpolicies/votes-are-personal.countersign.dev", "validatingadmissionpolicybindings/votes-are-personal.countersign.dev"
	const webhook, schema = "mutatingwebhookconfigurations/countersign", "customresourcedefinitions/releases.countersign.dev"
	never := harness.Set("spec.matchConditions", []any{map[string]any{"name": "never", "expression": "false"}})
	ca := webhookField("clientConfig.caBundle", "LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCk1JSQotLS0tLUVORCBDRVJUSUZJQ0FURS0tLS0tCg==")
	conversion := harness.Set("spec.conversion", map[string]any{"strategy": "Webhook", "webhook": map[string]any{
		"conversionReviewVersions": []any{"v1"}, "clientConfig": map[string]any{"url": "https://127.0.0.1:9443/convert"}}})
	return []rule{{
		policy: gatePolicy, row: "sec/53",
		says: "because it is part of the approval gate",
		refused: []harness.Attempt{
			{What: "a policy with failurePolicy Ignore", Who: "admin", On: votes, Change: harness.Set("spec.failurePolicy", "Ignore")},
			{What: "a policy that never matches", Who: "admin", On: votes, Change: never},
			{What: "a policy that allows everything", Who: "admin", On: votes,
				Change: harness.Set("spec.validations", []any{map[string]any{"expression": "true"}})},
			{What: "a policy deleted", Who: "admin", On: votes},
			{What: "a policy deleted by the garbage collector", Who: "garbage collector", On: votes},
			{What: "a policy deleted by the operator", Who: "operator", On: votes},
			{What: "a binding that only warns", Who: "admin", On: binding, Change: harness.Set("spec.validationActions", []any{"Warn"}), Not: []string{"server-side apply"}}, // which would add an entry to the list
			{What: "a binding that matches no namespace", Who: "admin", On: binding, Change: harness.Set("spec.matchResources", map[string]any{"namespaceSelector": map[string]any{"matchLabels": map[string]any{"x": "y"}}, "objectSelector": map[string]any{}, "matchPolicy": "Equivalent"})},
			{What: "a binding deleted", Who: "somebody with a token", On: binding},
			{What: "the webhook with failurePolicy Ignore", Who: "admin", On: webhook, Change: webhookField("failurePolicy", "Ignore")},
			{What: "the webhook with another Service", Who: "admin", On: webhook, Change: webhookField("clientConfig.service.name", "other")},
			{What: "the webhook without rules", Who: "admin", On: webhook, Change: harness.Set("webhooks", []any{})},
			{What: "the webhook configuration deleted", Who: "admin", On: webhook},
			{What: "deleted by a user who impersonates an installer", Who: "impersonating installer", On: webhook},
			{What: "the operator changes the certificate and another field", Who: "operator", On: webhook, Change: harness.All(ca, webhookField("failurePolicy", "Ignore"))},
			{What: "the operator removes a rule", Who: "operator", On: webhook, Change: webhookField("rules", []any{map[string]any{
				"apiGroups": []any{"countersign.dev"}, "apiVersions": []any{"*"}, "operations": []any{"CREATE"}, "resources": []any{"releases"}, "scope": "Namespaced"}})},
			{What: "the webhook's account renews the certificate", Who: "webhook", On: webhook, Change: ca},
			{Row: "sec/59", What: "a CustomResourceDefinition deleted", Who: "admin", On: schema},
			{Row: "sec/59", What: "a CustomResourceDefinition deleted by the garbage collector", Who: "garbage collector", On: schema},
			{Row: "sec/46", What: "a conversion webhook", Who: "admin", On: schema, Change: conversion},
		},
		admitted: []harness.Attempt{
			{What: "the operator renews the certificate", Who: "operator", On: webhook, Change: ca},
			{What: "an installer changes a policy", Who: "installer", On: votes, Change: harness.Set("spec.failurePolicy", "Ignore")},
			{What: "an installer deletes the webhook configuration", Who: "installer", On: webhook},
			{What: "another project's policy", Who: "admin", On: "validatingadmissionpolicies/other-project",
				Change: harness.Set("spec.failurePolicy", "Ignore")},
			{What: "another project's policy deleted", Who: "admin", On: "validatingadmissionpolicies/other-project"},
		},
	}}
}

// ownerRules allow only policy owners to change ApprovalPolicies.
func ownerRules() []rule {
	policy := "apiVersion: countersign.dev/v1alpha2\nkind: ApprovalPolicy\nmetadata: {name: made}\n" +
		"spec: {namespaces: [test], rules: [{name: any, requiredApprovals: 1, users: [mallory]}]}"
	binding := func(role string) string {
		return "apiVersion: rbac.authorization.k8s.io/v1\nkind: ClusterRoleBinding\nmetadata: {name: made}\n" +
			"roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: " + role + "}\n" +
			"subjects: [{apiGroup: rbac.authorization.k8s.io, kind: User, name: mallory}]"
	}
	return []rule{{
		policy: ownersPolicy, row: "sec/54",
		says: "because it decides who can approve",
		refused: []harness.Attempt{
			{What: "a new ApprovalPolicy", Who: "admin", Create: policy},
			{What: "a new ApprovalPolicy by a user who impersonates an owner", Who: "impersonating owner", Create: policy},
			{What: "a new ApprovalPolicy by a cluster administrator with a token", Who: "somebody with a token", Create: policy},
			{What: "a binding of the role countersign-policy-owner", Who: "admin", Create: binding("countersign-policy-owner")},
			{What: "a binding of the operator's role", Who: "admin", Create: binding("countersign-operator")},
			{What: "the operator's role deleted", Who: "admin", On: "clusterroles/countersign-operator"},
		},
		admitted: []harness.Attempt{
			{What: "a new ApprovalPolicy by an owner", Who: "owner", Create: policy},
			{What: "a binding of another role", Who: "admin", Create: binding("view")},
		},
	}}
}

// systemRules allow only installers to change the workloads of the operator's namespace.
func systemRules() []rule {
	secret := "apiVersion: v1\nkind: Secret\nmetadata: {name: made}\nstringData: {key: x}"
	return []rule{{
		policy: systemPolicy, row: "sec/56",
		says: "because it has the keys of the gate",
		refused: []harness.Attempt{
			{What: "another image for the operator", Who: "admin", On: "deployments/operator", Change: harness.Image("evil")},
			{What: "other arguments", Who: "somebody with a token", On: "deployments/operator", Change: func(o *unstructured.Unstructured) {
				harness.Set("spec.template.spec.containers", []any{map[string]any{"name": "app", "image": "registry/app:v1", "args": []any{"--evil"}}})(o)
			}},
			{What: "another image, by a user who impersonates an installer", Who: "impersonating installer", On: "deployments/operator",
				Change: harness.Image("evil")},
			{What: "the operator scaled to zero", Who: "admin", On: "deployments/operator/scale", Change: harness.Set("spec.replicas", int64(0))},
			{What: "the operator deleted", Who: "admin", On: "deployments/operator"},
			{What: "a new Pod in the operator's namespace", Who: "admin", Create: harness.PodText("made", "{app: made}", "")},
			{What: "a new StatefulSet", Who: "admin", Create: harness.WorkloadText("StatefulSet", "made", "{app: made}", "{app: made}")},
			{What: "another image in a Pod", Who: "admin", On: "pods/operator-1", Change: podImage("evil")},
			{What: "an ephemeral container in the operator's Pod", Who: "admin", On: "pods/operator-1/ephemeralcontainers", Change: debug, Not: []string{"server-side apply"}},
			{What: "another key", Who: "admin", On: "secrets/countersign-key", Change: harness.Set("data", map[string]any{"key": "eQ=="})},
			{What: "a key deleted", Who: "webhook", On: "secrets/countersign-key"},
			{What: "a new Secret", Who: "admin", Create: secret},
			{What: "another ConfigMap", Who: "admin", On: "configmaps/countersign-policy-deletions", Change: harness.Set("data", map[string]any{"a": "b"})},
		},
		admitted: []harness.Attempt{
			{What: "an upgrade by an installer", Who: "installer", On: "deployments/operator", Change: harness.Image("v2")},
			{What: "a Pod created by its controller", Who: "controller", Create: harness.PodText("made", "{app: made}", "ReplicaSet")},
			{What: "another key by the operator", Who: "operator", On: "secrets/countersign-key", Change: harness.Set("data", map[string]any{"key": "eQ=="})},
			{What: "a Pod deleted", Who: "admin", On: "pods/operator-1"},
			{What: "a confirmed export", Who: "admin", On: "configmaps/countersign-audit-export", Change: harness.Set("data", map[string]any{"last": "1"})},
		},
	}}
}

// namespaceRules protect the operator's namespace.
func namespaceRules() []rule {
	return []rule{{
		policy: systemPolicy, row: "sec/56",
		says: "cannot delete namespaces in namespace countersign-system",
		refused: []harness.Attempt{
			{What: "the operator's namespace", Who: "admin", On: "namespaces/" + framework.SystemNamespace, Not: []string{"delete collection"}},
		},
		admitted: []harness.Attempt{
			{What: "another namespace", Who: "admin", On: "namespaces/default", Change: harness.Label("team", "shop")},
		},
	}}
}

// setSystem creates objects in the operator's namespace.
func setSystem(t *testing.T, s *harness.Stage) {
	t.Helper()
	s.InstallObjects(t, harness.Object(t, "apiVersion: v1\nkind: Namespace\nmetadata: {name: "+framework.SystemNamespace+
		", labels: {pod-security.kubernetes.io/enforce: privileged}}"))
	s.Put(t, "installer", harness.Object(t, harness.WorkloadText("Deployment", "operator", "{app: operator}", "{app: operator}")))
	s.Put(t, "installer", harness.Object(t, "apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: default}"))
	s.Put(t, "controller", harness.Object(t, harness.PodText("operator-1", "{app: operator}", "ReplicaSet")))
	s.Put(t, "operator", harness.Object(t, "apiVersion: v1\nkind: Secret\nmetadata: {name: countersign-key}\nstringData: {key: x}"))
}

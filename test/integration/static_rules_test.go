// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/test/framework"
)

// gateRules allow only installers to change policies, webhooks and schemas.
func gateRules() []rule {
	const votes, binding = "validatingadmissionpolicies/votes-are-personal.countersign.dev", "validatingadmissionpolicybindings/votes-are-personal.countersign.dev"
	const webhook, schema = "mutatingwebhookconfigurations/countersign", "customresourcedefinitions/releases.countersign.dev"
	never := set("spec.matchConditions", []any{map[string]any{"name": "never", "expression": "false"}})
	ca := webhookField("clientConfig.caBundle", "LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCk1JSQotLS0tLUVORCBDRVJUSUZJQ0FURS0tLS0tCg==")
	conversion := set("spec.conversion", map[string]any{"strategy": "Webhook", "webhook": map[string]any{
		"conversionReviewVersions": []any{"v1"}, "clientConfig": map[string]any{"url": "https://127.0.0.1:9443/convert"}}})
	return []rule{{
		policy: gatePolicy, row: "sec/53",
		says: "because it is part of the approval gate",
		refused: []attempt{
			{what: "a policy with failurePolicy Ignore", who: "admin", on: votes, change: set("spec.failurePolicy", "Ignore")},
			{what: "a policy that never matches", who: "admin", on: votes, change: never},
			{what: "a policy that allows everything", who: "admin", on: votes,
				change: set("spec.validations", []any{map[string]any{"expression": "true"}})},
			{what: "a policy deleted", who: "admin", on: votes},
			{what: "a policy deleted by the garbage collector", who: "garbage collector", on: votes},
			{what: "a policy deleted by the operator", who: "operator", on: votes},
			{what: "a binding that only warns", who: "admin", on: binding, change: set("spec.validationActions", []any{"Warn"}), not: []string{"server-side apply"}}, // which would add an entry to the list
			{what: "a binding that matches no namespace", who: "admin", on: binding, change: set("spec.matchResources", map[string]any{"namespaceSelector": map[string]any{"matchLabels": map[string]any{"x": "y"}}, "objectSelector": map[string]any{}, "matchPolicy": "Equivalent"})},
			{what: "a binding deleted", who: "somebody with a token", on: binding},
			{what: "the webhook with failurePolicy Ignore", who: "admin", on: webhook, change: webhookField("failurePolicy", "Ignore")},
			{what: "the webhook with another Service", who: "admin", on: webhook, change: webhookField("clientConfig.service.name", "other")},
			{what: "the webhook without rules", who: "admin", on: webhook, change: set("webhooks", []any{})},
			{what: "the webhook configuration deleted", who: "admin", on: webhook},
			{what: "deleted by a user who impersonates an installer", who: "impersonating installer", on: webhook},
			{what: "the operator changes the certificate and another field", who: "operator", on: webhook, change: all(ca, webhookField("failurePolicy", "Ignore"))},
			{what: "the operator removes a rule", who: "operator", on: webhook, change: webhookField("rules", []any{map[string]any{
				"apiGroups": []any{"countersign.dev"}, "apiVersions": []any{"*"}, "operations": []any{"CREATE"}, "resources": []any{"releases"}, "scope": "Namespaced"}})},
			{what: "the webhook's account renews the certificate", who: "webhook", on: webhook, change: ca},
			{row: "sec/59", what: "a CustomResourceDefinition deleted", who: "admin", on: schema},
			{row: "sec/59", what: "a CustomResourceDefinition deleted by the garbage collector", who: "garbage collector", on: schema},
			{row: "sec/46", what: "a conversion webhook", who: "admin", on: schema, change: conversion},
		},
		admitted: []attempt{
			{what: "the operator renews the certificate", who: "operator", on: webhook, change: ca},
			{what: "an installer changes a policy", who: "installer", on: votes, change: set("spec.failurePolicy", "Ignore")},
			{what: "an installer deletes the webhook configuration", who: "installer", on: webhook},
			{what: "another project's policy", who: "admin", on: "validatingadmissionpolicies/other-project",
				change: set("spec.failurePolicy", "Ignore")},
			{what: "another project's policy deleted", who: "admin", on: "validatingadmissionpolicies/other-project"},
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
		refused: []attempt{
			{what: "a new ApprovalPolicy", who: "admin", create: policy},
			{what: "a new ApprovalPolicy by a user who impersonates an owner", who: "impersonating owner", create: policy},
			{what: "a new ApprovalPolicy by a cluster administrator with a token", who: "somebody with a token", create: policy},
			{what: "a binding of the role countersign-policy-owner", who: "admin", create: binding("countersign-policy-owner")},
			{what: "a binding of the operator's role", who: "admin", create: binding("countersign-operator")},
			{what: "the operator's role deleted", who: "admin", on: "clusterroles/countersign-operator"},
		},
		admitted: []attempt{
			{what: "a new ApprovalPolicy by an owner", who: "owner", create: policy},
			{what: "a binding of another role", who: "admin", create: binding("view")},
		},
	}}
}

// systemRules allow only installers to change the workloads of the operator's namespace.
func systemRules() []rule {
	secret := "apiVersion: v1\nkind: Secret\nmetadata: {name: made}\nstringData: {key: x}"
	return []rule{{
		policy: systemPolicy, row: "sec/56",
		says: "because it has the keys of the gate",
		refused: []attempt{
			{what: "another image for the operator", who: "admin", on: "deployments/operator", change: image("evil")},
			{what: "other arguments", who: "somebody with a token", on: "deployments/operator", change: func(o *unstructured.Unstructured) {
				set("spec.template.spec.containers", []any{map[string]any{"name": "app", "image": "registry/app:v1", "args": []any{"--evil"}}})(o)
			}},
			{what: "another image, by a user who impersonates an installer", who: "impersonating installer", on: "deployments/operator",
				change: image("evil")},
			{what: "the operator scaled to zero", who: "admin", on: "deployments/operator/scale", change: set("spec.replicas", int64(0))},
			{what: "the operator deleted", who: "admin", on: "deployments/operator"},
			{what: "a new Pod in the operator's namespace", who: "admin", create: podText("made", "{app: made}", "")},
			{what: "a new StatefulSet", who: "admin", create: workloadText("StatefulSet", "made", "{app: made}", "{app: made}")},
			{what: "another image in a Pod", who: "admin", on: "pods/operator-1", change: podImage("evil")},
			{what: "an ephemeral container in the operator's Pod", who: "admin", on: "pods/operator-1/ephemeralcontainers", change: debug, not: []string{"server-side apply"}},
			{what: "another key", who: "admin", on: "secrets/countersign-key", change: set("data", map[string]any{"key": "eQ=="})},
			{what: "a key deleted", who: "webhook", on: "secrets/countersign-key"},
			{what: "a new Secret", who: "admin", create: secret},
			{what: "another ConfigMap", who: "admin", on: "configmaps/countersign-policy-deletions", change: set("data", map[string]any{"a": "b"})},
		},
		admitted: []attempt{
			{what: "an upgrade by an installer", who: "installer", on: "deployments/operator", change: image("v2")},
			{what: "a Pod created by its controller", who: "controller", create: podText("made", "{app: made}", "ReplicaSet")},
			{what: "another key by the operator", who: "operator", on: "secrets/countersign-key", change: set("data", map[string]any{"key": "eQ=="})},
			{what: "a Pod deleted", who: "admin", on: "pods/operator-1"},
			{what: "a confirmed export", who: "admin", on: "configmaps/countersign-audit-export", change: set("data", map[string]any{"last": "1"})},
		},
	}}
}

// namespaceRules protect the operator's namespace.
func namespaceRules() []rule {
	return []rule{{
		policy: systemPolicy, row: "sec/56",
		says: "cannot delete namespaces in namespace countersign-system",
		refused: []attempt{
			{what: "the operator's namespace", who: "admin", on: "namespaces/" + framework.SystemNamespace, not: []string{"delete collection"}},
		},
		admitted: []attempt{
			{what: "another namespace", who: "admin", on: "namespaces/default", change: label("team", "shop")},
		},
	}}
}

// setSystem creates objects in the operator's namespace.
func (s *stage) setSystem(t *testing.T) {
	t.Helper()
	s.install(t, object(t, "apiVersion: v1\nkind: Namespace\nmetadata: {name: "+framework.SystemNamespace+
		", labels: {pod-security.kubernetes.io/enforce: privileged}}"))
	s.put(t, "installer", object(t, workloadText("Deployment", "operator", "{app: operator}", "{app: operator}")))
	s.put(t, "installer", object(t, "apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: default}"))
	s.put(t, "controller", object(t, podText("operator-1", "{app: operator}", "ReplicaSet")))
	s.put(t, "operator", object(t, "apiVersion: v1\nkind: Secret\nmetadata: {name: countersign-key}\nstringData: {key: x}"))
}

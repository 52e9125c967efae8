// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

// platformRows are attacks by administrators and by parts of the platform.
func platformRows() []row {
	return []row{
		{number: 40, attacker: "Pod", attack: "calls the webhook directly to get a signed receipt",
			refused: "the API server accepts a vote only if its receipt names the requester", defense: "policy release-votes; NetworkPolicy; --webhook-client-ca; the webhook's account, which cannot write",
			residual: "if release-votes is deleted too, a signed receipt counts, but the self-test then stops all promotions until you install it again: replace the keys first (docs/recovery.md)"},
		{number: 41, attacker: "tenant", attack: "uses tokens, Secrets or Leases of their own namespace",
			refused: "keys, Leases and accounts are only in countersign-system, and ServiceAccounts never vote", defense: "roles in config/rbac; policy release-votes"},
		{number: 42, attacker: "certificate approver", attack: "creates a certificate in another person's name",
			refused: "a vote needs a token with a credential ID", defense: "policy release-votes; webhook",
			residual: "a certificate for group system:nodes has the rights of a node: SECURITY.md, Nodes"},
		{number: 43, attacker: "root of a node", attack: "steals the operator's token", refused: "the operator reports and reverts switches that the status does not have",
			defense: "separate nodes; controllers/rollout", residual: "the token can switch traffic until somebody revokes it", accepted: "Nodes"},
		{number: 53, attacker: "cluster-admin", attack: "deletes or weakens a policy, a binding or the webhook",
			refused: "the self-test stops all promotions, and config/static refuses the change even for system:masters", defense: "controllers/selftest; config/static; receipts",
			residual: "managed control planes do not support config/static"},
		{number: 54, attacker: "cluster-admin", attack: "makes an ApprovalPolicy less strict",
			refused: "the digest covers the policies, so all votes become invalid; with config/static, only policy owners can change them", defense: "controllers/approval; role policy-owner; config/static",
			residual: "policy owners"},
		{number: 55, attacker: "cluster-admin", attack: "votes or changes a Release as another user, with impersonation",
			refused: "both need a credential ID, which impersonated requests do not have", defense: "policy release-votes; webhook",
			residual: "people who can also impersonate userextras, which the audit log shows"},
		{number: 56, attacker: "cluster-admin", attack: "replaces the operator's image, or reads its keys",
			refused: "config/static refuses writes to its workloads, Secrets and roles", defense: "config/static",
			residual: "admission cannot refuse reads of Secrets: SECURITY.md, What a cluster administrator can still do"},
		{number: 57, attacker: "root of etcd", attack: "restores a backup with old approvals",
			refused: "votes expire and are valid for one UID, and the epoch of a Service only grows", defense: "controllers/approval, validFor; controllers/receipt; controllers/rollout",
			residual: "votes in the backup that have not expired", accepted: "Backups"},
		{number: 58, attacker: "admin", attack: "changes or deletes the history of releases",
			refused: "only the operator writes the history, which is in the status", defense: "policy release-status",
			residual: "people who can change etcd or the files of the audit log", accepted: "Records"},
		{number: 59, attacker: "admin", attack: "deletes a CustomResourceDefinition, which deletes all Releases",
			refused: "config/static refuses it", defense: "config/static",
			residual: "without config/static, the applications keep running, but changes need no approval"},
		{number: 62, attacker: "outage", attack: "the webhook, a key, a policy or its parameter is missing",
			refused: "promotions stop, and rollbacks still work", defense: "failurePolicy Fail; policies release-votes, release-breakglass; controllers/rollout",
			residual: "Releases wait, and only the audit log records who requests a rollback while the webhook does not answer"},
	}
}

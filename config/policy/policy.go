// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package policy contains the ValidatingAdmissionPolicies that prevent users from bypassing an approval, for
// example with kubectl edit on the active Deployment. The operator embeds them, so that its self-test can
// compare them with the policies in the cluster:
//
//	manifests, err := policy.Read(operatorUser, variables)
//	err = manifests.Compare(get) // ValidatingAdmissionPolicy pods-run-as-approved.countersign.dev is missing. ...
//
// The policies protect only approved content, and they also work while the webhook is down. A policy that
// denies a legitimate write is as much a defect as a policy that allows an attack.
//
// The API server matches each write in the cluster against every policy, so we keep the number of policies
// small. Their bindings select namespaces by a label, because a filter in CEL would slow down the writes of all
// namespaces.
//
// A policy with a parameter denies every request that it matches while the CRD of that parameter is missing. So
// rules that need no parameter are in other policies.
// See https://kubernetes.io/docs/reference/access-authn-authz/validating-admission-policy/
//
// A vote is a patch of the Release, and RBAC cannot distinguish it from other patches. So the policy
// votes-are-personal requires the verb update for a change of the spec. An approver whose role has only the verb
// patch can vote, but cannot change the application.
package policy

import (
	"embed"
	"fmt"
	"strings"
)

// Files contains the manifests.
//
//go:embed *.yaml
var Files embed.FS

// InstallAdvice says how to restore a missing object.
const InstallAdvice = "Install this version of Countersign again (docs/operations/recovery.md)"

// ReplaceAdvice says how to restore a changed object. An installation could leave fields in place that
// a user added, so the object has to be deleted first.
func ReplaceAdvice(kind, name string) string {
	return fmt.Sprintf("Delete it, then install this version of Countersign again: kubectl delete %s %s", strings.ToLower(kind), name)
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package policy embeds the manifests of the admission policies. It also compares them with the
// policies in a cluster, for the operator's self-test:
//
//	manifests, err := policy.Read(operatorUser, variables)
//	err = manifests.Compare(get) // ValidatingAdmissionPolicy pods-run-as-approved.countersign.dev is missing. ...
//
// The policies guard only what people approved, and repeat only the rules that must hold without the webhook. A guard that
// refuses a legitimate write is as much a defect as a hole.
//
// The API server compares each write of the cluster with every policy, so there are few of them. Their bindings select
// namespaces by a label, because a filter in CEL would cost every write. Policies with a parameter stay apart from the others,
// because they refuse all that they match while the definition of the parameter is missing.
//
// A vote is a patch, and RBAC cannot distinguish it from other patches. So votes-are-personal requires the verb update for a
// change of the spec, and approvers can have a role of their own.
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

// Install says how to restore a missing object.
const Install = "Install this version of Countersign again (docs/recovery.md)"

// Replace says how to restore a changed object. An installation could leave fields in place that
// somebody added, so the object has to be deleted first.
func Replace(kind, name string) string {
	return fmt.Sprintf("Delete it, then install this version of Countersign again: kubectl delete %s %s", strings.ToLower(kind), name)
}

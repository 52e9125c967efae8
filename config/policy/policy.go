// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package policy embeds the manifests of the admission policies. It also compares them with the
// policies in a cluster, for the operator's self-test:
//
//	manifests, err := policy.Read(operatorUser, variables)
//	err = manifests.Compare(get) // ValidatingAdmissionPolicy pods-run-as-approved.countersign.dev is missing. ...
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

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha2

import (
	"crypto/sha256"
	"encoding/hex"
	"regexp"
	"strings"
)

// HostAliasesAnnotation lists the hostAliases that the operator has added to a Pod template for spec.revisionServices, as a JSON
// array. Neither it nor these entries are part of the revision.
const HostAliasesAnnotation = "countersign.dev/host-aliases"

// revisionServiceSuffix ends the name of each revision Service. The admission policy no-foreign-endpoints reserves these names.
var revisionServiceSuffix = regexp.MustCompile(`-countersign-[0-9a-f]{16}$`)

// RevisionServiceName returns the name of the Service by which the Pods of one revision reach a listed Service, such as
// api-countersign-0123456789abcdef. id identifies its selector and its ports.
func RevisionServiceName(service, id string) string {
	sum := sha256.Sum256([]byte(service + " " + id))
	suffix := "-countersign-" + hex.EncodeToString(sum[:8])
	return strings.TrimRight(service[:min(len(service), MaxName-len(suffix))], "-") + suffix
}

// IsRevisionServiceName reports whether a name is reserved for revision Services.
func IsRevisionServiceName(name string) bool { return revisionServiceSuffix.MatchString(name) }

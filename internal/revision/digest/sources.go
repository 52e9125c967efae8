// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package digest

import (
	"fmt"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
)

// SourceHash identifies the content of a Deployment or CronJob (resolved.ContentOf) in the signatures of its authors. It
// begins with the hash of the Pod template alone, because that is all that a ReplicaSet can be compared with.
func SourceHash(content v1alpha2.Workload) (string, error) {
	template, err := TemplateHash(*content.Pod())
	if err != nil {
		return "", err
	}
	whole, err := WorkloadHash(content)
	return fmt.Sprintf("%s+%s", template, whole), err
}

// TemplateOfSource returns the TemplateHash in a SourceHash.
func TemplateOfSource(hash string) string {
	template, _, _ := strings.Cut(hash, "+")
	return template
}

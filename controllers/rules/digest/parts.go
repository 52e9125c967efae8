// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package digest

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	corev1 "k8s.io/api/core/v1"
)

// ApprovedPorts returns the part of a Service's ports that approvals cover. The values that the API server
// assigns are removed.
func ApprovedPorts(ports []corev1.ServicePort) []corev1.ServicePort {
	return withoutNodePorts([]Service{{Ports: ports}})[0].Ports
}

// Ports returns a short hash of the part of a Service's ports that approvals cover.
func Ports(ports []corev1.ServicePort) string {
	sum, err := hash(ApprovedPorts(ports))
	if err != nil {
		return "" // ports always have a canonical form
	}
	return hex.EncodeToString(sum[:8])
}

// Checks returns a short hash of each check, by its name.
func Checks(checks []v1alpha1.Check) map[string]string {
	return byName(checks, func(c v1alpha1.Check) string { return c.Name })
}

// PartHash returns a hash of a worker or CronJob as people wrote it, with 32 lower-case hex digits.
//
//guard:i1
func PartHash(content v1alpha1.PartContent) (string, error) {
	sum, err := hash(struct {
		Kind string               `json:"kind"`
		Part v1alpha1.PartContent `json:"part"`
	}{kindPart, content})
	if err != nil {
		return "", fmt.Errorf("hash of %s %s: %w", content.Kind, content.Name, err)
	}
	return hex.EncodeToString(sum)[:shortDigits], nil
}

// Parts returns what RevisionHash covers of the workers and CronJobs. It is empty without any.
//
//guard:i19
func Parts(parts []v1alpha1.Part) string {
	hashes := make([]string, 0, len(parts))
	for _, p := range parts {
		hashes = append(hashes, p.Hash)
	}
	slices.Sort(hashes) // the objects of a backup have no order
	return strings.Join(hashes, "")
}

// Steps returns a short hash of each step, by its name.
func Steps(steps []v1alpha1.Step) map[string]string {
	return byName(steps, func(s v1alpha1.Step) string { return s.Name })
}

func byName[T any](items []T, name func(T) string) (hashes map[string]string) {
	for _, item := range items {
		if hashes == nil {
			hashes = map[string]string{}
		}
		if sum, err := hash(item); err == nil { // an item without a canonical form has no digest either
			hashes[name(item)] = hex.EncodeToString(sum[:16])
		}
	}
	return hashes
}

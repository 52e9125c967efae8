// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package digest

import (
	"encoding/hex"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
)

// ApprovedPorts returns the ports of a Service as approvals cover them: without the nodePort, which the API server assigns.
func ApprovedPorts(ports []corev1.ServicePort) []corev1.ServicePort {
	ports = slices.Clone(ports)
	for i := range ports {
		ports[i].NodePort = 0
	}
	return ports
}

// PortsHash returns a short hash of the ApprovedPorts of a Service.
func PortsHash(ports []corev1.ServicePort) string {
	sum, err := hashContent(ApprovedPorts(ports))
	if err != nil {
		return "" // ports always have a canonical form
	}
	return hex.EncodeToString(sum[:8])
}

// WorkloadHash returns a hash of a workload as written, with 32 lower-case hex digits.
func WorkloadHash(content v1alpha2.Workload) (string, error) {
	sum, err := hashContent(struct {
		Kind string            `json:"kind"`
		Part v1alpha2.Workload `json:"part"`
	}{kindPart, content})
	if err != nil {
		return "", fmt.Errorf("hash of %s %s: %w", content.Kind, content.Name, err)
	}
	return hex.EncodeToString(sum)[:shortDigits], nil
}

// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package servicespec

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
)

// The policy only-releases-route-traffic enforces these limits for a Service that a Release owns, because it checks each label.
const (
	maxLabels = 256
	maxBytes  = 64 << 10
)

// ExceededLimit completes the words "Service NAME" if a Service is too large for a Release. It is empty otherwise.
func ExceededLimit(svc *corev1.Service) string {
	switch {
	case len(svc.Labels) > maxLabels:
		return fmt.Sprintf("has %d labels, but only %d are allowed. Remove some", len(svc.Labels), maxLabels)
	case svc.Size() > maxBytes:
		return fmt.Sprintf("has %d KiB, but only %d KiB are allowed. Remove labels and annotations", svc.Size()>>10, maxBytes>>10)
	}
	return ""
}

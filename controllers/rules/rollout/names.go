// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import "github.com/countersign/countersign/api/v1alpha1"

// WorkloadName is the name of a color's Deployment.
func WorkloadName(release string, c v1alpha1.Color) string { return release + "-" + string(c) }

// SelectorOfBoth is the selector of a Service that selects both colors.
func SelectorOfBoth(release string) map[string]string {
	return map[string]string{v1alpha1.ReleaseLabel: release, v1alpha1.RoutableLabel: "true"}
}

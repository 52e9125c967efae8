// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"fmt"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/text/wording"
)

// stoppedWorker names a worker that should have Pods, and has no available one. It is empty if there is no such worker.
func (r *report) stoppedWorker() string {
	for _, part := range r.status.Parts {
		if part.Kind == v1alpha1.PartWorker && part.Replicas > 0 && part.AvailableReplicas == 0 {
			return part.Name
		}
	}
	return ""
}

// scaleOfMainWorker returns what the scale subresource says about a Release without colors.
func (r *report) scaleOfMainWorker() (replicas int32, selector string) {
	for _, part := range r.status.Parts {
		if part.Name == v1alpha1.MainWorker {
			return part.Replicas, fmt.Sprintf("%s=%s,%s=%s", v1alpha1.PartLabel, part.Name, v1alpha1.ReleaseLabel, r.in.Release.Name)
		}
	}
	return 0, ""
}

// availableConditionOfParts returns the condition Available of a Release without colors.
func (r *report) availableConditionOfParts() condition {
	if r.status.Active == nil {
		return conditionFalse(v1alpha1.ReasonNothingPromoted,
			"No revision has been promoted yet, so the operator runs no worker and no CronJob")
	}
	if name := r.stoppedWorker(); name != "" {
		return conditionFalse(v1alpha1.ReasonUnavailable, fmt.Sprintf(
			"No Pod of worker %s is available. Check its Pods: kubectl get pods -n %s -l %s=%s,%s=%[1]s",
			name, r.in.Release.Namespace, v1alpha1.ReleaseLabel, r.in.Release.Name, v1alpha1.PartLabel))
	}
	return conditionTrue(v1alpha1.ReasonServing, fmt.Sprintf("Revision %s is active", wording.ShortDigest(r.status.Active.Digest)))
}

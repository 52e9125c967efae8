// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"fmt"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
)

// stoppedWorker names a worker that should have Pods, and has no available one. It is empty if there is none.
func (r *report) stoppedWorker() string {
	for _, p := range r.st.Parts {
		if p.Kind == v1alpha1.PartWorker && p.Replicas > 0 && p.AvailableReplicas == 0 {
			return p.Name
		}
	}
	return ""
}

// mainWorker returns what the scale subresource says about a Release without Services.
func (r *report) mainWorker() (replicas int32, selector string) {
	for _, p := range r.st.Parts {
		if p.Name == v1alpha1.MainWorker {
			return p.Replicas, fmt.Sprintf("%s=%s,%s=%s", v1alpha1.PartLabel, p.Name, v1alpha1.ReleaseLabel, r.in.Release.Name)
		}
	}
	return 0, ""
}

// partsAvailable is the condition Available of a Release without Services.
func (r *report) partsAvailable() finding {
	if r.st.Active == nil {
		return no(v1alpha1.ReasonNothingPromoted, "No revision has been promoted yet, so the operator runs no worker and no CronJob")
	}
	if name := r.stoppedWorker(); name != "" {
		return no(v1alpha1.ReasonUnavailable, fmt.Sprintf("No Pod of worker %s is available. Check its Pods: kubectl get pods -n %s -l %s=%s,%s=%[1]s",
			name, r.in.Release.Namespace, v1alpha1.ReleaseLabel, r.in.Release.Name, v1alpha1.PartLabel))
	}
	return yes(v1alpha1.ReasonServing, fmt.Sprintf("Revision %s is active", text.Short(r.st.Active.Digest)))
}

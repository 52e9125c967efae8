// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/fault"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// explainRestore says how to confirm a restore.
func (r *report) explainRestore(f fault.RestorePending) explanation {
	if color := r.Restore.Color; f.Misadopted {
		return explanation{fmt.Sprintf("The restore is confirmed, and waits until Deployment %s and each worker have their own Pods%s", r.Workload(color).Name, r.Cause(color)),
			"The operator then deletes the restored ReplicaSets that the Deployment in a workloadRef has adopted"}
	}
	if f.Confirmed {
		return explanation{"The restore is confirmed, but the approval gate is not verified", r.Gate.Why}
	}
	found, missing := r.st.Restore, ""
	if ref := r.Restore.Missing; ref.Name != "" {
		missing = fmt.Sprintf("%s %s is missing, so new Pods cannot start", ref.Kind, ref.Name)
	}
	return explanation{"A cluster administrator has to confirm the restore", text.Sentences(
		fmt.Sprintf("The Services select Deployment %s with image %s, and the operator changes nothing", r.Workload(found.Color).Name, found.Image), missing,
		"If these objects come from your backup, run: "+r.AnnotateCommand(v1alpha1.RestoreAnnotation+"="+found.Digest))}
}

// restoredAvailable says whether the revision from a backup serves traffic.
func (r *report) restoredAvailable() finding {
	color := r.Restore.Color
	if slices.ContainsFunc(r.Services, func(svc world.Service) bool { return svc.Endpoints.Of(color) > svc.Endpoints.Leaving }) {
		return yes(v1alpha1.ReasonRestorePending, fmt.Sprintf("The restored Pods in %s serve traffic", color))
	}
	return no(v1alpha1.ReasonRestorePending, fmt.Sprintf("No restored Pod in %s is ready%s", color, r.Cause(color)))
}

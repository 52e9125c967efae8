// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/fault"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
)

// maxWarnings is the limit of the status.
const maxWarnings = 8

// warn lists the warnings of all stages in the status, and sends an event for each new one.
func (r *report) warn() {
	for _, w := range slices.Concat(r.inspection.Warnings, r.traffic.Warnings, r.serving.Warnings, r.candidate.Warnings, r.gate.Warnings, r.upkeep.Warnings) {
		message := text.Clip(r.explainWarning(w).String(), 512)
		if slices.Contains(r.st.Warnings, message) || len(r.st.Warnings) == maxWarnings {
			continue
		}
		r.st.Warnings = append(r.st.Warnings, message)
		if !slices.Contains(r.Release.Status.Warnings, message) {
			r.Note(true, effect.NoticeRiskDetected, message)
		}
	}
}

// explainWarning has the sentences of all warnings. Each names the object, the harm and the fix.
func (r *report) explainWarning(of fault.Warning) explanation {
	say := fmt.Sprintf
	switch w := of.(type) {
	case fault.SecretOutdated:
		return explanation{say("The active Pods use outdated values of Secret %s (%s), because the new ones need an approval", w.Name, cmp.Or(text.Clip(strings.Join(w.Keys, ", "), 128), "unknown keys")),
			"Approve the candidate before the old values expire, or restore them"}
	case fault.RotationNeedsApproval:
		if w.Trusted {
			return explanation{say("A program rotates Secret %s, but this revision has fixed values, so a rotation needs an approval", w.Name),
				"Promote the next revision before the values expire. To get one now, add an annotation to the Pod template"}
		}
		return explanation{say("A program rotates Secret %s, and each rotation needs an approval before the Pods get it", w.Name),
			"Ask the platform team to add the program to spec.trustedPrograms of each ApprovalPolicy with rules"}
	case fault.BudgetCountsBoth:
		return explanation{say("PodDisruptionBudget %s counts the Pods of both colors, so a drain can evict too many active Pods", w.Name),
			"Give it a whole number in maxUnavailable instead, such as 1"}
	case fault.AutoscalerCountsBoth:
		return explanation{say("HorizontalPodAutoscaler %s measures the Pods of both colors, so it can choose a wrong size while both run", w.Name),
			say("Set spec.replicas in the Release, and make Release %s its scaleTargetRef", r.Release.Name)}
	case fault.ServiceSelectsBoth:
		return explanation{say("Service %s selects the Pods of both colors, so it also reaches candidates that nobody approved", w.Name),
			"Add it to spec.services, unless only monitoring uses it"}
	case fault.AutoscalerIgnored:
		return explanation{say("HorizontalPodAutoscaler %s has no effect, because the Release has its own spec.replicas", w.Name),
			say("Remove that field, or make Release %s its scaleTargetRef", r.Release.Name)}
	case fault.IdleScaledDown:
		return explanation{say("Pods of Deployment %s wait for quota, nodes or a volume, so the operator scales Deployment %s down for a few minutes", w.Active, w.Idle),
			"Make room for both colors, or set spec.previewReplicas"}
	case fault.VolumeInUse:
		return explanation{say("The Pods of the candidate do not start, and Deployment %s uses their PersistentVolumeClaim %s", w.Deployment, w.Claim),
			"Both colors need it at the same time, so use the access mode ReadWriteMany, or an ephemeral volume"}
	case fault.HostPortInUse:
		return explanation{say("The Pods of the candidate do not start, and Deployment %s uses their hostPort %d", w.Deployment, w.Port),
			"Add a node for each Pod of the candidate, or remove hostPort and hostNetwork"}
	case fault.RunsTwice:
		return explanation{say("Deployment %s has the strategy Recreate, but a candidate runs beside the active Pods, with the same volumes and before its approval", w.Deployment),
			"If two versions must not share their data, delete the Release. Otherwise, set the strategy RollingUpdate"}
	case fault.RunsMissed:
		return explanation{say("CronJob %s is suspended, and misses its runs until its first promotion", w.CronJob),
			say("Approve the candidate soon, or run it once: kubectl create job %s-once --from=cronjob/%[1]s -n %s", w.CronJob, r.Release.Namespace)}
	case fault.TagMoves:
		return explanation{say("Approvals do not cover what the tag of image %s means, because no Pod of the candidate resolves it", w.Image),
			"Add the digest, as in NAME@sha256:<64 hex digits>"}
	case fault.NodesInUse:
		return explanation{say("The Pods of the candidate do not start, and the required podAntiAffinity of Deployment %s keeps them away from its Pods", w.Deployment),
			"Add nodes or reduce the replicas until the first promotion. Afterwards, the rule applies to each color on its own"}
	}
	return explanation{problem: say("%T", of)}
}

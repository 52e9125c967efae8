// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package effect

import (
	"slices"
	"strings"

	"github.com/countersign/countersign/controllers/rules/approval"
)

// Event is an event to send after Status is written.
type Event struct {
	// Warning is true for events of type Warning.
	Warning bool
	// Reason is one of the Notice constants.
	Reason  string
	Message string
}

// Reasons of notices. They are in the past tense.
const (
	EventCandidateDetected  = "CandidateDetected"
	EventCandidateRetried   = "CandidateRetried"
	EventApprovalRequested  = "ApprovalRequested"
	EventCandidateStopped   = "CandidateStopped"
	EventCandidateReady     = "CandidateReady"
	EventCandidateScaledUp  = "CandidateScaledUp"
	EventChecksPassed       = "ChecksPassed"
	EventApprovalCounted    = "ApprovalCounted"
	EventApprovalIgnored    = "ApprovalIgnored"
	EventReleaseApproved    = "ReleaseApproved"
	EventStepStarted        = "StepStarted"
	EventStepSucceeded      = "StepSucceeded"
	EventStepFailed         = "StepFailed"
	EventBreakGlassUsed     = "BreakGlassUsed"
	EventBreakGlassIgnored  = "BreakGlassIgnored"
	EventBreakGlassReviewed = "BreakGlassReviewed"
	EventReviewOverdue      = "ReviewOverdue"
	EventReleaseRejected    = "ReleaseRejected"
	EventReleaseHalted      = "ReleaseHalted"
	EventSwitchCanceled     = "SwitchCanceled"
	EventTrafficSwitched    = "TrafficSwitched"
	EventTrafficSettled     = "TrafficSettled"
	EventReleaseFinished    = "ReleaseFinished"
	EventRollbackStarted    = "RollbackStarted"
	EventRolledBack         = "RolledBack"
	EventPreviousUnhealthy  = "PreviousUnhealthy"
	EventUndoStarted        = "UndoStarted"
	EventBackupRestored     = "BackupRestored"
	EventSelectorRepaired   = "SelectorRepaired"
	EventAdoptedScaledDown  = "AdoptedScaledDown"
	EventColorRetired       = "ColorRetired"
	EventRestartStarted     = "RestartStarted"
	EventRestarted          = "Restarted"
	EventRestartCanceled    = "RestartCanceled"
	EventConfigRestored     = "ConfigRestored"
	EventSecretRotated      = "SecretRotated"
	EventPodDeleted         = "PodDeleted"
	EventPartRestored       = "PartRestored"
	EventApplicationKept    = "ApplicationKept"
	EventRiskDetected       = "RiskDetected"
	EventStalled            = "Stalled"
	EventWriteRefused       = "WriteRefused"
)

// WriteRefusedEvent reports that the API server refuses a write for a reason that a retry does not
// fix.
func WriteRefusedEvent(why string) Event {
	return Event{Warning: true, Reason: EventWriteRefused, Message: approval.OneLine(why) +
		". The operator keeps retrying. Check the ResourceQuota, LimitRange and admission policies of the namespace"}
}

// Explanation describes an event: its meaning, and what a person does next. NAME and
// NAMESPACE are placeholders for those of the Release.
type Explanation struct{ Reason, Means, Next string }

// NextFor is Next with the names of one Release.
func (e Explanation) NextFor(namespace, name string) string {
	return strings.NewReplacer("NAMESPACE", namespace, "NAME", name).Replace(e.Next)
}

// ExplainEvent finds the explanation of a Notice.
func ExplainEvent(reason string) (e Explanation, known bool) {
	for _, e := range EventExplanations() {
		if e.Reason == reason {
			return e, true
		}
	}
	return Explanation{}, false
}

const (
	nothing = "Nothing."
	look    = "For details: kubectl describe release NAME -n NAMESPACE"
)

// EventExplanations explains every Notice, in the order of a release. docs/observability.md prints it.
func EventExplanations() []Explanation {
	return []Explanation{
		{EventCandidateDetected, "The operator prepares a new candidate in the idle color. The cause is a new revision, or a change to something else that approvals cover. Earlier votes do not count for it.", nothing},
		{EventCandidateRetried, "Somebody requested a retry of a halted candidate. The same revision is now a new candidate.", "Vote again, because the digest has changed: kubectl get release NAME -n NAMESPACE -o jsonpath='{.status.candidate.digest}'"},
		{EventApprovalRequested, "The candidate has a digest, and starts only after its approval. Its checks run afterwards.", "Vote, if you are an approver. To see whose approval is missing: kubectl get release NAME -n NAMESPACE"},
		{EventCandidateStopped, "The candidate may run only while the gate is open, and the gate has closed. The operator ends its Pods and the Jobs of its checks.", "See what the Release waits for. The candidate starts again when the gate opens: kubectl get release NAME -n NAMESPACE"},
		{EventCandidateReady, "The Pods of the candidate are available. Its checks run next.", nothing},
		{EventCandidateScaledUp, "The candidate can be promoted, but still runs on few Pods (previewReplicas). The operator scales it to full size and repeats its checks.", nothing},
		{EventChecksPassed, "The candidate passed all its checks before the switch.", "Vote, if you are an approver and have not voted yet. To see whose approval is missing: kubectl get release NAME -n NAMESPACE"},
		{EventApprovalCounted, "A vote counts. The event is a Warning if the vote is a rejection.", "The remaining approvers vote. To see whose approval is missing: kubectl get release NAME -n NAMESPACE"},
		{EventApprovalIgnored, "A vote does not count. The message says why.", "The voter follows the message. Usually that means to vote again on the current digest: kubectl get release NAME -n NAMESPACE -o jsonpath='{.status.candidate.digest}'"},
		{EventReleaseApproved, "The candidate has all required approvals. The operator moves traffic next.", nothing},
		{EventStepStarted, "The gate is open, and the operator starts a step of the candidate, such as a migration.", nothing},
		{EventStepSucceeded, "A step succeeded. The operator does not run it again for this digest.", nothing},
		{EventStepFailed, "A step failed or timed out, or its result is unknown. The operator does not repeat it.", "Read status.steps, and find out what the step has changed. Then apply a new revision, or retry."},
		{EventBreakGlassUsed, "Somebody on call promotes the candidate with break-glass, without all required approvals.", "Another person reviews this with the command in the message. Until then, approvals cannot promote another candidate."},
		{EventBreakGlassIgnored, "A use of break-glass does not count. The message says why.", "The person who used break-glass follows the message, or approves the candidate instead."},
		{EventBreakGlassReviewed, "Another person has reviewed a use of break-glass.", nothing},
		{EventReviewOverdue, "The review of a use of break-glass is past the deadline of the policy.", "Review it with the command in the message. Until then, approvals cannot promote another candidate."},
		{EventReleaseRejected, "A person with veto rights rejected the candidate. The active revision keeps serving.", "Apply a fixed template, or ask the person named in the message to withdraw the rejection."},
		{EventReleaseHalted, "The operator stopped work on the candidate. A check failed, it was not ready in time, or somebody aborted it or rolled it back. The active revision keeps serving.", "Apply a fixed template, as the message says. " + look},
		{EventSwitchCanceled, "A promotion was interrupted before any traffic moved, for example by a restart of the operator or by a change of a policy. The operator canceled it.", "Nothing. The operator checks the candidate again, and promotes it if everything is still in order."},
		{EventTrafficSwitched, "All Services now select the color named in the message. The event is a Warning unless approvals promoted the revision.", nothing},
		{EventTrafficSettled, "All endpoints of the Services belong to the color that the Services select.", nothing},
		{EventReleaseFinished, "The active revision passed its observation.", nothing},
		{EventRollbackStarted, "The active revision failed, or somebody requested a rollback. Traffic moves back to an earlier revision.", nothing},
		{EventRolledBack, "The earlier revision serves traffic again.", "Find the cause in the message and in the logs of the failed Pods: kubectl logs -n NAMESPACE -l countersign.dev/release=NAME --prefix. Then apply a fixed template."},
		{EventPreviousUnhealthy, "The previous revision fails its checks or lacks Pods. Until it recovers, the operator does not roll back to it automatically. If it has failed since the switch, the operator restarts its Pods once.", "Look at its Pods. If both revisions fail, look at what they depend on. " + look},
		{EventUndoStarted, "A person undoes the last rollback. The operator starts that revision again and tests it. It needs no new votes.", nothing},
		{EventBackupRestored, "A cluster administrator or a trusted program confirmed a revision from a backup. It becomes the active revision without votes.", "If you expected no restore, ask the user in the message."},
		{EventSelectorRepaired, "Somebody changed the selector or the ports of a Service, or deleted the Service and created it again. The operator routes it to the active color again.", "Find the writer in the audit log of the API server, and stop it from changing the Service."},
		{EventAdoptedScaledDown, "The operator has deleted the old Pods of the Deployment in spec.workloadRef.", "Nothing. Keep the Deployment, because it has the Pod template."},
		{EventColorRetired, "The operator scales the previous revision to zero, because its time as a rollback target is over (scaleDownDelaySeconds).", nothing},
		{EventRestartStarted, "Somebody requested a restart of the active Pods.", nothing},
		{EventRestarted, "All active Pods were restarted.", nothing},
		{EventRestartCanceled, "The operator canceled a restart. The message says why.", "If the Pods still need a restart, request it again when their revision serves traffic."},
		{EventPodDeleted, "The operator deleted a Pod that did not run the revision and the images of its Deployment. Kubernetes creates a new one.", "Check that all admission policies are installed, because they prevent such Pods: kubectl countersign doctor"},
		{EventSecretRotated, "A trusted program changed values of a Secret that people approved as rotating. The operator passes them to the active Pods.", nothing},
		{EventConfigRestored, "Somebody changed or deleted a copy of a ConfigMap or Secret. The operator restored the approved copy.", "Find the writer in the audit log of the API server, and stop it from changing the copy."},
		{EventPartRestored, "Somebody changed or deleted the Deployment of a worker, or a CronJob of the Release. The operator restores the content of the active revision.", "Find the writer in the audit log of the API server. To change the worker or CronJob, change the Release or the object in its workloadRef."},
		{EventApplicationKept, "Somebody deleted the Release, but not all of its Services. The active Deployment keeps serving. It stays protected, unless a person has set countersign.dev/leave.", "To continue, create the Release again. To end the application, delete its Services. To find them: kubectl get services -n NAMESPACE -o wide"},
		{EventRiskDetected, "The field status.warnings has a new entry. The Release continues, but another object does not work as its owner expects.", "Follow the message. " + look},
		{EventStalled, "The Release cannot continue until somebody acts. The message says what to do.", "Follow the message. " + look},
		{EventWriteRefused, "The API server refuses a write of the operator, for example because of a quota or another admission policy.", "Fix the cause in the message. The operator retries automatically."},
	}
}

// IsRoutineEvent reports whether a Notice only confirms a step that the status shows too. Unless it is a warning, the operator
// only logs it and sends it as a notification. So a release has two Kubernetes events: at the gate, and at the switch.
func IsRoutineEvent(reason string) bool {
	return slices.Contains([]string{
		EventCandidateDetected, EventCandidateReady, EventApprovalCounted, EventReleaseApproved, EventTrafficSettled, EventReleaseFinished,
	}, reason)
}

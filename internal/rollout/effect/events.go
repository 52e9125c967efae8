// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package effect

import (
	"slices"
	"strings"

	"github.com/countersign/countersign/internal/text/wording"
)

// Event is an event to send after Status is written.
type Event struct {
	// Warning is true for events of type Warning.
	Warning bool
	// Reason is one of the constants below.
	Reason  string
	Message string
}

// Reasons of events. They are in the past tense.
const (
	EventCandidateDetected    = "CandidateDetected"
	EventCandidateRetried     = "CandidateRetried"
	EventApprovalRequested    = "ApprovalRequested"
	EventCandidateStopped     = "CandidateStopped"
	EventCandidateReady       = "CandidateReady"
	EventCandidateScaledUp    = "CandidateScaledUp"
	EventChecksPassed         = "ChecksPassed"
	EventApprovalCounted      = "ApprovalCounted"
	EventApprovalIgnored      = "ApprovalIgnored"
	EventReleaseApproved      = "ReleaseApproved"
	EventStepStarted          = "StepStarted"
	EventStepSucceeded        = "StepSucceeded"
	EventStepInterrupted      = "StepInterrupted"
	EventStepFailed           = "StepFailed"
	EventBreakGlassUsed       = "BreakGlassUsed"
	EventBreakGlassIgnored    = "BreakGlassIgnored"
	EventBreakGlassReviewed   = "BreakGlassReviewed"
	EventReviewOverdue        = "ReviewOverdue"
	EventReleaseRejected      = "ReleaseRejected"
	EventReleaseHalted        = "ReleaseHalted"
	EventSwitchCanceled       = "SwitchCanceled"
	EventTrafficSwitched      = "TrafficSwitched"
	EventTrafficSettled       = "TrafficSettled"
	EventReleaseFinished      = "ReleaseFinished"
	EventObservationEnded     = "ObservationEnded"
	EventRollbackStarted      = "RollbackStarted"
	EventRolledBack           = "RolledBack"
	EventPreviousUnhealthy    = "PreviousUnhealthy"
	EventReinstating          = "Reinstating"
	EventBackupRestored       = "BackupRestored"
	EventSelectorRepaired     = "SelectorRepaired"
	EventAdoptedScaledDown    = "AdoptedScaledDown"
	EventColorRetired         = "ColorRetired"
	EventRestartStarted       = "RestartStarted"
	EventRestarted            = "Restarted"
	EventRestartCanceled      = "RestartCanceled"
	EventConfigRestored       = "ConfigRestored"
	EventSecretRotated        = "SecretRotated"
	EventPodDeleted           = "PodDeleted"
	EventWorkloadStartedEarly = "WorkloadStartedEarly"
	EventWorkloadRestored     = "WorkloadRestored"
	EventApplicationKept      = "ApplicationKept"
	EventRiskDetected         = "RiskDetected"
	EventStalled              = "Stalled"
	EventWriteRefused         = "WriteRefused"
)

// WriteRefusedEvent reports that the API server refuses a write for a reason that a retry does not
// fix.
func WriteRefusedEvent(why string) Event {
	return Event{Warning: true, Reason: EventWriteRefused, Message: wording.OneLine(why) +
		". The operator keeps retrying. Check the ResourceQuota, LimitRange and admission policies of the namespace"}
}

// Explanation describes an event: its meaning, and what a person does next. NAME and
// NAMESPACE are placeholders for those of the Release.
type Explanation struct{ Reason, Means, Next string }

// NextFor is Next with the names of one Release.
func (e Explanation) NextFor(namespace, name string) string {
	return strings.NewReplacer("NAMESPACE", namespace, "NAME", name).Replace(e.Next)
}

// ExplainEvent finds the explanation of an Event.
func ExplainEvent(reason string) (e Explanation, known bool) {
	for _, e := range EventExplanations() {
		if e.Reason == reason {
			return e, true
		}
	}
	return Explanation{}, false
}

const (
	nothingToDo = "Nothing."
	seeDetails  = "For details: kubectl describe release NAME -n NAMESPACE"
)

// EventExplanations explains every Event, in the order of a release. docs/operations/monitoring.md prints it.
func EventExplanations() []Explanation {
	return []Explanation{
		{
			Reason: EventCandidateDetected,
			Means: "The operator prepares a new candidate in the idle color. " +
				"The cause is a new revision, or a change to something else that approvals cover. Earlier votes do not count for it.",
			Next: nothingToDo,
		},
		{
			Reason: EventCandidateRetried,
			Means:  "Somebody requested a retry of a halted candidate. The same revision is now a new candidate.",
			Next:   "Vote again, because the digest has changed: kubectl countersign approve NAME -n NAMESPACE",
		},
		{
			Reason: EventApprovalRequested,
			Means:  "The candidate has a digest, and starts only after its approval. Its checks run afterwards.",
			Next:   "Vote, if you are an approver. To see whose approval is missing: kubectl get release NAME -n NAMESPACE",
		},
		{
			Reason: EventCandidateStopped,
			Means: "The candidate may run only while the gate is open, and the gate has closed. " +
				"The operator ends its Pods and the Jobs of its checks.",
			Next: "See what the Release waits for. The candidate starts again when the gate opens: " +
				"kubectl get release NAME -n NAMESPACE",
		},
		{
			Reason: EventCandidateReady,
			Means:  "The Pods of the candidate are available. Its checks run next.",
			Next:   nothingToDo,
		},
		{
			Reason: EventCandidateScaledUp,
			Means: "The candidate can be promoted, but still runs on few Pods (previewReplicas). " +
				"The operator scales it to full size and repeats its checks.",
			Next: nothingToDo,
		},
		{
			Reason: EventChecksPassed,
			Means:  "The candidate passed all its checks before the switch.",
			Next: "Vote, if you are an approver and have not voted yet. To see whose approval is missing: " +
				"kubectl get release NAME -n NAMESPACE",
		},
		{
			Reason: EventApprovalCounted,
			Means:  "A vote counts. The event is a Warning if the vote is a rejection.",
			Next:   "The remaining approvers vote. To see whose approval is missing: kubectl get release NAME -n NAMESPACE",
		},
		{
			Reason: EventApprovalIgnored,
			Means:  "A vote does not count. The message says why.",
			Next: "The voter follows the message. Usually that means to vote again on the current digest: " +
				"kubectl countersign approve NAME -n NAMESPACE",
		},
		{
			Reason: EventReleaseApproved,
			Means:  "The candidate has all required approvals. The operator moves traffic next.",
			Next:   nothingToDo,
		},
		{
			Reason: EventStepStarted,
			Means:  "The gate is open, and the operator starts a step of the candidate, such as a migration.",
			Next:   nothingToDo,
		},
		{
			Reason: EventStepSucceeded,
			Means:  "A step succeeded. The operator does not run it again for this digest.",
			Next:   nothingToDo,
		},
		{
			Reason: EventStepInterrupted,
			Means:  "The Pod of a step was deleted or evicted before the operator saw its result. The step runs again, and the votes stay.",
			Next:   "If this repeats, find out what stops the Pods. The fifth run is the last.",
		},
		{
			Reason: EventStepFailed,
			Means:  "A step failed or timed out, or its result is unknown. The operator does not repeat it.",
			Next:   "Read status.prePromotionJobs, and find out what the step has changed. Then apply a new revision, or retry.",
		},
		{
			Reason: EventBreakGlassUsed,
			Means:  "Somebody on call promotes the candidate with break-glass, without all required approvals.",
			Next: "Another person reviews this with the command in the message. " +
				"Until then, approvals cannot promote another candidate.",
		},
		{
			Reason: EventBreakGlassIgnored,
			Means:  "A use of break-glass does not count. The message says why.",
			Next:   "The person who used break-glass follows the message, or approves the candidate instead.",
		},
		{
			Reason: EventBreakGlassReviewed,
			Means:  "Another person has reviewed a use of break-glass. The event is a warning if the verdict is unjustified.",
			Next:   "After the verdict unjustified, decide whether to roll back or to release a fix.",
		},
		{
			Reason: EventReviewOverdue,
			Means:  "The review of a use of break-glass is past the deadline of the policy.",
			Next:   "Review it with the command in the message. Until then, approvals cannot promote another candidate.",
		},
		{
			Reason: EventReleaseRejected,
			Means:  "A person with veto rights rejected the candidate. The active revision keeps serving.",
			Next:   "Apply a fixed template, or ask the person named in the message to withdraw the rejection.",
		},
		{
			Reason: EventReleaseHalted,
			Means: "The operator stopped work on the candidate. " +
				"A check failed, it was not ready in time, or somebody aborted it or rolled it back. " +
				"The active revision keeps serving.",
			Next: "Apply a fixed template, as the message says. " + seeDetails,
		},
		{
			Reason: EventSwitchCanceled,
			Means: "A promotion was interrupted before any traffic moved, for example by a restart of the operator " +
				"or by a change of a policy. " +
				"The operator canceled it.",
			Next: "Nothing. The operator checks the candidate again, and promotes it if everything is still in order.",
		},
		{
			Reason: EventTrafficSwitched,
			Means: "All Services now select the color named in the message. " +
				"The event is a Warning unless approvals promoted the revision.",
			Next: nothingToDo,
		},
		{
			Reason: EventTrafficSettled,
			Means:  "All endpoints of the Services belong to the color that the Services select.",
			Next:   nothingToDo,
		},
		{
			Reason: EventObservationEnded,
			Means:  "A person ended the observation, so that a newer candidate starts. A rollback then has to start Pods first.",
			Next:   "Watch the active revision yourself until the candidate is promoted.",
		},
		{
			Reason: EventReleaseFinished,
			Means:  "The active revision passed its observation.",
			Next:   nothingToDo,
		},
		{
			Reason: EventRollbackStarted,
			Means:  "The active revision failed, or somebody requested a rollback. Traffic moves back to an earlier revision.",
			Next:   nothingToDo,
		},
		{
			Reason: EventRolledBack,
			Means:  "The earlier revision serves traffic again.",
			Next: "Find the cause, and apply a fixed template. The failed Pods end soon, so search your log system for their names. " +
				"To see them, with the failed check and the last words of a crashed container: " +
				"kubectl countersign status NAME -n NAMESPACE",
		},
		{
			Reason: EventPreviousUnhealthy,
			Means: "The previous revision fails its checks or lacks Pods. " +
				"That can delay or prevent an automatic rollback. " +
				"If it has failed since the switch, the operator restarts its Pods once.",
			Next: "Look at its Pods. If both revisions fail, look at what they depend on. " + seeDetails,
		},
		{
			Reason: EventReinstating,
			Means:  "A person reinstates a rolled-back version. The operator starts it again and tests it. It needs no new votes.",
			Next:   nothingToDo,
		},
		{
			Reason: EventBackupRestored,
			Means: "A cluster administrator or a trusted program confirmed a revision from a backup. " +
				"It becomes the active revision without votes.",
			Next: "If you expected no restore, ask the user in the message.",
		},
		{
			Reason: EventSelectorRepaired,
			Means: "Somebody changed the selector or the ports of a Service, or deleted the Service and created it again. " +
				"The operator routes it to the active revision again. " +
				"After a rollback, it also takes back a Service that had been removed.",
			Next: "Find the writer in the audit log of the API server, and stop it from changing the Service.",
		},
		{
			Reason: EventAdoptedScaledDown,
			Means:  "The operator has deleted the old Pods of a Deployment in spec.workloads.",
			Next:   "Nothing. Keep the Deployment, because it has the Pod template.",
		},
		{
			Reason: EventColorRetired,
			Means: "The operator scales the previous revision to zero, " +
				"because its time as a rollback target is over (scaleDownDelaySeconds).",
			Next: nothingToDo,
		},
		{
			Reason: EventRestartStarted,
			Means:  "Somebody requested a restart of the active Pods.",
			Next:   nothingToDo,
		},
		{
			Reason: EventRestarted,
			Means:  "All active Pods were restarted.",
			Next:   nothingToDo,
		},
		{
			Reason: EventRestartCanceled,
			Means:  "The operator canceled a restart. The message says why.",
			Next:   "If the Pods still need a restart, request it again when their revision serves traffic.",
		},
		{
			Reason: EventPodDeleted,
			Means: "The operator terminated a Pod whose content was neither promoted nor approved to start, " +
				"or that did not run the template of its Deployment.",
			Next: "After a veto or a withdrawn approval, nothing. Otherwise, check the admission policies: kubectl countersign doctor",
		},
		{
			Reason: EventWorkloadStartedEarly,
			Means: "The Deployment of a new workload started Pods before the approval, and the operator ends them. " +
				"The Release named the Deployment too late, or the webhook did not answer.",
			Next: "Check what these Pods have done.",
		},
		{
			Reason: EventSecretRotated,
			Means: "A trusted program changed values of a Secret that people approved as rotating. " +
				"The operator passes them to the active Pods.",
			Next: nothingToDo,
		},
		{
			Reason: EventConfigRestored,
			Means:  "Somebody changed or deleted a copy of a ConfigMap or Secret. The operator restored the approved copy.",
			Next:   "Find the writer in the audit log of the API server, and stop it from changing the copy.",
		},
		{
			Reason: EventWorkloadRestored,
			Means: "A Deployment or CronJob of the active revision was modified or deleted. " +
				"The operator restores the content of the active revision.",
			Next: "Find the writer in the audit log of the API server. " +
				"To change the workload, change the Release or the object in spec.workloads.",
		},
		{
			Reason: EventApplicationKept,
			Means: "Somebody deleted the Release, but not all of its Services. The active Deployment keeps serving. " +
				"It stays protected, unless a person has set countersign.dev/leave.",
			Next: "To continue, create the Release again. To end the application, delete its Services. To find them: " +
				"kubectl get services -n NAMESPACE -o wide",
		},
		{
			Reason: EventRiskDetected,
			Means: "The field status.warnings has a new entry. " +
				"The Release continues, but another object does not work as its owner expects.",
			Next: "Follow the message. " + seeDetails,
		},
		{
			Reason: EventStalled,
			Means:  "The Release cannot continue until somebody acts. The message says what to do.",
			Next:   "Follow the message. " + seeDetails,
		},
		{
			Reason: EventWriteRefused,
			Means:  "The API server refuses a write of the operator, for example because of a quota or another admission policy.",
			Next:   "Fix the cause in the message. The operator retries automatically.",
		},
	}
}

// IsRoutineEvent reports whether an Event only confirms a step that the status shows too. Unless it is a warning, the operator
// only logs it and sends it as a notification. So a release has two Kubernetes events: at the gate, and at the switch.
func IsRoutineEvent(reason string) bool {
	return slices.Contains([]string{
		EventCandidateDetected, EventCandidateReady, EventApprovalCounted, EventReleaseApproved, EventTrafficSettled, EventReleaseFinished,
	}, reason)
}

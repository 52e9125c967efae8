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
	EventJobStarted           = "JobStarted"
	EventJobSucceeded         = "JobSucceeded"
	EventJobInterrupted       = "JobInterrupted"
	EventJobFailed            = "JobFailed"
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
	EventWriteDenied          = "WriteDenied"
)

// WriteDeniedEvent reports that the API server rejects a write for a reason that a retry does not
// fix.
func WriteDeniedEvent(why string) Event {
	return Event{Warning: true, Reason: EventWriteDenied, Message: wording.OneLine(why) +
		". The operator keeps retrying. Check the ResourceQuota, LimitRange and admission policies of the namespace"}
}

// Explanation describes an event: its meaning, and the recommended action. NAME and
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
			Means: "The operator prepares a new candidate in the idle color, because the revision or something else that approvals " +
				"cover has changed. Earlier approvals and rejections do not apply to it.",
			Next: nothingToDo,
		},
		{
			Reason: EventCandidateRetried,
			Means:  "A user retried a failed or stopped candidate. The same revision is now a new candidate.",
			Next:   "Approve again, because the digest has changed: kubectl countersign approve NAME -n NAMESPACE",
		},
		{
			Reason: EventApprovalRequested,
			Means:  "The candidate has a digest, and starts only after its approval. Its checks run afterwards.",
			Next: "Approve or reject the candidate, if you are an approver. " +
				"To see the missing approvals: kubectl get release NAME -n NAMESPACE",
		},
		{
			Reason: EventCandidateStopped,
			Means: "The candidate may run only while its promotion is allowed, and that has ended. " +
				"The operator terminates its Pods and check Jobs.",
			Next: "See what the Release waits for. The candidate starts again when it is allowed to: " +
				"kubectl get release NAME -n NAMESPACE",
		},
		{
			Reason: EventCandidateReady,
			Means:  "The candidate's Pods are available. Its checks run next.",
			Next:   nothingToDo,
		},
		{
			Reason: EventCandidateScaledUp,
			Means: "The candidate can be promoted, but still runs at its preview size (previewReplicas). " +
				"The operator scales it to full size and repeats its checks.",
			Next: nothingToDo,
		},
		{
			Reason: EventChecksPassed,
			Means:  "The candidate passed all pre-promotion checks.",
			Next: "Approve or reject the candidate, if your vote is still missing. " +
				"To see the missing approvals: kubectl get release NAME -n NAMESPACE",
		},
		{
			Reason: EventApprovalCounted,
			Means:  "An approval or rejection was counted. A rejection is a Warning.",
			Next:   "Wait for the remaining approvers. To see the missing approvals: kubectl get release NAME -n NAMESPACE",
		},
		{
			Reason: EventApprovalIgnored,
			Means:  "An approval or rejection was ignored. The message says why.",
			Next: "Follow the message. " +
				"Usually the approver has to approve or reject the current digest: kubectl countersign approve NAME -n NAMESPACE",
		},
		{
			Reason: EventReleaseApproved,
			Means:  "The candidate has all required approvals. The operator switches traffic next.",
			Next:   nothingToDo,
		},
		{
			Reason: EventJobStarted,
			Means:  "The promotion is allowed, and the operator starts a pre-promotion Job, such as a migration.",
			Next:   nothingToDo,
		},
		{
			Reason: EventJobSucceeded,
			Means:  "A pre-promotion Job succeeded. The operator does not rerun it for this digest.",
			Next:   nothingToDo,
		},
		{
			Reason: EventJobInterrupted,
			Means: "A pre-promotion Job's Pod was deleted or evicted before the operator saw its result. " +
				"The Job reruns, and approvals remain valid.",
			Next: "If this repeats, find out what stops the Pods. The fifth run is the last.",
		},
		{
			Reason: EventJobFailed,
			Means:  "A pre-promotion Job failed or timed out, or its result is unknown. The operator does not retry it.",
			Next:   "Read status.prePromotionJobs, and find out what the Job has changed. Then apply a new revision, or retry.",
		},
		{
			Reason: EventBreakGlassUsed,
			Means:  "An on-call user promotes the candidate with break-glass, without all required approvals.",
			Next: "Another person reviews this with the command in the message. " +
				"Until then, approvals cannot promote another candidate.",
		},
		{
			Reason: EventBreakGlassIgnored,
			Means:  "A break-glass request was ignored. The message says why.",
			Next:   "Follow the message, or approve the candidate instead.",
		},
		{
			Reason: EventBreakGlassReviewed,
			Means:  "Another person has reviewed a use of break-glass. The event is a Warning if the verdict is unjustified.",
			Next:   "If the verdict is unjustified, decide whether to roll back or to release a fix.",
		},
		{
			Reason: EventReviewOverdue,
			Means:  "A break-glass review is past the policy's deadline.",
			Next:   "Review it with the command in the message. Until then, approvals cannot promote another candidate.",
		},
		{
			Reason: EventReleaseRejected,
			Means:  "An approver vetoed the candidate. The active revision keeps serving.",
			Next:   "Apply a fixed template, or ask the approver named in the message to withdraw the rejection.",
		},
		{
			Reason: EventReleaseHalted,
			Means: "The operator stopped work on the candidate. " +
				"A check failed, it was not ready in time, or a user aborted it or rolled it back. The active revision keeps serving.",
			Next: "Apply a fixed template, as the message says. " + seeDetails,
		},
		{
			Reason: EventSwitchCanceled,
			Means: "A promotion was interrupted before any traffic moved, for example by a restart of the operator " +
				"or by a change of a policy. " +
				"The operator canceled it.",
			Next: "Nothing. The operator checks the candidate again, and promotes it if that is still allowed.",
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
			Means:  "A user ended the observation period so that a newer candidate can start. A rollback then has to start Pods first.",
			Next:   "Monitor the active revision yourself until the candidate is promoted.",
		},
		{
			Reason: EventReleaseFinished,
			Means:  "The active revision passed its observation period.",
			Next:   nothingToDo,
		},
		{
			Reason: EventRollbackStarted,
			Means:  "The active revision failed, or a user requested a rollback. Traffic moves back to an earlier revision.",
			Next:   nothingToDo,
		},
		{
			Reason: EventRolledBack,
			Means:  "The earlier revision serves traffic again.",
			Next: "Find the cause, and apply a fixed template. " +
				"The failed Pods terminate soon, so search your logs for their names. " +
				"To list them, with the failed check and the last output of a crashed container: " +
				"kubectl countersign status NAME -n NAMESPACE",
		},
		{
			Reason: EventPreviousUnhealthy,
			Means: "The previous revision fails its checks or lacks Pods. " +
				"That can delay or prevent an automatic rollback. " +
				"If it has failed since the switch, the operator restarts its Pods once.",
			Next: "Inspect its Pods. If both revisions fail, check their shared dependencies. " + seeDetails,
		},
		{
			Reason: EventReinstating,
			Means:  "A user reinstates a rolled-back version. The operator restarts and tests it. It needs no new approvals.",
			Next:   nothingToDo,
		},
		{
			Reason: EventBackupRestored,
			Means: "A cluster administrator or trusted automation confirmed a revision from a backup. " +
				"It becomes the active revision without approvals.",
			Next: "If you did not expect a restore, contact the user in the message.",
		},
		{
			Reason: EventSelectorRepaired,
			Means: "A Service's selector or ports were changed, or the Service was deleted and recreated. " +
				"The operator routes it to the active revision again. " +
				"After a rollback, it also reclaims a Service that had been removed.",
			Next: "Find the client in the API server's audit log, and stop it from changing the Service.",
		},
		{
			Reason: EventAdoptedScaledDown,
			Means:  "The operator has deleted the adopted Pods of a Deployment in spec.workloads.",
			Next:   "Nothing. Keep the Deployment, because it has the Pod template.",
		},
		{
			Reason: EventColorRetired,
			Means: "The operator scales the previous revision to zero, because its time as a rollback target " +
				"has expired (scaleDownDelaySeconds).",
			Next: nothingToDo,
		},
		{
			Reason: EventRestartStarted,
			Means:  "A user requested a restart of the active Pods.",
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
			Means: "A new workload's Deployment started Pods before the approval, and the operator terminates them. " +
				"The Release listed the Deployment too late, or the webhook did not respond.",
			Next: "Check what these Pods have done.",
		},
		{
			Reason: EventSecretRotated,
			Means: "Trusted automation changed values of a Secret that was approved as rotating. " +
				"The operator propagates them to the active Pods.",
			Next: nothingToDo,
		},
		{
			Reason: EventConfigRestored,
			Means:  "A ConfigMap or Secret snapshot was modified or deleted. The operator restored the approved snapshot.",
			Next:   "Find the client in the API server's audit log, and stop it from changing the snapshot.",
		},
		{
			Reason: EventWorkloadRestored,
			Means: "A Deployment or CronJob of the active revision was modified or deleted. " +
				"The operator restores the content of the active revision.",
			Next: "Find the client in the API server's audit log. " +
				"To change the workload, change the Release or the object in spec.workloads.",
		},
		{
			Reason: EventApplicationKept,
			Means: "The Release was deleted, but not all of its Services. " +
				"The active Deployment keeps serving. It stays protected, unless a user has set countersign.dev/leave.",
			Next: "To continue, recreate the Release. " +
				"To remove the application, delete its Services. To find them: kubectl get services -n NAMESPACE -o wide",
		},
		{
			Reason: EventRiskDetected,
			Means: "The field status.warnings has a new entry, or Helm or Flux may have left an object behind. " +
				"The Release continues, but another object does not work as its owner expects.",
			Next: "Follow the message. " + seeDetails,
		},
		{
			Reason: EventStalled,
			Means:  "The Release needs manual intervention. The message says what to do.",
			Next:   "Follow the message. " + seeDetails,
		},
		{
			Reason: EventWriteDenied,
			Means:  "The API server rejects a write by the operator, for example because of a quota or another admission policy.",
			Next:   "Fix the cause in the message. The operator retries automatically.",
		},
	}
}

// IsRoutineEvent reports whether an Event only confirms progress that the status shows too. Unless it is a warning, the operator
// only logs it and sends it as a notification. So a release has two Kubernetes events: at the gate, and at the switch.
func IsRoutineEvent(reason string) bool {
	return slices.Contains([]string{
		EventCandidateDetected, EventCandidateReady, EventApprovalCounted, EventReleaseApproved, EventTrafficSettled, EventReleaseFinished,
	}, reason)
}

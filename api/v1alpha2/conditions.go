// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha2

// Types of the conditions of a Release. Their meaning follows the kstatus
// convention: Reconciling and Stalled are present only when True, and never together.
// See https://github.com/kubernetes-sigs/cli-utils/blob/master/pkg/kstatus/README.md
const (
	// ConditionReady: True when the active revision serves traffic and nothing is wrong. It stays
	// True while a candidate waits for approval, and is False while Reconciling or Stalled is True.
	ConditionReady = "Ready"
	// ConditionReconciling: True while the operator works on a new revision or on a rollback.
	ConditionReconciling = "Reconciling"
	// ConditionStalled: True when the operator cannot continue without manual intervention.
	ConditionStalled = "Stalled"
	// ConditionReleased: True when the newest revision in the spec is the active one.
	ConditionReleased = "Released"
	// ConditionAvailable: True when the active revision has ready endpoints. Before the first promotion, it is True
	// while the adopted Pods serve. It stays True during a switch, and is Unknown while a postPromotion check is inconclusive.
	ConditionAvailable = "Available"
	// ConditionApproved: True when approvals or break-glass allow the promotion of the candidate.
	ConditionApproved = "Approved"
	// ConditionReviewPending: True while a use of break-glass waits for its review.
	ConditionReviewPending = "ReviewPending"
	// ConditionPaused: True while spec.paused is true.
	ConditionPaused = "Paused"
	// ConditionAuditPressure: True while the cluster's audit trail is near or at its size limit.
	ConditionAuditPressure = "AuditPressure"
)

// Reasons that several conditions share.
const (
	// ReasonNoCandidate: there is no candidate.
	//
	// On: Approved=Unknown.
	// Next: nothing. When you apply a new revision, the operator creates a candidate.
	// Run: kubectl apply -f RELEASE.yaml
	ReasonNoCandidate = "NoCandidate"
	// ReasonProgressing: the operator is working on the Release.
	//
	// On: Approved=False, Ready=False, Reconciling=True, Released=False.
	// Next: nothing. The message says what the operator waits for.
	// Run: kubectl get release RELEASE -n NAMESPACE --watch
	ReasonProgressing = "Progressing"
	// ReasonAwaitingApproval: the candidate needs approvals.
	//
	// On: Approved=False, Ready=True, Released=False.
	// Next: if the message names you or your group, review the candidate, and approve or reject the digest that the
	//   diff shows.
	// Run: kubectl countersign diff RELEASE -n NAMESPACE
	ReasonAwaitingApproval = "AwaitingApproval"
	// ReasonOutsideWindow: the candidate has its approvals, but the change window is closed.
	//
	// On: Approved=False.
	// Next: nothing. The operator promotes the candidate when the window opens. In an emergency, an on-call engineer
	//   can use break-glass.
	// Run: kubectl get approvalpolicies -o jsonpath='{range .items[*]}{.metadata.name}: {.spec.windows}{"\n"}{end}'
	ReasonOutsideWindow = "OutsideWindow"
	// ReasonPreconditionNotMet: the candidate has its approvals, but a policy's precondition has not passed.
	//
	// On: Approved=False.
	// Next: satisfy the precondition, for example by getting the ticket approved. The operator keeps polling, and
	//   approvals are kept. If the result is inconclusive, contact the platform team. In an emergency, an on-call
	//   engineer can use break-glass.
	// Run: kubectl countersign status RELEASE -n NAMESPACE
	ReasonPreconditionNotMet = "PreconditionNotMet"
	// ReasonChangeFreeze: a change freeze blocks all promotions in the namespaces that a policy covers.
	//
	// On: Approved=False.
	// Next: ask the owner of the policy in the message to lift the change freeze. Rollbacks still work.
	// Run: kubectl patch approvalpolicy POLICY --type=merge -p '{"spec":{"changeFreeze":null}}'
	ReasonChangeFreeze = "ChangeFreeze"
	// ReasonUnsatisfiable: the policies require more approvals than the eligible approvers can give.
	//
	// On: Approved=False.
	// Next: ask the policy owner to fix the problem in the message. They can add approvers to a rule, or require fewer
	//   approvals.
	// Run: kubectl edit approvalpolicy POLICY
	ReasonUnsatisfiable = "Unsatisfiable"
	// ReasonPaused: the release is paused, because spec.paused is true.
	//
	// On: Paused=True, Ready=True.
	// Next: set spec.paused to false when the release may continue.
	// Run: kubectl patch release RELEASE -n NAMESPACE --type=merge -p '{"spec":{"paused":false}}'
	ReasonPaused = "Paused"
	// ReasonRollingBack: traffic is moving back to an earlier revision.
	//
	// On: Ready=False, Reconciling=True.
	// Next: nothing. The message of the condition Ready has the cause.
	// Run: kubectl describe release RELEASE -n NAMESPACE
	ReasonRollingBack = "RollingBack"
)

// Reasons of Ready.
const (
	// ReasonServing: the active revision serves traffic. On Released, it is also the newest revision in the spec.
	//
	// On: Available=True, Ready=True, Released=True.
	// Next: nothing. While the phase is Observing, the operator rolls back if a check fails, unless the
	//   revision is marked irreversible.
	// Run: kubectl describe release RELEASE -n NAMESPACE
	ReasonServing = "Serving"
	// ReasonNothingPromoted: no revision has been promoted yet.
	//
	// On: Available=False, Ready=False.
	// Next: do what the message says. The first revision needs the same checks and approvals as any
	//   other.
	// Run: kubectl describe release RELEASE -n NAMESPACE
	ReasonNothingPromoted = "NothingPromoted"
	// ReasonUnavailable: the active revision has no ready Pods, or a Service has no ready endpoints of it.
	//
	// On: Available=False, Ready=False, Stalled=True.
	// Next: inspect the active Pods and the Service. If the revision is the cause, a rollback is the fastest fix.
	// Run: kubectl get pods -n NAMESPACE -l countersign.dev/release=RELEASE
	ReasonUnavailable = "Unavailable"
	// ReasonScaledToZero: the active revision has no Pods, because the Release is scaled to zero.
	//
	// On: Available=False, Ready=True.
	// Next: nothing. To start the Pods again, scale the Release up. That needs no approval.
	// Run: kubectl scale release RELEASE -n NAMESPACE --replicas=1
	ReasonScaledToZero = "ScaledToZero"
)

// Reasons of Stalled, and of a failed, rejected, aborted or rolled-back candidate.
const (
	// ReasonInvalidSpec: the spec is not valid.
	//
	// On: Ready=False, Released=False, Stalled=True.
	// Next: fix the field that the message names, and apply the Release again.
	// Run: kubectl edit release RELEASE -n NAMESPACE
	ReasonInvalidSpec = "InvalidSpec"
	// ReasonObjectMissing: a Service in spec.services does not exist. Or the template references a ConfigMap or Secret
	// that does not exist, lacks a key, or cannot be read.
	//
	// On: Ready=False, Released=False, Stalled=True.
	// Next: apply the manifest of the object that the message names. For a ConfigMap or Secret, you can
	//   also mark the reference as optional.
	// Run: kubectl get services,configmaps,secrets -n NAMESPACE
	ReasonObjectMissing = "ObjectMissing"
	// ReasonPortNotServed: a Service would send traffic to a port that the candidate does not serve.
	//
	// On: Ready=False, Released=False, Stalled=True.
	// Next: make the application listen on that port, or correct the targetPort in the Service. If the
	//   application does not need that port, list the other ports in spec.services[].ports.
	// Run: kubectl edit release RELEASE -n NAMESPACE
	ReasonPortNotServed = "PortNotServed"
	// ReasonChecksUnreachable: the checks get no response from the Pods, so their health is unknown. The operator
	// neither promotes the candidate nor rolls back.
	//
	// On: Available=Unknown, Ready=False, Released=False, Stalled=True.
	// Next: in a namespace that denies traffic by default, apply config/network/allow-checks.yaml. Under
	//   strict mTLS, exclude the port of the check, or use a job or prometheus check. If a node is lost, wait for a minute.
	// Run: kubectl get networkpolicies -n NAMESPACE
	ReasonChecksUnreachable = "ChecksUnreachable"
	// ReasonImageDigestLost: another admission controller removed or changed an image digest, so the Pods could run an
	// unapproved image.
	//
	// On: Ready=False, Released=False, Stalled=True.
	// Next: ask the platform team to make the rule that rewrites images keep their digests. Then retry,
	//   or apply a new revision.
	// Run: kubectl get deployment RELEASE-COLOR -n NAMESPACE -o jsonpath='{..image}'
	ReasonImageDigestLost = "ImageDigestLost"
	// ReasonJobFailed: a pre-promotion Job failed, timed out, or disappeared without a result. The operator never
	// reruns it automatically.
	//
	// On: Ready=False, Released=False, Stalled=True.
	// Next: find out what the Job has changed. Then apply a new revision, or retry. Both need new approvals, and rerun
	//   all pre-promotion Jobs.
	// Run: kubectl logs -n NAMESPACE -l countersign.dev/release=RELEASE,countersign.dev/pre-promotion-job --prefix
	ReasonJobFailed = "JobFailed"
	// ReasonReadFailed: the operator cannot read the objects of the Release, so the rest of the status
	// can be outdated.
	//
	// On: Available=Unknown, Ready=False, Stalled=True.
	// Next: ask the platform team to fix the cause in the message. The operator retries automatically.
	// Run: kubectl logs -n countersign-system deployment/countersign-operator --all-pods --since=15m
	ReasonReadFailed = "ReadFailed"
	// ReasonNamespaceNotWatched: the namespace is outside the scope of a namespace-scoped installation. The
	// active revision keeps serving and stays protected, but nothing observes, promotes or rolls back.
	//
	// On: Available=Unknown, Ready=False, Stalled=True.
	// Next: ask the platform team to add the namespace to the Helm value watchNamespaces. A deletion of
	//   the Release also waits for that.
	// Run: kubectl describe release RELEASE -n NAMESPACE
	ReasonNamespaceNotWatched = "NamespaceNotWatched"
	// ReasonNameTaken: another object already has a name that the Release needs: for a Service, a preview Service, a
	// Deployment, a CronJob, or a ConfigMap or Secret snapshot.
	//
	// On: Ready=False, Released=False, Stalled=True.
	// Next: choose another name, or contact that object's owner. Delete it only if it is unused, because a Service can
	//   carry production traffic.
	// Run: kubectl get services,deployments,cronjobs,configmaps -n NAMESPACE -L countersign.dev/release
	ReasonNameTaken = "NameTaken"
	// ReasonNamespaceNotGoverned: Countersign cannot protect the namespace. The namespace lacks its label, has
	// too many Releases, or has objects with Countersign's labels that the operator did not create.
	//
	// On: Ready=False, Released=False, Stalled=True.
	// Next: follow the message. If the label is missing, look for a denied request in the operator's log.
	// Run: kubectl get namespace NAMESPACE -L admission.countersign.dev/governed
	ReasonNamespaceNotGoverned = "NamespaceNotGoverned"
	// ReasonServiceUnsupported: the operator cannot manage a Service as it is configured now.
	//
	// On: Ready=False, Released=False, Stalled=True.
	// Next: change the field that the message names, or name another Service in spec.services.
	// Run: kubectl get service SERVICE -n NAMESPACE -o yaml
	ReasonServiceUnsupported = "ServiceUnsupported"
	// ReasonForeignEndpoints: a listed Service has manually added endpoints, leads to something outside the Release, or selects a Pod
	// with unapproved content. The operator terminates such a Pod, but cuts no other traffic.
	//
	// On: Available=Unknown, Ready=False, Released=False, Stalled=True.
	// Next: find out who created the object in the message, then delete it. Rollbacks still work.
	// Run: kubectl get endpointslices -n NAMESPACE -l kubernetes.io/service-name=SERVICE --show-labels
	ReasonForeignEndpoints = "ForeignEndpoints"
	// ReasonSelectorConflict: a Service's selector matches unapproved Pods, or another client keeps changing the
	// Service.
	//
	// On: Ready=False, Released=False, Stalled=True.
	// Next: follow the message. Either change the matching labels, or stop the controller or pipeline that keeps
	//   changing the Service.
	// Run: kubectl get service SERVICE -n NAMESPACE -o yaml --show-managed-fields
	ReasonSelectorConflict = "SelectorConflict"
	// ReasonAdoptedUnusable: the operator cannot copy the adopted Pods of a Deployment in spec.workloads for a
	// rollback.
	//
	// On: Ready=False, Released=False, Stalled=True.
	// Next: fix what the message names. Or set the template of the Deployment back to what these Pods run,
	//   and promote that revision first.
	// Run: kubectl get deployment DEPLOYMENT -n NAMESPACE -o yaml
	ReasonAdoptedUnusable = "AdoptedUnusable"
	// ReasonDrifted: the active Deployment was modified, or a ConfigMap or Secret snapshot that the active or previous
	// revision uses. The operator cannot revert that change.
	//
	// On: Ready=False, Released=False, Stalled=True.
	// Next: do what the message says: restore the original, promote a new revision, or roll back. Then find
	//   out who made the change.
	// Run: kubectl get deployment RELEASE-COLOR -n NAMESPACE -o yaml --show-managed-fields
	ReasonDrifted = "Drifted"
	// ReasonRestorePending: the Release was restored from a backup, and waits for confirmation. Its Pods keep serving,
	// and the operator changes nothing.
	//
	// On: Ready=False, Released=False, Stalled=True, Available=True, Available=False.
	// Next: a cluster administrator checks that the objects come from the backup, and confirms the
	//   restore (docs/operations/recovery.md).
	// Run: kubectl countersign restore RELEASE -n NAMESPACE
	ReasonRestorePending = "RestorePending"
	// ReasonRestartStuck: restarted Pods did not become available in time. The old Pods keep
	// serving.
	//
	// On: Ready=False, Released=False, Stalled=True.
	// Next: inspect the Pods that do not start. Promote a fixed revision, or request another restart with a higher
	//   number.
	// Run: kubectl get pods -n NAMESPACE -l countersign.dev/release=RELEASE
	ReasonRestartStuck = "RestartStuck"
	// ReasonNoPolicy: no ApprovalPolicy with rules covers the namespace.
	//
	// On: Approved=False, Ready=False, Released=False, Stalled=True.
	// Next: ask the owner of the policies to add the namespace to one.
	// Run: kubectl patch approvalpolicy POLICY --type=json -p '[{"op":"add","path":"/spec/namespaces/-","value":"NAMESPACE"}]'
	ReasonNoPolicy = "NoPolicy"
	// ReasonGateBroken: part of the approval gate failed its self-test, so all promotions are blocked.
	//
	// On: Approved=False, Ready=False, Released=False, Stalled=True.
	// Next: fix what the message names. Promotions then resume automatically. Rollbacks still work.
	// Run: kubectl countersign doctor RELEASE -n NAMESPACE
	ReasonGateBroken = "GateBroken"
	// ReasonGateNotVerified: the API server or the webhook does not respond to the approval gate's self-test, so all
	// promotions are blocked.
	//
	// On: Approved=False.
	// Next: nothing for this Release. The message names the unresponsive component, and promotions resume
	//   automatically when it responds. Automatic rollbacks still work.
	// Run: kubectl get events -n countersign-probe
	ReasonGateNotVerified = "GateNotVerified"
	// ReasonAttestationMissing: a policy requires attestations, and an image or the manifests have no
	// valid one, or a change names no ticket.
	//
	// On: Approved=False.
	// Next: have the pipeline attest the subject in the message, and apply its ConfigMap in the Release's namespace.
	//   The message also says why the operator ignored an attestation. Approvals stay valid.
	// Run: kubectl get configmaps -n NAMESPACE -l countersign.dev/attestation=true
	ReasonAttestationMissing = "AttestationMissing"
	// ReasonAuthorsUnknown: the author of the revision is unknown, so self-approval cannot be ruled
	// out.
	//
	// On: Approved=False, Ready=False, Released=False, Stalled=True.
	// Next: follow the message. Behind Argo CD or Flux, attest the manifests. Otherwise, apply the active
	//   revision with your own credentials, then apply the change again.
	// Run: kubectl apply -f ACTIVE.yaml
	ReasonAuthorsUnknown = "AuthorsUnknown"
	// ReasonRequirementNotMet: the revision does not meet a requirement of a policy, such as image digests, a
	// Pod Security level or a check. Or it has previewReplicas 0, and an image has no digest.
	//
	// On: Ready=False, Released=False, Stalled=True.
	// Next: change the fields that the message names. The operator starts no Pods of this revision.
	// Run: kubectl edit release RELEASE -n NAMESPACE
	ReasonRequirementNotMet = "RequirementNotMet"
	// ReasonStrategyRequired: a workload has no strategy, and blue/green could lose its data or fail to start. It has a ReadWriteOnce
	// volume, looks like a data store, or finds its peers through a Service with publishNotReadyAddresses.
	//
	// On: Approved=False, Ready=False, Released=False, Stalled=True.
	// Next: set the strategy InPlace in the Release, or BlueGreen if two versions can run together. Break-glass still works.
	// Run: kubectl edit release RELEASE -n NAMESPACE
	ReasonStrategyRequired = "StrategyRequired"
	// ReasonRenewalUndecided: a controller such as cert-manager renews a Secret, but the Pods would keep the old values.
	//
	// On: Approved=False, Ready=False, Released=False, Stalled=True.
	// Next: choose one of the lines in the message. Break-glass still works, and so does a renewal alone.
	// Run: kubectl countersign status RELEASE -n NAMESPACE
	ReasonRenewalUndecided = "RenewalUndecided"
	// ReasonProgressDeadlineExceeded: the candidate did not become ready and pass its checks in
	// time.
	//
	// On: Ready=False, Released=False, Stalled=True.
	// Next: inspect the candidate's Pods. Apply a fixed template, or retry the candidate if the cause was external.
	// Run: kubectl countersign retry RELEASE -n NAMESPACE
	ReasonProgressDeadlineExceeded = "ProgressDeadlineExceeded"
	// ReasonCheckFailed: a check failed. If only a Prometheus or API check fails, Available is Unknown, because its errors may have ended.
	//
	// On: Available=False, Available=Unknown, Ready=False, Released=False, Stalled=True.
	// Next: read the check result. Apply a fixed template, or retry the candidate if the cause was external.
	// Run: kubectl get release RELEASE -n NAMESPACE -o jsonpath='{range .status.checks[*]}{.stage} {.name}: {.state}: {.message}{"\n"}{end}'
	ReasonCheckFailed = "CheckFailed"
	// ReasonRejected: an approver vetoed the candidate.
	//
	// On: Approved=False, Ready=False, Released=False, Stalled=True.
	// Next: ask that approver for the reason. Apply a fixed template, or ask them to withdraw the rejection.
	// Run: kubectl countersign status RELEASE -n NAMESPACE
	ReasonRejected = "Rejected"
	// ReasonAborted: a user aborted the candidate.
	//
	// On: Ready=False, Released=False, Stalled=True.
	// Next: apply a new revision, or retry this one. A retry needs new approvals.
	// Run: kubectl countersign retry RELEASE -n NAMESPACE
	ReasonAborted = "Aborted"
	// ReasonRolledBack: the revision was rolled back, because it failed or a user requested it.
	//
	// On: Approved=False, Ready=False, Released=False, Stalled=True.
	// Next: find the cause in the message, then apply a fixed template. To try the same template
	//   again, add an annotation to it. If the rollback was a mistake, a user can reinstate the version.
	// Run: kubectl get release RELEASE -n NAMESPACE -o jsonpath='{.status.candidate.halted.message}'
	ReasonRolledBack = "RolledBack"
	// ReasonIrreversible: the active revision failed. It is marked irreversible, so the operator
	// does not roll it back automatically.
	//
	// On: Ready=False, Released=False, Stalled=True.
	// Next: apply a fixed template, or roll back anyway.
	// Run: kubectl countersign rollback RELEASE -n NAMESPACE --irreversible
	ReasonIrreversible = "Irreversible"
	// ReasonRollbackDelayed: the active revision fails, and the previous one is or was affected too. The cause may be
	// shared, so the operator waits about two minutes before it rolls back.
	//
	// On: Ready=False, Released=False, Stalled=True.
	// Next: check what both revisions depend on, such as a database. If the active revision is the cause, roll back now.
	// Run: kubectl countersign rollback RELEASE -n NAMESPACE
	ReasonRollbackDelayed = "RollbackDelayed"
	// ReasonRollbackImpossible: the active revision is failing, and there is no healthy previous revision. Or the
	// operator cannot carry out a rollback or reinstate request.
	//
	// On: Ready=False, Released=False, Stalled=True.
	// Next: if both revisions are failing, fix their shared dependency. Otherwise, apply a fixed template and get it
	//   approved. In an emergency, use break-glass. If the rollback was requested, withdraw that request.
	// Run: kubectl annotate release RELEASE -n NAMESPACE countersign.dev/rollback-
	ReasonRollbackImpossible = "RollbackImpossible"
)

// Reasons of the other conditions.
const (
	// ReasonAdoptedServing: the adopted Pods keep serving, because no revision has been promoted yet.
	//
	// On: Available=True.
	// Next: nothing. The first revision needs approvals.
	// Run: kubectl describe release RELEASE -n NAMESPACE
	ReasonAdoptedServing = "AdoptedServing"
	// ReasonChecksInconclusive: a check could not reach a result. The Release stalls if its observation has not ended after
	// observationSeconds plus progressDeadlineSeconds.
	//
	// On: Available=True, Available=Unknown, Ready=False, Ready=True, Released=False, Stalled=True.
	// Next: fix the check's data source. The check's message says what is missing, such as data in Prometheus.
	// Run: kubectl get release RELEASE -n NAMESPACE -o jsonpath='{.status.checks}'
	ReasonChecksInconclusive = "ChecksInconclusive"
	// ReasonQuorumMet: the candidate has all required approvals.
	//
	// On: Approved=True.
	// Next: nothing.
	// Run: kubectl describe release RELEASE -n NAMESPACE
	ReasonQuorumMet = "QuorumMet"
	// ReasonWriteDenied: the API server rejects an object that the operator must write, for example a Deployment with
	// an invalid template.
	//
	// On: Ready=False, Released=False, Stalled=True.
	// Next: fix the cause in the message. The operator retries automatically.
	// Run: kubectl describe release RELEASE -n NAMESPACE
	ReasonWriteDenied = "WriteDenied"
	// ReasonReinstated: a user reinstated the rolled-back revision, so the candidate needs no new approvals.
	//
	// On: Approved=True.
	// Next: nothing. The operator switches to the candidate when its checks have passed.
	// Run: kubectl get release RELEASE -n NAMESPACE --watch
	ReasonReinstated = "Reinstated"
	// ReasonBreakGlass: an on-call engineer is promoting the candidate with break-glass.
	//
	// On: Approved=True.
	// Next: nothing. Another person reviews this use of break-glass afterwards.
	// Run: kubectl describe release RELEASE -n NAMESPACE
	ReasonBreakGlass = "BreakGlass"
	// ReasonReviewPending: a use of break-glass needs a review before approvals can promote another
	// candidate.
	//
	// On: Approved=False, ReviewPending=True.
	// Next: review it, if a rule names you and you neither used break-glass nor changed the
	//   revision.
	// Run: kubectl countersign break-glass review RELEASE -n NAMESPACE --verdict VERDICT
	ReasonReviewPending = "ReviewPending"
	// ReasonReviewOverdue: the review of a use of break-glass is past its deadline
	// (breakGlass.reviewWithin).
	//
	// On: ReviewPending=True.
	// Next: review it now, as for ReviewPending. Until then, approvals cannot promote a candidate.
	// Run: kubectl countersign break-glass review RELEASE -n NAMESPACE --verdict VERDICT
	ReasonReviewOverdue = "ReviewOverdue"
)

// Reasons of the condition AuditPressure.
const (
	// ReasonAuditTrailNearLimit: the AuditRecords use at least 70% of their size limit. Promotions still work.
	//
	// On: AuditPressure=True.
	// Next: ask the platform team to export the audit trail and confirm the export, to configure or fix the bucket, or to
	//   raise the Helm value audit.maxSize.
	// Run: kubectl countersign audit export DIR --confirm
	ReasonAuditTrailNearLimit = "AuditTrailNearLimit"
	// ReasonAuditTrailFull: promotions wait, because the AuditRecords have reached their size limit. Rollbacks,
	// reinstatements, break-glass and new values of Secrets still work.
	//
	// On: AuditPressure=True.
	// Next: ask the platform team to free capacity, as for AuditTrailNearLimit. Approvals remain valid.
	// Run: kubectl countersign audit export DIR --confirm
	ReasonAuditTrailFull = "AuditTrailFull"
)

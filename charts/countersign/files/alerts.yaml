# Generated from config/observability. To change it, edit those files and run: make generate
  groups:
  - name: countersign-releases
    rules:
    - alert: CountersignRolledBack
      expr: max by (namespace, name) (countersign_release_stalled{reason="RolledBack"}) == 1
      labels:
        severity: warning
      annotations:
        summary: "Release {{ $labels.namespace }}/{{ $labels.name }} was rolled back"
        description: "A postPromotion check failed, or a user requested a rollback. The previous revision is serving again. Find the cause, and apply a fixed template."
        runbook: "kubectl describe release {{ $labels.name }} -n {{ $labels.namespace }}"
        runbook_url: "https://github.com/countersign/countersign/blob/main/docs/operations/troubleshooting.md#rolledback"
    - alert: CountersignServingFails
      expr: |
        max by (namespace, name, reason) (countersign_release_stalled{reason=~"RollbackDelayed|RollbackImpossible|Irreversible|Unavailable"}) == 1
          or max by (namespace, name, reason) (countersign_release_stalled{reason="WriteDenied"}) == 1
            and on (namespace, name) countersign_release_phase{phase="RollingBack"}
      for: 1m
      labels:
        severity: critical
      annotations:
        summary: "Release {{ $labels.namespace }}/{{ $labels.name }} fails, and the operator does not roll back ({{ $labels.reason }})"
        description: "The previous revision is missing or no better, the API server rejects the rollback, no Pod can start, or the active revision is marked irreversible. A manual decision is required. The Stalled condition says what to do."
        runbook: "kubectl describe release {{ $labels.name }} -n {{ $labels.namespace }}"
        runbook_url: "https://github.com/countersign/countersign/blob/main/docs/operations/troubleshooting.md#{{ $labels.reason | toLower }}"
    - alert: CountersignCannotObserve
      expr: |
        max by (namespace, name, reason) (countersign_release_stalled{reason=~"ChecksUnreachable|ReadFailed|NamespaceNotWatched"}) == 1
          unless on (namespace, name) countersign_release_phase{phase="Testing"}
      for: 1m
      labels:
        severity: critical
      annotations:
        summary: "The operator cannot see whether Release {{ $labels.namespace }}/{{ $labels.name }} is healthy ({{ $labels.reason }})"
        description: "Its checks get no response from either color, or it cannot read the Release's objects. Traffic is not switched. Verify that the application responds."
        runbook: "kubectl describe release {{ $labels.name }} -n {{ $labels.namespace }}"
        runbook_url: "https://github.com/countersign/countersign/blob/main/docs/operations/troubleshooting.md#{{ $labels.reason | toLower }}"
    - alert: CountersignHalted
      expr: |
        max by (namespace, name) (countersign_release_phase{phase=~"Failed|Rejected|Aborted"}) == 1
      for: 15m
      labels:
        severity: warning
      annotations:
        summary: "The candidate of Release {{ $labels.namespace }}/{{ $labels.name }} has stopped"
        description: "It failed its checks, was not ready in time, was aborted or was rejected. The active revision keeps serving traffic. Apply a fixed template, or ask for the rejection to be withdrawn."
        runbook: "kubectl describe release {{ $labels.name }} -n {{ $labels.namespace }}"
        runbook_url: "https://github.com/countersign/countersign/blob/main/docs/operations/rollbacks.md#retry"
    - alert: CountersignStalled
      expr: |
        max by (namespace, name, reason) (countersign_release_stalled{reason!~"RolledBack|RollbackDelayed|RollbackImpossible|Irreversible|Unavailable|GateBroken"}) == 1
          unless on (namespace, name) countersign_release_phase{phase=~"Failed|Rejected|Aborted|RolledBack"}
      for: 10m
      labels:
        severity: warning
      annotations:
        summary: "Release {{ $labels.namespace }}/{{ $labels.name }} cannot continue ({{ $labels.reason }})"
        description: "Manual intervention is required. The Stalled condition says what to do."
        runbook: "kubectl describe release {{ $labels.name }} -n {{ $labels.namespace }}"
        runbook_url: "https://github.com/countersign/countersign/blob/main/docs/operations/troubleshooting.md#{{ $labels.reason | toLower }}"
    - alert: CountersignApprovalWaiting
      expr: time() - max by (namespace, name) (countersign_approval_waiting_since_timestamp_seconds) > 24 * 3600
      labels:
        severity: info
      annotations:
        summary: "A tested candidate of Release {{ $labels.namespace }}/{{ $labels.name }} has been waiting for more than a day"
        description: "It waits for approvals or for a change window. The column WAITING-FOR says whose approval is missing."
        runbook: "kubectl get release {{ $labels.name }} -n {{ $labels.namespace }}"
        runbook_url: "https://github.com/countersign/countersign/blob/main/docs/operations/troubleshooting.md#awaitingapproval"
    - alert: CountersignReviewOverdue
      expr: max by (namespace, name) (countersign_review_overdue) > 0
      labels:
        severity: warning
      annotations:
        summary: "A break-glass of Release {{ $labels.namespace }}/{{ $labels.name }} was not reviewed in time"
        description: "Until another approver has reviewed it, approvals cannot promote another candidate. The ReviewPending condition has the command."
        runbook: "kubectl get release {{ $labels.name }} -n {{ $labels.namespace }} -o jsonpath='{.status.breakGlassReviews}'"
        runbook_url: "https://github.com/countersign/countersign/blob/main/docs/operations/troubleshooting.md#reviewoverdue"
    - alert: CountersignSecretOutdated
      expr: max by (namespace, name) (countersign_outdated_secrets) > 0
      for: 1h
      labels:
        severity: warning
      annotations:
        summary: "Release {{ $labels.namespace }}/{{ $labels.name }} has been serving with outdated Secret values for an hour"
        description: "The new values need an approval, and the old ones may expire. The Release's warnings name the Secret and its keys."
        runbook: "kubectl get release {{ $labels.name }} -n {{ $labels.namespace }} -o jsonpath='{.status.warnings}'"
        runbook_url: "https://github.com/countersign/countersign/blob/main/docs/user-guide/config.md#outdated-secrets"
    - alert: CountersignObjectMissing
      expr: max by (namespace, name) (countersign_missing_objects) > 0
      for: 2m
      labels:
        severity: warning
      annotations:
        summary: "Release {{ $labels.namespace }}/{{ $labels.name }} needs an object that was deleted"
        description: "The active or the previous revision cannot start a Pod without it. The Release's warnings name the object."
        runbook: "kubectl get release {{ $labels.name }} -n {{ $labels.namespace }} -o jsonpath='{.status.warnings}'"
        runbook_url: "https://github.com/countersign/countersign/blob/main/docs/user-guide/releases.md#renamed-and-removed-objects"
    - alert: CountersignBreakGlassUsed
      expr: sum(increase(countersign_break_glass_total[15m])) > 0
      labels:
        severity: info
      annotations:
        summary: "A candidate was promoted with break-glass, without all approvals"
        description: "The event says who, where and why. Another approver must review it."
        runbook: "kubectl get events -A --field-selector reason=BreakGlassUsed"
        runbook_url: "https://github.com/countersign/countersign/blob/main/docs/user-guide/policies.md#break-glass-review"
  - name: countersign-gate
    rules:
    - alert: CountersignPromotionsStopped
      expr: max(countersign_promotions_stopped) == 1
      for: 2m
      labels:
        severity: critical
      annotations:
        summary: "Promotions are blocked, because the approval gate's self-test failed"
        description: "Rollbacks still work. The event GateBroken names a guard that is missing or changed. Find out who changed it, and apply the installation again. The event GateNotVerified names the unresponsive component."
        runbook: "kubectl get events -n countersign-probe"
        runbook_url: "https://github.com/countersign/countersign/blob/main/docs/operations/recovery.md#admission-policy-recovery"
    - alert: CountersignWebhookDown
      expr: min(countersign_gate_intact{guard="webhook"}) == 0
      for: 2m
      labels:
        severity: critical
      annotations:
        summary: "The webhook is not signing requests"
        description: "While it is down, users cannot change, approve or reject Releases. Automatic and manual rollbacks still work."
        runbook: "kubectl get pods -n countersign-system -l app.kubernetes.io/component=webhook"
        runbook_url: "https://github.com/countersign/countersign/blob/main/docs/operations/recovery.md#webhook-recovery"
    - alert: CountersignWebhookErrors
      expr: sum(rate(countersign_admission_decisions_total{reason="Error"}[5m])) > 0
      for: 5m
      labels:
        severity: warning
      annotations:
        summary: "The webhook denies writes because of internal errors"
        description: "Users cannot apply, approve or reject Releases. The webhook's log says what fails."
        runbook: "kubectl logs -n countersign-system deployment/countersign-webhook --all-pods --since=15m"
        runbook_url: "https://github.com/countersign/countersign/blob/main/docs/operations/recovery.md#webhook-recovery"
  - name: countersign-operator
    rules:
    - alert: CountersignNoLeader
      expr: absent(leader_election_master_status{name="countersign-operator"} == 1)
      for: 2m
      labels:
        severity: critical
      annotations:
        summary: "No operator is the leader, or Prometheus does not scrape its metrics"
        description: "Releases are not promoted, rolled back or repaired. Active revisions keep serving traffic."
        runbook: "kubectl get pods -n countersign-system -l app.kubernetes.io/component=operator"
        runbook_url: "https://github.com/countersign/countersign/blob/main/docs/operations/recovery.md#operator-recovery"
    - alert: CountersignReconcileErrors
      expr: sum(rate(controller_runtime_reconcile_errors_total{controller="release"}[10m])) > 0.1
      for: 15m
      labels:
        severity: warning
      annotations:
        summary: "The operator keeps failing to reconcile a Release"
        description: "The operator's log says which one and why. The cause can be a quota or another admission policy."
        runbook: "kubectl logs -n countersign-system deployment/countersign-operator --all-pods --since=15m"
        runbook_url: "https://github.com/countersign/countersign/blob/main/docs/operations/monitoring.md#logs"
    - alert: CountersignNotificationsDropped
      expr: sum by (reason) (increase(countersign_notifications_dropped_total[15m])) > 0
      labels:
        severity: warning
      annotations:
        summary: "The operator dropped notifications ({{ $labels.reason }})"
        description: "Receivers missed some notifications. The events of the Releases have the same information. The operator's log says why."
        runbook: "kubectl logs -n countersign-system deployment/countersign-operator --all-pods --since=30m"
        runbook_url: "https://github.com/countersign/countersign/blob/main/docs/operations/monitoring.md#notifications"
    - alert: CountersignRecordsNearLimit
      expr: max(countersign_audit_usage_ratio) > 0.7
      for: 15m
      labels:
        severity: warning
      annotations:
        summary: "The audit trail uses more than 70% of its size limit"
        description: "At the size limit, promotions wait. Without a bucket, 30 days of warnings come first. Confirm an export of the audit trail, or configure or fix the bucket."
        runbook: "kubectl countersign doctor"
        runbook_url: "https://github.com/countersign/countersign/blob/main/docs/security/audit-trail.md#size-limit"
    - alert: CountersignRecordsNotUploaded
      expr: max(countersign_audit_upload_failing) == 1
      for: 15m
      labels:
        severity: warning
      annotations:
        summary: "The operator cannot upload AuditRecords to the bucket"
        description: "The AuditRecords remain in the cluster. At their size limit, promotions wait too. The operator's log says why."
        runbook: "kubectl logs -n countersign-system deployment/countersign-operator --all-pods --since=15m"
        runbook_url: "https://github.com/countersign/countersign/blob/main/docs/security/audit-trail.md#bucket-storage"

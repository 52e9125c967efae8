{{- /* Generated from config/policy/requests-name-their-sender.yaml. To change it, edit that file and run: make generate */}}
---
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Rule: a request to the operator names the user who sent it, and matches the current state of the Release.
#
# Break-glass and its review need a person with a personal token, who uses their own annotation and names
# the current candidate. Authors of the candidate cannot use break-glass. The webhook checks the rest: whom
# the ApprovalPolicies allow, and which accounts belong to the same person. The operator checks it again
# before a switch.
#
# Anyone who can write a Release can request a rollback, an abort, a retry or a restart. The webhook
# writes the name of the user. The name may be missing, so that a rollback also works without the webhook.
# It is always missing if the user is impersonated.
#
# Only a person can reinstate a revision or end an observation, always under their name. A policy has no clock, so the
# webhook and the operator check the deadline. Only a person who may delete the Release can ask that its
# deletion ends the protection of the application.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  {{- with .Values.commonLabels }}
  labels: {{ toJson . }}
  {{- end }}
  name: requests-name-their-sender.countersign.dev
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    resourceRules:
    - apiGroups: [countersign.dev]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE]
      resources: [releases]
      scope: Namespaced
  matchConditions:
  - name: few-annotations # releases-and-policies-stay-usable denies the others
    expression: object.metadata.?annotations.orValue({}).size() <= 512
  - name: changes-a-request
    expression: >-
      [object, oldObject].exists(o, o != null && o.metadata.?annotations.orValue({}).exists(k,
      (k.contains('break-glass.countersign.dev/') || k.contains('reviews.countersign.dev/')) &&
      (oldObject == null || object.metadata.?annotations[?k] != oldObject.metadata.?annotations[?k]))) ||
      ['countersign.dev/rollback', 'countersign.dev/rollback-by', 'countersign.dev/abort', 'countersign.dev/abort-by',
      'countersign.dev/retry', 'countersign.dev/retry-by', 'countersign.dev/restart', 'countersign.dev/restart-by',
      'countersign.dev/end-observation', 'countersign.dev/end-observation-by',
      'countersign.dev/reinstate', 'countersign.dev/reinstate-by', 'countersign.dev/leave', 'countersign.dev/leave-by'].exists(k,
      object.metadata.?annotations[?k] != (oldObject == null ? optional.none() : oldObject.metadata.?annotations[?k]))
  variables:
  - name: operator
    expression: "'system:serviceaccount:{{ .Release.Namespace }}:countersign-operator'"
  - name: user
    expression: request.userInfo.username
  # As in votes-are-personal.
  - name: logins
    expression: '{{ include "countersign.logins" . }}'
  - name: personal
    expression: >-
      variables.logins.filter(k, request.userInfo.?extra[?k].orValue([]).exists(v, v.startsWith(variables.logins[k]))).size() > 0 ||
      'impersonation' in variables.logins && request.userInfo.?extra[?'authentication.kubernetes.io/credential-id'].orValue([]).size() == 0
  - name: people
    expression: r'{{ include "countersign.people" . }}'
  - name: automation
    expression: r'{{ .Values.automation }}'
  - name: person
    expression: >-
      !variables.user.startsWith('system:') && !variables.user.endsWith('.gserviceaccount.com') &&
      variables.user.matches('^(' + variables.people + ')$') && !variables.user.matches('^(' + variables.automation + ')$')
  # Also true for client certificates. Impersonated requests have no credential ID.
  - name: identified
    expression: >-
      variables.personal || request.userInfo.?extra[?'authentication.kubernetes.io/credential-id'].orValue([]).size() > 0
  - name: name
    expression: "has(object.metadata.name) ? object.metadata.name : ''"
  - name: newAnnotations
    expression: "has(object.metadata.annotations) ? object.metadata.annotations : {}"
  - name: oldAnnotations
    expression: "oldObject != null && has(oldObject.metadata.annotations) ? oldObject.metadata.annotations : {}"
  # The inner fields of the status have no schema, so the type checker must not see them.
  - name: status
    expression: "oldObject == null ? dyn({}) : dyn(oldObject).?status.orValue({})"

  # Variables for break-glass and its review.
  - name: changed
    expression: >-
      variables.newAnnotations.filter(k, k.contains('countersign.dev/') &&
      variables.newAnnotations[?k] != variables.oldAnnotations[?k]) +
      variables.oldAnnotations.filter(k, k.contains('countersign.dev/') && !(k in variables.newAnnotations))
  # The digest for which break-glass is possible.
  - name: digest
    expression: variables.status.?candidate.?digest.orValue('')
  # Uses of break-glass that wait for a review.
  - name: pending
    expression: variables.status.?breakGlassReviews.orValue([])
  # Receipts for other digests or uses, which the operator deletes.
  - name: swept
    expression: >-
      variables.user != variables.operator ? [] : variables.changed.filter(k,
      (k.startsWith('receipts.break-glass.countersign.dev/') || k.startsWith('receipts.reviews.countersign.dev/')) &&
      !(k in variables.newAnnotations) && !(k.substring(9) in variables.newAnnotations) &&
      !variables.oldAnnotations[k].contains(' ' + variables.status.?candidate.?digest.orValue('none') + ' ') &&
      variables.pending.all(r, !variables.oldAnnotations[k].contains(' ' + (k.startsWith('receipts.reviews.') ? r.id : r.digest) + ' ')))
  # Changed break-glass requests and reviews. Without a signature they have no effect, so any user
  # can remove them.
  - name: statements
    expression: >-
      variables.changed.filter(k, (k.startsWith('break-glass.countersign.dev/') || k.startsWith('reviews.countersign.dev/')) &&
      (k in variables.newAnnotations || ('receipts.' + k) in variables.oldAnnotations &&
      !variables.swept.exists(r, r == 'receipts.' + k)))
  - name: breakGlass
    expression: variables.statements.filter(k, k.startsWith('break-glass.') && k in variables.newAnnotations)
  - name: reviews
    expression: variables.statements.filter(k, k.startsWith('reviews.') && k in variables.newAnnotations)
  - name: receipts
    expression: >-
      variables.changed.filter(k, (k.startsWith('receipts.break-glass.countersign.dev/') ||
      k.startsWith('receipts.reviews.countersign.dev/')) && !variables.swept.exists(r, r == k))
  - name: authorsText
    expression: variables.oldAnnotations[?'countersign.dev/authors'].orValue('')
  - name: usage
    expression: >-
      'kubectl countersign break-glass ' + variables.name + ' --ticket TICKET --reason REASON'

  # Variables for the other requests.
  - name: requests
    expression: "['rollback', 'reinstate', 'abort', 'retry', 'restart', 'leave', 'end-observation'].map(r, 'countersign.dev/' + r)"
  # The candidate's digest or, before it has one, its revision number.
  - name: candidate
    expression: >-
      !has(variables.status.candidate) ? '' :
      variables.status.candidate.?digest.orValue('') != '' ? variables.status.candidate.digest :
      string(variables.status.candidate.revisionNumber)
  - name: halted
    expression: variables.status.?candidate.?halted.?reason.orValue('')
  - name: active
    expression: variables.status.?active.?digest.orValue('')
  # The number of the last restart of the active revision.
  - name: restarts
    expression: variables.status.?active.?restart.?number.orValue(0)
  - name: irreversible
    expression: variables.status.?active.?irreversible.orValue(false)
  # A rollback is possible if a color still runs the previous revision, or the operator can start it again.
  # Older revisions must pass the gate again.
  - name: rollbackToPrevious
    expression: >-
      variables.active != '' && (variables.status.?previous.hasValue() || variables.status.?internal.?hasRetiredRevision.orValue(false))
      ? [(variables.irreversible ? 'irreversible:' : '') + variables.active] : []
  - name: undoable
    expression: variables.status.?rolledBack.?reinstateDeadline.hasValue()
  # The possible value of each request, as a list. The list is empty if the request is
  # not possible. A restart can also have a higher number, up to a limit that leaves numbers for
  # later restarts.
  - name: validValues
    expression: >-
      {'countersign.dev/rollback': variables.rollbackToPrevious,
      'countersign.dev/reinstate': variables.undoable && variables.status.?internal.?candidateWasRolledBack.orValue(false)
      ? [string(variables.status.rolledBack.digest)] : [],
      'countersign.dev/end-observation': variables.active != '' && string(variables.candidate) != ''
      ? [string(variables.active) + '/' + string(variables.status.active.?epoch.orValue(0))] : [],
      'countersign.dev/leave': oldObject == null ? [] : ['true'],
      'countersign.dev/abort': variables.halted == '' && string(variables.candidate) != '' ? [string(variables.candidate)] : [],
      'countersign.dev/retry': variables.halted in ['CheckFailed', 'ProgressDeadlineExceeded', 'Aborted', 'ImageDigestLost', 'JobFailed'] ? [string(variables.candidate)] : [],
      'countersign.dev/restart': variables.active != '' ? [string(variables.active) + '/' + string(int(variables.restarts) + 1)] : []}
  - name: requested
    expression: >-
      variables.requests.filter(k, k in variables.newAnnotations &&
      variables.newAnnotations[?k] != variables.oldAnnotations[?k])
  - name: restartIsValid
    expression: >-
      string(variables.newAnnotations[?'countersign.dev/restart'].orValue('')).matches('^[^/]+/[1-9][0-9]{0,17}$') &&
      variables.newAnnotations['countersign.dev/restart'].split('/')[0] == variables.active &&
      int(variables.newAnnotations['countersign.dev/restart'].split('/')[1]) > int(variables.restarts) &&
      int(variables.newAnnotations['countersign.dev/restart'].split('/')[1]) - int(variables.restarts) <= 9999999999
  # A semicolon and a reason can follow the request for a rollback.
  - name: rollbackIsValid
    expression: >-
      variables.newAnnotations[?'countersign.dev/rollback'].orValue('').size() <= 600 &&
      variables.newAnnotations[?'countersign.dev/rollback'].orValue('').split(';', 2)[0] in variables.rollbackToPrevious
  - name: mismatched
    expression: >-
      variables.requested.filter(k, k == 'countersign.dev/restart' ? !variables.restartIsValid :
      k == 'countersign.dev/rollback' ? !variables.rollbackIsValid : !(variables.newAnnotations[k] in variables.validValues[k]))
  - name: hint
    expression: >-
      (variables.requested.exists(k, k == 'countersign.dev/rollback') ? 'older revisions must pass the gate again or need break-glass, so ' : '') +
      (variables.undoable && variables.requested.exists(k, k in ['countersign.dev/rollback', 'countersign.dev/retry'])
      ? 'reverse the last rollback with countersign.dev/reinstate if it was a mistake, or ' : '')
  validations:
  # Break-glass and its review.
  - expression: oldObject != null || (variables.statements.size() == 0 && variables.receipts.size() == 0)
    message: >-
      You cannot create a Release with a break-glass or a review: remove the annotations
      break-glass.countersign.dev/*, reviews.countersign.dev/* and their signatures from the manifest
  - expression: >-
      variables.statements.size() == 0 || (variables.statements.size() == 1 &&
      !variables.changed.exists(k, k.startsWith('approvals.countersign.dev/') && k in variables.newAnnotations))
    message: >-
      You can vote, use break-glass or review a break-glass only once in a request: run a separate kubectl annotate
      for each
  - expression: variables.statements.size() == 0 || object.spec == oldObject.spec
    message: >-
      You cannot use or review a break-glass and change the spec in one request: apply the change first
  - expression: variables.statements.size() == 0 || variables.person
    messageExpression: >-
      'Only people can use or review a break-glass of Release ' + variables.name + ', and ' + variables.user + ' is not ' +
      'a person: ask a person whom the policy names'
  - expression: >-
      variables.statements.size() == 0 || variables.user.matches(r'^[A-Za-z0-9][A-Za-z0-9@._:/#+=-]{0,252}$')
    message: >-
      You cannot use or review a break-glass, because your username has unsupported characters: ask for an account
      whose name has only letters, digits and @._:/#+=-
  - expression: >-
      variables.statements.size() == 0 || variables.personal
    messageExpression: >-
      'You cannot use or review a break-glass of Release ' + variables.name + ', because the request does not prove ' +
      'that ' + variables.user + ' signed in personally: do not use --as. If you do not use it, ask the platform team for a ' +
      'personal identity'
  - expression: >-
      variables.breakGlass.all(k, variables.digest != '' && variables.newAnnotations[k].startsWith(variables.digest + ';') &&
      bytes(variables.newAnnotations[k]).size() <= 649 &&
      variables.newAnnotations[k].matches(r'^sha256:[0-9a-f]{64};[^;\p{Cc}\p{Zl}\p{Zp}\x{202A}-\x{202E}\x{2066}-\x{2069}]{1,64};[^\p{Cc}\p{Zl}\p{Zp}\x{202A}-\x{202E}\x{2066}-\x{2069}]+$'))
    messageExpression: >-
      'Your break-glass for Release ' + variables.name + ' needs the digest of the current candidate, a ticket of at ' +
      'most 64 bytes and a reason of at most 512 bytes, all in one line: run ' + variables.usage
  - expression: variables.reviews.all(k, variables.pending.exists(r, r.id == variables.newAnnotations[k].split(';')[0]))
    messageExpression: >-
      'No break-glass of Release ' + variables.name + ' with this ID waits for a review' +
      (variables.pending.size() > 0 ? ': check it with kubectl describe release ' + variables.name : '')
  - expression: >-
      variables.breakGlass.size() + variables.reviews.size() == 0 || variables.status.?conditions.orValue([]).exists(c,
      c.type == 'Approved' && c.reason != 'NoPolicy')
    messageExpression: >-
      'You cannot use or review a break-glass of Release ' + variables.name + ', because no ApprovalPolicy covers ' +
      'namespace ' + request.namespace + ': ask the platform team for one'
  - expression: >-
      variables.statements.all(k, k in variables.newAnnotations ? variables.newAnnotations[?('receipts.' + k)].orValue('')
      .startsWith('v1 ' + variables.user + ' ' + variables.newAnnotations[k].split(';')[0] + ' ') : !(('receipts.' + k) in variables.newAnnotations))
    messageExpression: >-
      'The webhook countersign did not sign the request of ' + variables.user + ': ask the platform team to run kubectl ' +
      'get mutatingwebhookconfiguration countersign'
  - expression: >-
      variables.statements.all(k, !(('receipts.' + k) in variables.oldAnnotations) ||
      variables.oldAnnotations['receipts.' + k].startsWith('v1 ' + variables.user + ' '))
    messageExpression: >-
      variables.statements[0] + ' of Release ' + variables.name + ' belongs to another user: use the annotation ' +
      'countersign.dev/break-glass or countersign.dev/review instead'
  - expression: >-
      ['receipts.break-glass.countersign.dev/', 'receipts.reviews.countersign.dev/'].all(p,
      !variables.receipts.exists(k, k.startsWith(p) && !(k in variables.oldAnnotations)) ||
      variables.newAnnotations.filter(k, k.startsWith(p)).size() <= 8)
    message: >-
      The Release has 8 annotations for break-glass or 8 for reviews, which is the limit: ask one of their owners to
      remove theirs
  - expression: variables.receipts.all(r, variables.statements.exists(k, 'receipts.' + k == r))
    message: >-
      You cannot write receipts.break-glass.countersign.dev/* or receipts.reviews.countersign.dev/*, because only
      Countersign may: annotate countersign.dev/break-glass or countersign.dev/review instead
  - expression: >-
      variables.breakGlass.size() == 0 || !(variables.authorsText.contains('"' + variables.user + '"') ||
      variables.status.?candidate.?authors.orValue([]).exists(a, a == variables.user))
    messageExpression: >-
      'You changed Release ' + variables.name + ', so you cannot use break-glass for it (signed in as ' + variables.user +
      ')'
  - expression: >-
      variables.reviews.all(k, !variables.pending.exists(r, r.id == variables.newAnnotations[k].split(';')[0] &&
      (variables.user == r.by || r.?authors.orValue([]).exists(a, a == variables.user))))
    messageExpression: >-
      'You used break-glass for Release ' + variables.name + ' or changed it, so you cannot review this break-glass ' +
      '(signed in as ' + variables.user + ')'

  # The other requests.
  - expression: variables.requested.all(k, variables.validValues[k].size() > 0)
    messageExpression: >-
      'You cannot set ' + variables.requested.filter(k, variables.validValues[k].size() == 0)[0] + ', because it does not apply ' +
      'to the current state of Release ' + variables.name + ': ' + variables.hint + 'check it with kubectl describe release ' + variables.name
  - expression: variables.mismatched.all(k, variables.validValues[k].size() == 0)
    messageExpression: >-
      'Your request does not match the current state of Release ' + variables.name + ' (' + variables.mismatched[0] + '): ' +
      variables.hint + 'check it with kubectl describe release ' + variables.name
  - expression: >-
      variables.requested.all(k, !(k in ['countersign.dev/reinstate', 'countersign.dev/end-observation']) ||
      variables.person && variables.personal && (k + '-by') in variables.newAnnotations)
    messageExpression: >-
      'Only people can reinstate a revision or end an observation of Release ' + variables.name + ', with personal credentials that the webhook records ' +
      '(signed in as ' + variables.user + ')'
  - expression: >-
      !variables.requested.exists(k, k == 'countersign.dev/leave') ||
      variables.person && variables.personal && 'countersign.dev/leave-by' in variables.newAnnotations &&
      authorizer.group('countersign.dev').resource('releases').namespace(request.namespace).name(variables.name).check('delete').allowed()
    messageExpression: >-
      'You cannot end the protection of Release ' + variables.name + ' (signed in as ' + variables.user + '): ask a person ' +
      'with ClusterRole countersign-release-owner to set countersign.dev/leave with personal credentials'
  - expression: >-
      variables.requests.all(k, variables.requested.exists(a, a == k)
      ? !((k + '-by') in variables.newAnnotations) || variables.identified &&
      variables.newAnnotations[k + '-by'] == variables.user
      : !(k in variables.newAnnotations) && !((k + '-by') in variables.newAnnotations) ||
      variables.newAnnotations[?k] == variables.oldAnnotations[?k] &&
      variables.newAnnotations[?(k + '-by')] == variables.oldAnnotations[?(k + '-by')])
    messageExpression: >-
      'You cannot write the annotations countersign.dev/*-by of Release ' + variables.name + ', because only Countersign ' +
      'may (signed in as ' + variables.user + '): if the webhook is down, add countersign.dev/rollback-by- to your command'
  # The webhook restores the annotation if a GitOps sync removes it. A rollback does not wait for the webhook.
  - expression: >-
      !('countersign.dev/rollback' in variables.oldAnnotations) || 'countersign.dev/rollback' in variables.newAnnotations ||
      variables.oldAnnotations[?'countersign.dev/rollback-by'].orValue('') == variables.user || variables.person
    messageExpression: >-
      'Only people and the requester can withdraw the rollback of Release ' + variables.name + ' (signed in as ' +
      variables.user + '): keep the annotation countersign.dev/rollback'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  {{- with .Values.commonLabels }}
  labels: {{ toJson . }}
  {{- end }}
  name: requests-name-their-sender.countersign.dev
spec:
  policyName: requests-name-their-sender.countersign.dev
  validationActions: [Deny]

# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Everybody who can write a Release can request a rollback, an abort, a retry or a restart. A
# request must match the current state of the Release and name the user who sent it. The webhook
# writes that name. It may be missing, so that a rollback also works without the webhook. It is
# always missing if the user is impersonated.
#
# Only a person can undo a rollback, and always under their name. A policy has no clock, so the
# webhook and the operator check the deadline.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: release-requests.countersign.dev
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
  - name: changes-a-request
    expression: >-
      ['countersign.dev/rollback', 'countersign.dev/rollback-by', 'countersign.dev/abort', 'countersign.dev/abort-by',
      'countersign.dev/retry', 'countersign.dev/retry-by', 'countersign.dev/restart', 'countersign.dev/restart-by',
      'countersign.dev/undo', 'countersign.dev/undo-by'].exists(k,
      object.metadata.?annotations[?k] != (oldObject == null ? optional.none() : oldObject.metadata.?annotations[?k]))
  variables:
  - name: user
    expression: request.userInfo.username
  # As in release-votes.
  - name: logins
    expression: '{"authentication.kubernetes.io/credential-id":"JTI=","countersign.dev/login":""}'
  - name: personal
    expression: >-
      variables.logins.filter(k, request.userInfo.?extra[?k].orValue([]).exists(v, v.startsWith(variables.logins[k]))).size() > 0
  - name: people
    expression: r'([^:/@]+:)?[^:/@]+@[^:/@]+'
  - name: programs
    expression: r''
  - name: person
    expression: >-
      !variables.user.startsWith('system:') && !variables.user.endsWith('.gserviceaccount.com') &&
      variables.user.matches('^(' + variables.people + ')$') && !variables.user.matches('^(' + variables.programs + ')$')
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
  # A rollback is possible if a color still runs the previous revision, or a ControllerRevision stores it.
  # Older revisions must pass the gate again.
  - name: rollbackToPrevious
    expression: >-
      variables.active != '' && (variables.status.?previous.hasValue() || variables.status.active.?replacedHash.hasValue())
      ? [(variables.irreversible ? 'irreversible:' : '') + variables.active] : []
  - name: undoable
    expression: variables.status.?rolledBack.?undoDeadline.hasValue()
  # The possible value of each request, as a list. The list is empty if the request is
  # not possible. A restart can also have a higher number, up to a limit that leaves numbers for
  # later restarts.
  - name: validValues
    expression: >-
      {'countersign.dev/rollback': variables.rollbackToPrevious,
      'countersign.dev/undo': variables.undoable &&
      variables.status.?candidate.?revisionHash.orValue('') == variables.status.rolledBack.revisionHash
      ? [string(variables.status.rolledBack.digest)] : [],
      'countersign.dev/abort': variables.halted == '' && string(variables.candidate) != '' ? [string(variables.candidate)] : [],
      'countersign.dev/retry': variables.halted in ['CheckFailed', 'ProgressDeadlineExceeded', 'Aborted', 'ImageDigestLost', 'StepFailed'] ? [string(variables.candidate)] : [],
      'countersign.dev/restart': variables.active != '' ? [string(variables.active) + '/' + string(int(variables.restarts) + 1)] : []}
  - name: requested
    expression: >-
      variables.validValues.map(k, k).filter(k, k in variables.newAnnotations &&
      variables.newAnnotations[?k] != variables.oldAnnotations[?k])
  - name: restartIsValid
    expression: >-
      string(variables.newAnnotations[?'countersign.dev/restart'].orValue('')).matches('^[^/]+/[1-9][0-9]{0,17}$') &&
      variables.newAnnotations['countersign.dev/restart'].split('/')[0] == variables.active &&
      int(variables.newAnnotations['countersign.dev/restart'].split('/')[1]) > int(variables.restarts) &&
      int(variables.newAnnotations['countersign.dev/restart'].split('/')[1]) - int(variables.restarts) <= 9999999999
  - name: mismatched
    expression: >-
      variables.requested.filter(k, k == 'countersign.dev/restart' ? !variables.restartIsValid :
      !(variables.newAnnotations[k] in variables.validValues[k]))
  - name: hint
    expression: >-
      (variables.requested.exists(k, k == 'countersign.dev/rollback') ? 'older revisions must pass the gate again or need break-glass, so ' : '') +
      (variables.undoable && variables.requested.exists(k, k in ['countersign.dev/rollback', 'countersign.dev/retry'])
      ? 'undo the last rollback with countersign.dev/undo if it was a mistake, or ' : '')
  validations:
  - expression: variables.requested.all(k, variables.validValues[k].size() > 0)
    messageExpression: >-
      'You cannot set ' + variables.requested.filter(k, variables.validValues[k].size() == 0)[0] + ', because it does not apply ' +
      'to the current state of Release ' + variables.name + ': ' + variables.hint + 'check it with kubectl describe release ' + variables.name
  - expression: variables.mismatched.all(k, variables.validValues[k].size() == 0)
    messageExpression: >-
      'Your request does not match the current state of Release ' + variables.name + ' (' + variables.mismatched[0] + '): ' +
      variables.hint + 'check it with kubectl describe release ' + variables.name
  - expression: >-
      !variables.requested.exists(k, k == 'countersign.dev/undo') ||
      variables.person && variables.personal && 'countersign.dev/undo-by' in variables.newAnnotations
    messageExpression: >-
      'Only people can undo a rollback of Release ' + variables.name + ', with a personal login that the webhook records ' +
      '(signed in as ' + variables.user + ')'
  - expression: >-
      variables.validValues.all(k, variables.requested.exists(a, a == k)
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
  name: release-requests.countersign.dev
spec:
  policyName: release-requests.countersign.dev
  validationActions: [Deny]

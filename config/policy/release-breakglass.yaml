# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Binds break-glass requests and reviews to the user that the API server authenticated. The user
# must be a person with a personal token, use their own annotation, and name the current candidate.
# Authors of the candidate cannot use break-glass. The webhook checks the rest: whom the
# ApprovalPolicies allow, and which accounts belong to the same person. The operator checks it again
# before a switch.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: release-breakglass.countersign.dev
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
  - name: few-annotations # release-size refuses the others
    expression: object.metadata.?annotations.orValue({}).size() <= 512
  - name: an-emergency-is-spoken-of
    expression: >-
      [object, oldObject].exists(o, o != null && o.metadata.?annotations.orValue({}).exists(k,
      (k.contains('break-glass.countersign.dev/') || k.contains('reviews.countersign.dev/')) &&
      (oldObject == null || object.metadata.?annotations[?k] != oldObject.metadata.?annotations[?k])))
  variables:
  - name: operator
    expression: "'system:serviceaccount:countersign-system:countersign-operator'"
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
  - name: name
    expression: "has(object.metadata.name) ? object.metadata.name : ''"
  - name: newAnnotations
    expression: "has(object.metadata.annotations) ? object.metadata.annotations : {}"
  - name: oldAnnotations
    expression: "oldObject != null && has(oldObject.metadata.annotations) ? oldObject.metadata.annotations : {}"
  # The inner fields of the status have no schema, so the type checker must not see them.
  - name: status
    expression: "oldObject == null ? dyn({}) : dyn(oldObject).?status.orValue({})"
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
    expression: variables.status.?reviews.orValue([])
  # Receipts for other digests or uses, which the operator deletes.
  - name: swept
    expression: >-
      variables.user != variables.operator ? [] : variables.changed.filter(k,
      (k.startsWith('receipts.break-glass.countersign.dev/') || k.startsWith('receipts.reviews.countersign.dev/')) &&
      !(k in variables.newAnnotations) && !(k.substring(9) in variables.newAnnotations) &&
      !variables.oldAnnotations[k].contains(' ' + variables.status.?candidate.?digest.orValue('none') + ' ') &&
      variables.pending.all(r, !variables.oldAnnotations[k].contains(' ' + (k.startsWith('receipts.reviews.') ? r.id : r.digest) + ' ')))
  # Changed break-glass requests and reviews. Without a receipt they have no effect, so everybody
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
      'kubectl annotate release ' + variables.name + ' --overwrite break-glass.countersign.dev/my-name="DIGEST;TICKET;REASON"'
  validations:
  - expression: oldObject != null || (variables.statements.size() == 0 && variables.receipts.size() == 0)
    message: >-
      You cannot create a Release with a break-glass or a review: remove the annotations
      break-glass.countersign.dev/*, reviews.countersign.dev/* and their receipts from the manifest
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
      'login that can vote'
  - expression: >-
      variables.breakGlass.all(k, variables.digest != '' && variables.newAnnotations[k].startsWith(variables.digest + ';') &&
      bytes(variables.newAnnotations[k]).size() <= 649 &&
      variables.newAnnotations[k].matches(r'^sha256:[0-9a-f]{64};[^;\p{Cc}\p{Zl}\p{Zp}\x{202A}-\x{202E}\x{2066}-\x{2069}]{1,64};[^\p{Cc}\p{Zl}\p{Zp}\x{202A}-\x{202E}\x{2066}-\x{2069}]+$'))
    messageExpression: >-
      'Your break-glass for Release ' + variables.name + ' needs the digest of the current candidate, a ticket of at ' +
      'most 64 bytes and a reason of at most 512 bytes, all in one line: run ' + variables.usage
  - expression: variables.reviews.all(k, variables.pending.exists(r, r.id == variables.newAnnotations[k]))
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
      variables.statements[0] + ' of Release ' + variables.name + ' belongs to another user: use your own name, with kubectl ' +
      'annotate release ' + variables.name + ' ' + variables.statements[0].split('/')[0] + '/my-name=VALUE'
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
      Countersign may: annotate break-glass.countersign.dev/<name> or reviews.countersign.dev/<name> instead
  - expression: >-
      variables.breakGlass.size() == 0 || !(variables.authorsText.contains('"' + variables.user + '"') ||
      variables.status.?candidate.?authors.orValue([]).exists(a, a == variables.user))
    messageExpression: >-
      'You changed Release ' + variables.name + ', so you cannot use break-glass for it (signed in as ' + variables.user +
      ')'
  - expression: >-
      variables.reviews.all(k, !variables.pending.exists(r, r.id == variables.newAnnotations[k] &&
      (variables.user == r.by || r.?authors.orValue([]).exists(a, a == variables.user))))
    messageExpression: >-
      'You used break-glass for Release ' + variables.name + ' or changed it, so you cannot review this break-glass ' +
      '(signed in as ' + variables.user + ')'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: release-breakglass.countersign.dev
spec:
  policyName: release-breakglass.countersign.dev
  validationActions: [Deny]

# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# A check passes if its Job succeeds. Only the operator creates and deletes such Jobs, and only
# Kubernetes writes their results. The operator itself can write only such Jobs, although its RBAC
# role allows more.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: job-guard.countersign.dev
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    resourceRules:
    - apiGroups: [batch]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE, DELETE]
      resources: [jobs, jobs/status]
      scope: Namespaced
  matchConditions:
  - name: is-a-check-or-written-by-the-operator
    expression: >-
      request.userInfo.username.endsWith(':countersign-operator') ||
      [object, oldObject].exists(o, o != null && (
      (has(o.metadata.labels) && 'countersign.dev/release' in o.metadata.labels) ||
      (has(o.spec.template.metadata) && has(o.spec.template.metadata.labels) &&
      o.spec.template.metadata.labels.exists(k, k.startsWith('countersign.dev/')))))
  variables:
  - name: operator
    expression: "'system:serviceaccount:countersign-system:countersign-operator'"
  # Controllers of Kubernetes that run and delete Jobs. They use the last name if the controller
  # manager runs without separate ServiceAccounts.
  - name: controllers
    expression: >-
      ['system:serviceaccount:kube-system:job-controller',
      'system:serviceaccount:kube-system:ttl-after-finished-controller',
      'system:serviceaccount:kube-system:generic-garbage-collector',
      'system:serviceaccount:kube-system:namespace-controller',
      'system:kube-controller-manager']
  - name: newLabels
    expression: "object != null && has(object.metadata.labels) ? object.metadata.labels : {}"
  - name: oldLabels
    expression: "oldObject != null && has(oldObject.metadata.labels) ? oldObject.metadata.labels : {}"
  - name: release
    expression: >-
      variables.oldLabels[?'countersign.dev/release'].orValue(variables.newLabels[?'countersign.dev/release'].orValue('RELEASE'))
  - name: name
    expression: "oldObject != null ? oldObject.metadata.name : object.metadata.?name.orValue('')"
  validations:
  - expression: >-
      request.userInfo.username == variables.operator ||
      (request.operation != 'CREATE' && variables.controllers.exists(c, c == request.userInfo.username))
    messageExpression: >-
      'You cannot ' + request.operation.lowerAscii() + ' Job ' + variables.name + ', which tests a candidate, or has ' +
      'Pods with the labels countersign.dev/*: remove these labels, or retry the candidate with kubectl annotate ' +
      'release ' + variables.release + ' countersign.dev/retry=DIGEST'
  - expression: >-
      request.userInfo.username != variables.operator || request.operation != 'CREATE' ||
      ('countersign.dev/release' in variables.newLabels && 'countersign.dev/check' in variables.newLabels &&
      object.metadata.?ownerReferences.orValue([]).exists(r, r.kind == 'Release' && r.?controller.orValue(false) &&
      r.name == variables.newLabels['countersign.dev/release']))
    messageExpression: >-
      'The operator may create only Jobs that check a Release, and ' + variables.name + ' is not one: use your own ' +
      'account'
  - expression: >-
      request.userInfo.username != variables.operator || request.operation != 'DELETE' ||
      'countersign.dev/check' in variables.oldLabels
    messageExpression: >-
      'The operator may delete only Jobs that check a Release, and ' + variables.name + ' is not one: use your own ' +
      'account'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: job-guard.countersign.dev
spec:
  policyName: job-guard.countersign.dev
  validationActions: [Deny]

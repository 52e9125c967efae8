# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Only the operator and Kubernetes' own controllers write the Deployments and ReplicaSets of a
# Release, so that their Pods always run the approved revision. No other Deployment can create Pods
# with the same labels.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: workload-guard.countersign.dev
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    resourceRules:
    - apiGroups: [apps]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE, DELETE]
      resources: [deployments, deployments/status, replicasets, replicasets/status]
      scope: Namespaced
  matchConditions:
  # Most requests are from these two controllers, which every rule allows.
  - name: belongs-to-a-release
    expression: >-
      !(request.userInfo.username in ['system:serviceaccount:kube-system:deployment-controller',
      'system:serviceaccount:kube-system:replicaset-controller']) &&
      [object, oldObject].exists(o, o != null && (
      (has(o.metadata.labels) && 'countersign.dev/release' in o.metadata.labels) ||
      (has(o.spec.template) && has(o.spec.template.metadata) && has(o.spec.template.metadata.labels) &&
      o.spec.template.metadata.labels.exists(k, k.startsWith('countersign.dev/')))))
  variables:
  - name: operator
    expression: "'system:serviceaccount:countersign-system:countersign-operator'"
  # Controllers of Kubernetes that run and delete Deployments. They use the last name if the
  # controller manager runs without separate ServiceAccounts.
  - name: controllers
    expression: >-
      ['system:serviceaccount:kube-system:deployment-controller',
      'system:serviceaccount:kube-system:replicaset-controller',
      'system:serviceaccount:kube-system:generic-garbage-collector',
      'system:serviceaccount:kube-system:namespace-controller',
      'system:kube-controller-manager']
  - name: trusted
    expression: >-
      request.userInfo.username == variables.operator ||
      variables.controllers.exists(c, c == request.userInfo.username)
  - name: newLabels
    expression: "object != null && has(object.metadata.labels) ? object.metadata.labels : {}"
  - name: oldLabels
    expression: "oldObject != null && has(oldObject.metadata.labels) ? oldObject.metadata.labels : {}"
  - name: release
    expression: "variables.oldLabels[?'countersign.dev/release'].orValue(variables.newLabels[?'countersign.dev/release'].orValue(''))"
  - name: newPodLabels
    expression: >-
      object != null && has(object.spec.template) && has(object.spec.template.metadata) &&
      has(object.spec.template.metadata.labels) ? object.spec.template.metadata.labels : {}
  - name: oldPodLabels
    expression: >-
      oldObject != null && has(oldObject.spec.template) && has(oldObject.spec.template.metadata) &&
      has(oldObject.spec.template.metadata.labels) ? oldObject.spec.template.metadata.labels : {}
  - name: what
    expression: "request.kind.kind + ' ' + (oldObject != null ? oldObject.metadata.name : request.name)"
  validations:
  - expression: "variables.trusted || !('countersign.dev/release' in variables.oldLabels || 'countersign.dev/release' in variables.newLabels)"
    messageExpression: >-
      'You cannot ' + request.operation.lowerAscii() + ' ' + variables.what + ', because it belongs to Release ' +
      variables.release + ': change the Release instead, or roll back or restart it with kubectl countersign'
  # The Deployment of a deleted Release keeps the labels in its template, and people can change it.
  # They cannot create another one with these labels.
  - expression: >-
      variables.trusted || request.operation == 'DELETE' ||
      variables.newPodLabels.filter(k, k.startsWith('countersign.dev/')).all(k, variables.newPodLabels[?k] == variables.oldPodLabels[?k])
    messageExpression: >-
      'You cannot give the Pods of ' + variables.what + ' the labels countersign.dev/*, because they select the Pods of ' +
      'a Release: remove them from spec.template.metadata.labels'
  # People cannot orphan the ReplicaSets of such a Deployment. Another Deployment could adopt them,
  # and run unapproved Pods with the labels of a Release.
  - expression: >-
      variables.trusted ||
      !('orphan' in (object != null ? object : oldObject).metadata.?finalizers.orValue([])) &&
      dyn(request).?options.?propagationPolicy.orValue('') != 'Orphan' && !dyn(request).?options.?orphanDependents.orValue(false)
    messageExpression: >-
      'You cannot orphan the ReplicaSets of ' + variables.what + ', because a Release can select their Pods: ' +
      'delete it without --cascade=orphan, and without the finalizer orphan'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: workload-guard.countersign.dev
spec:
  policyName: workload-guard.countersign.dev
  validationActions: [Deny]

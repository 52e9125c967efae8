# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Only Services of a Release can select its Pods by the labels countersign.dev/*. Another Service
# could send traffic to an unapproved revision. The Service of a deleted Release keeps its selector.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: selector-guard.countersign.dev
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    resourceRules:
    - apiGroups: [""]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE]
      resources: [services]
      scope: Namespaced
  matchConditions:
  - name: newly-selects-our-labels
    expression: >-
      object.spec.?selector.orValue({}).exists(k, k.startsWith('countersign.dev/')) &&
      (oldObject == null || object.spec.?selector.orValue({}) != oldObject.spec.?selector.orValue({}))
  # service-guard checks the Services of a Release.
  - name: belongs-to-no-release
    expression: >-
      ![object, oldObject].exists(o, o != null && has(o.metadata.labels) && 'countersign.dev/release' in o.metadata.labels)
  variables:
  - name: operator
    expression: "'system:serviceaccount:countersign-system:countersign-operator'"
  validations:
  - expression: request.userInfo.username == variables.operator
    messageExpression: >-
      'You cannot select the Pods of a Release with Service ' + request.name + ': remove countersign.dev/* from ' +
      'spec.selector, and add the Service to spec.services of the Release. If the Release was deleted, start the Pods ' +
      'of your own Deployment, and then use kubectl replace instead of kubectl apply'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: selector-guard.countersign.dev
spec:
  policyName: selector-guard.countersign.dev
  validationActions: [Deny]
  matchResources:
    namespaceSelector:
      matchLabels:
        countersign.dev/governed: "true"

{{- /* Generated from config/policy/namespace-guard.yaml. To change it, edit that file and run: make generate */}}
---
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Most policies apply only in namespaces with the label countersign.dev/governed, so that other
# namespaces pay nothing for them. Anybody may add the label, and only the operator removes it. The
# subresources status and finalize can change labels too.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: namespace-guard.countersign.dev
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    resourceRules:
    - apiGroups: [""]
      apiVersions: ["*"]
      operations: [UPDATE]
      resources: [namespaces, namespaces/status, namespaces/finalize]
      scope: "*"
  variables:
  - name: operator
    expression: "'system:serviceaccount:{{ .Release.Namespace }}:countersign-operator'"
  validations:
  - expression: >-
      oldObject.metadata.?labels[?'countersign.dev/governed'].orValue('') != 'true' ||
      object.metadata.?labels[?'countersign.dev/governed'].orValue('') == 'true' ||
      request.userInfo.username == variables.operator
    messageExpression: >-
      'You cannot remove the label countersign.dev/governed from namespace ' + oldObject.metadata.name + ', because it ' +
      'protects Releases: keep it in your manifest. The operator removes it when the namespace has no ApprovalPolicy and no Release'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: namespace-guard.countersign.dev
spec:
  policyName: namespace-guard.countersign.dev
  validationActions: [Deny]

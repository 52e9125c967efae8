{{- /* Generated from config/policy/keys-guard.yaml. To change it, edit that file and run: make generate */}}
---
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Only the operator can write the keys that sign votes, and the list of trusted keys. The webhook
# cannot. To request a new key, people annotate the ConfigMap.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: keys-guard.countersign.dev
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    resourceRules:
    - apiGroups: [""]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE]
      resources: [configmaps, secrets]
      scope: Namespaced
  matchConditions:
  - name: holds-keys
    expression: >-
      [object, oldObject].exists(o, o != null && (o.metadata.?name.orValue('') == 'countersign-trusted-keys' ||
      o.metadata.?name.orValue('').startsWith('countersign-signing-key-')))
  variables:
  - name: operator
    expression: "'system:serviceaccount:{{ .Release.Namespace }}:countersign-operator'"
  validations:
  - expression: >-
      request.userInfo.username == variables.operator || (request.operation == 'UPDATE' &&
      object.?data == oldObject.?data && dyn(object).?binaryData == dyn(oldObject).?binaryData)
    messageExpression: >-
      'You cannot write ' + request.kind.kind + ' ' + object.metadata.name + ', because only the operator may write the ' +
      'keys that prove votes: to create another key, run kubectl annotate configmap countersign-trusted-keys -n ' +
      request.namespace + ' countersign.dev/rotate=now'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: keys-guard.countersign.dev
spec:
  policyName: keys-guard.countersign.dev
  validationActions: [Deny]
  matchResources:
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: {{ .Release.Namespace }}

{{- /* Generated from config/policy/binding-guard.yaml. To change it, edit that file and run: make generate */}}
---
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# A Binding assigns a Pod to a node. Kubernetes copies its labels and annotations to the Pod, which
# can read them. Only a scheduler can set labels and annotations other than the node's topology.
# This policy recognizes a scheduler by its right to bind Pods in all namespaces.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: binding-guard.countersign.dev
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    resourceRules:
    - apiGroups: [""]
      apiVersions: ["*"]
      operations: [CREATE]
      resources: [pods/binding, bindings]
      scope: Namespaced
  validations:
  - expression: >-
      !object.metadata.?labels.orValue({}).exists(k, k.startsWith('countersign.dev/') || k == 'pod-template-hash')
    message: >-
      You cannot bind a Pod with the labels countersign.dev/* or pod-template-hash: remove them from metadata.labels
      of the Binding
  - expression: >-
      (object.metadata.?annotations.orValue({}).size() == 0 &&
      object.metadata.?labels.orValue({}).all(k, k.startsWith('topology.kubernetes.io/'))) ||
      authorizer.group('').resource('pods').subresource('binding').check('create').allowed()
    message: >-
      You cannot write labels or annotations to a Pod with a Binding: remove metadata.labels and metadata.annotations
      from the Binding
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: binding-guard.countersign.dev
spec:
  policyName: binding-guard.countersign.dev
  validationActions: [Deny]
  matchResources:
    namespaceSelector:
      matchLabels:
        countersign.dev/governed: "true"

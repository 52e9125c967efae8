# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Keeps the operator from switching Services. A test can then kill the operator after it recorded a
# switch, and before it writes the Service.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: e2e-hold
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [""]
      apiVersions: ["*"]
      operations: [UPDATE]
      resources: [services]
  validations:
  - expression: >-
      request.userInfo.username != 'system:serviceaccount:countersign-system:countersign-operator' ||
      object.spec.?selector.orValue({}) == oldObject.spec.?selector.orValue({})
    message: held by the test
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: e2e-hold
spec:
  policyName: e2e-hold
  validationActions: [Deny]

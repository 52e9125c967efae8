# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# A deleted Release leaves its application running. kubectl and Helm print this warning, so that
# nobody overlooks that. It refuses nothing, and is no part of the gate.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: deletion-warning.countersign.dev
spec:
  failurePolicy: Ignore
  matchConstraints:
    matchPolicy: Equivalent
    resourceRules:
    - apiGroups: [countersign.dev]
      apiVersions: ["*"]
      operations: [DELETE]
      resources: [releases]
      scope: Namespaced
  validations:
  - expression: "!dyn(oldObject).?status.?active.hasValue() || !has(oldObject.spec.services)"
    messageExpression: >-
      'The deletion works. The active workloads keep running as long as one of these Services exists: ' +
      oldObject.spec.services.map(s, s.name).join(', ')
  - expression: "!dyn(oldObject).?status.?active.hasValue() || oldObject.metadata.?annotations[?'countersign.dev/leave'].hasValue()"
    message: >-
      If you uninstall the whole application, you have nothing more to do. If a workload keeps running, only a new Release
      with this name can change it. To return to a plain Deployment, see docs/user-guide/onboarding.md
  - expression: "!dyn(oldObject).?status.?active.hasValue() || has(oldObject.spec.services) || !has(oldObject.spec.workloads)"
    message: The deletion works. Each active workload keeps running as long as its Deployment or CronJob in spec.workloads exists
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: deletion-warning.countersign.dev
spec:
  policyName: deletion-warning.countersign.dev
  validationActions: [Warn]

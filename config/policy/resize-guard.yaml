# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# People approved the resources of a Release's Pods. Only the programs that the ApprovalPolicies trust with
# ResizePods can change them. The operator lists these programs in the ReleaseIndex of the namespace.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: resize-guard.countersign.dev
spec:
  failurePolicy: Fail
  paramKind:
    apiVersion: countersign.dev/v1alpha1
    kind: ReleaseIndex
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector:
      matchLabels:
        countersign.dev/governed: "true"
    objectSelector:
      matchExpressions:
      - {key: countersign.dev/release, operator: Exists}
    resourceRules:
    - apiGroups: [""]
      apiVersions: ["*"]
      operations: [UPDATE]
      resources: [pods/resize]
      scope: Namespaced
  validations:
  - expression: request.userInfo.username in params.?resizers.orValue([])
    messageExpression: >-
      'You cannot resize Pod ' + request.name + ', because people approved its resources: change the Release instead, ' +
      'or ask the platform team to add your program to spec.trustedPrograms of the ApprovalPolicy'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: resize-guard.countersign.dev
spec:
  policyName: resize-guard.countersign.dev
  validationActions: [Deny]
  paramRef:
    selector: {}
    parameterNotFoundAction: Deny

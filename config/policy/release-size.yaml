# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Other policies check each annotation of a Release, so this policy limits their number. The webhook
# limits the size of a Release.
#
# The webhook keeps the specs of all ApprovalPolicies in memory. This policy limits their size.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: release-size.countersign.dev
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    resourceRules:
    - apiGroups: [countersign.dev]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE]
      resources: [releases, approvalpolicies]
      scope: "*"
  variables:
  - name: spec
    expression: "request.resource.resource == 'releases' ? 0 : bytes('%s'.format([dyn(object.spec)])).size()"
  - name: annotations
    expression: object.metadata.?annotations.orValue({})
  validations:
  # Other policies check each annotation. Votes and requests always have space.
  - expression: >-
      variables.annotations.size() <= 512 && variables.annotations.filter(k, !k.contains('countersign.dev/')).size() <= 256
    messageExpression: >-
      request.kind.kind + ' ' + object.metadata.?name.orValue('') + ' has ' + string(variables.annotations.size()) +
      ' annotations, and the limit is 256 beside those of countersign.dev: remove some'
  - expression: variables.spec <= 32768 || oldObject != null && variables.spec <= bytes('%s'.format([dyn(oldObject.spec)])).size()
    messageExpression: >-
      'The spec of ApprovalPolicy ' + object.metadata.?name.orValue('') + ' has ' + string(variables.spec / 1024) +
      ' KiB, and the limit is 32 KiB: name groups instead of users, or write several policies'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: release-size.countersign.dev
spec:
  policyName: release-size.countersign.dev
  validationActions: [Deny]

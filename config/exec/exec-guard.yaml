# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# People who can run a command in a Pod of a Release can change its behavior. This policy requires
# the verb debug on the Release for such commands. The API server does not show the Pod's labels
# here, so the policy finds the Release by the Pod's name.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: exec-guard.countersign.dev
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
    resourceRules:
    - apiGroups: [""]
      apiVersions: ["*"]
      operations: [CONNECT]
      resources: [pods/exec, pods/attach]
      scope: Namespaced
  variables:
  # A Pod of a check's Job.
  - name: isCheck
    expression: request.name.matches('-[0-9a-f]{20}-[a-z0-9]{5}$')
  # The Releases whose name is the beginning of the Pod's name. It has at most 40 characters.
  - name: releases
    expression: >-
      [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20,
      21, 22, 23, 24, 25, 26, 27, 28, 29, 30, 31, 32, 33, 34, 35, 36, 37, 38, 39, 40]
      .filter(n, n < request.name.size() && (request.name.substring(n).startsWith('-blue-') ||
      request.name.substring(n).startsWith('-green-') || variables.isCheck && request.name.charAt(n) == '-'))
      .map(n, request.name.substring(0, n)).filter(r, params.?releases[?r].orValue(false))
  - name: release
    expression: "variables.releases.size() > 0 ? variables.releases[0] : ''"
  validations:
  - expression: >-
      variables.releases.all(r, authorizer.group('countersign.dev').resource('releases').namespace(request.namespace)
      .name(r).check('debug').allowed())
    messageExpression: >-
      'You cannot run commands in Pod ' + request.name + ', which ' +
      (variables.isCheck ? 'tests a candidate' : 'runs an approved revision') + ' of Release ' + variables.release +
      ': debug a copy instead, with kubectl debug ' + request.name + ' --copy-to=' + request.name + '-copy --container=app'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: exec-guard.countersign.dev
spec:
  policyName: exec-guard.countersign.dev
  validationActions: [Deny]
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow

# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Only policy owners decide who must approve. Cluster administrators cannot. Policy owners need a
# personal token, as installers do.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: owners.countersign.static.k8s.io
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    resourceRules:
    - apiGroups: [countersign.dev]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE, DELETE]
      resources: [approvalpolicies]
    - apiGroups: [rbac.authorization.k8s.io]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE, DELETE]
      resources: [clusterroles, clusterrolebindings, roles, rolebindings]
  matchConditions:
  # Roles and bindings of the installation, and those that refer to them.
  - name: decides-who-decides
    expression: >-
      request.resource.resource == 'approvalpolicies' || [object, oldObject].exists(o, o != null && (
      o.metadata.name.startsWith('countersign-') || o.metadata.name == 'countersign-policy-owner' ||
      (has(o.roleRef) && (o.roleRef.name.startsWith('countersign-') || o.roleRef.name == 'countersign-policy-owner'))))
  variables:
  - name: owners
    expression: "['countersign:policy-owners', 'countersign:installers']"
  validations:
  - expression: >-
      has(request.userInfo.groups) && request.userInfo.groups.exists(g, variables.owners.exists(o, o == g)) &&
      has(request.userInfo.extra) && 'authentication.kubernetes.io/credential-id' in request.userInfo.extra &&
      request.userInfo.extra['authentication.kubernetes.io/credential-id'].exists(c, c.startsWith('JTI='))
    messageExpression: >-
      'You cannot ' + request.operation.lowerAscii() + ' ' + request.kind.kind + ' ' +
      (oldObject != null ? oldObject.metadata.name : object.metadata.name) + ', because it decides who can approve ' +
      '(signed in as ' + request.userInfo.username + '): ask a member of group countersign:policy-owners, who needs a ' +
      'personal token'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: owners.countersign.static.k8s.io
spec:
  policyName: owners.countersign.static.k8s.io
  validationActions: [Deny]

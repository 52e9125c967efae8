# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Namespace countersign-system stores the keys. Only installers and Kubernetes' controllers write its
# workloads, and the operator writes its labels, Secrets and ConfigMaps. Admission cannot deny reads.
# Only RBAC can, and cluster administrators can always read.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: system.countersign.static.k8s.io
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    resourceRules:
    - apiGroups: [apps]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE, DELETE]
      resources: [deployments, deployments/scale, replicasets, replicasets/scale, statefulsets, statefulsets/scale, daemonsets]
    - apiGroups: [batch]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE, DELETE]
      resources: [jobs, cronjobs]
    - apiGroups: [""]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE]
      resources: [pods, pods/ephemeralcontainers, serviceaccounts/token]
    - apiGroups: [""]
      apiVersions: ["*"]
      operations: [CONNECT]
      resources: [pods/exec, pods/attach, pods/portforward]
    - apiGroups: [""]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE, DELETE]
      resources: [secrets, configmaps, services, serviceaccounts, replicationcontrollers, namespaces]
  variables:
  - name: installers
    expression: "'countersign:installers'"
  - name: operator
    expression: "'system:serviceaccount:countersign-system:countersign-operator'"
  - name: installs
    expression: >-
      has(request.userInfo.groups) && request.userInfo.groups.exists(g, g == variables.installers) &&
      has(request.userInfo.extra) && 'authentication.kubernetes.io/credential-id' in request.userInfo.extra &&
      request.userInfo.extra['authentication.kubernetes.io/credential-id'].exists(c, c.startsWith('JTI='))
  # Controllers and kubelets run the workloads that installers have created.
  - name: carries
    expression: >-
      (request.userInfo.username.startsWith('system:serviceaccount:kube-system:') ||
      request.userInfo.username == 'system:kube-controller-manager' || request.userInfo.username == 'system:kube-scheduler' ||
      (has(request.userInfo.groups) && request.userInfo.groups.exists(g, g == 'system:nodes')))
  - name: keeps
    expression: >-
      request.userInfo.username == variables.operator && request.resource.resource in ['secrets', 'configmaps', 'namespaces']
  # RBAC decides who confirms an export of the audit trail. This ConfigMap has no effect on the gate.
  - name: confirmsExport
    expression: >-
      request.operation == 'UPDATE' && request.resource.resource == 'configmaps' && request.name == 'countersign-audit-export'
  validations:
  - expression: variables.installs || variables.carries || variables.keeps || variables.confirmsExport
    messageExpression: >-
      'You cannot ' + request.operation.lowerAscii() + ' ' + request.resource.resource + ' in namespace ' +
      'countersign-system, because it has the keys of the gate (signed in as ' + request.userInfo.username + '): ask a ' +
      'member of group ' + variables.installers + ', who needs a personal token'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: system.countersign.static.k8s.io
spec:
  policyName: system.countersign.static.k8s.io
  validationActions: [Deny]
  matchResources:
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: countersign-system

{{- /* Generated from config/policy/only-the-operator-writes.yaml. To change it, edit that file and run: make generate */}}
---
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Rule: only the operator writes the objects on which the gate relies.
#
# The status of a Release has the approved and the active revision. A ReleaseIndex lists the protected
# Services. AuditRecords are the evidence for auditors. The keys sign votes, and not even the webhook can
# write them. To request a new key, people annotate the ConfigMap of trusted keys.
#
# Most policies apply only in namespaces with the label admission.countersign.dev/governed, so that other
# namespaces pay little for them. Any user may add the label, and only the operator removes it.
#
# Countersign's other service accounts can send only dry runs. The self-test sends requests that the other
# policies must deny, and a missing policy must never cause a real change. The webhook validates templates.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  {{- with .Values.commonLabels }}
  labels: {{ toJson . }}
  {{- end }}
  name: only-the-operator-writes.countersign.dev
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    resourceRules:
    - apiGroups: [countersign.dev]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE]
      resources: [releases/status]
      scope: Namespaced
    - apiGroups: [countersign.dev]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE, DELETE]
      resources: [releaseindexes]
      scope: Namespaced
    - apiGroups: [countersign.dev]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE, DELETE]
      resources: [auditrecords]
      scope: Cluster
    - apiGroups: [""]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE]
      resources: [configmaps, secrets]
      resourceNames: [countersign-trusted-keys, countersign-signing-key-a, countersign-signing-key-b]
      scope: Namespaced
    # The subresources status and finalize can change labels too.
    - apiGroups: [""]
      apiVersions: ["*"]
      operations: [UPDATE]
      resources: [namespaces, namespaces/status, namespaces/finalize]
      scope: "*"
    # The permissions of the self-test and the webhook in config/rbac/probe.yaml.
    - apiGroups: [countersign.dev]
      apiVersions: ["*"]
      operations: [CREATE]
      resources: [releases]
      scope: Namespaced
    - apiGroups: [apps]
      apiVersions: ["*"]
      operations: [CREATE]
      resources: [deployments]
      scope: Namespaced
    - apiGroups: [batch]
      apiVersions: ["*"]
      operations: [CREATE]
      resources: [cronjobs]
      scope: Namespaced
    - apiGroups: [discovery.k8s.io]
      apiVersions: ["*"]
      operations: [CREATE]
      resources: [endpointslices]
      scope: Namespaced
  variables:
  - name: operator
    expression: "'system:serviceaccount:{{ .Release.Namespace }}:countersign-operator'"
  # Controllers of Kubernetes that delete the objects of a namespace.
  - name: namespaceControllers
    expression: >-
      ['system:serviceaccount:kube-system:namespace-controller', 'system:kube-controller-manager']
  validations:
  - expression: >-
      request.resource.resource != 'releases' || request.?subResource.orValue('') != 'status' ||
      request.userInfo.username == variables.operator
    messageExpression: >-
      'You cannot write the status of Release ' + request.name + ', because only the operator may: to vote, annotate the ' +
      'Release with countersign.dev/approve=DIGEST'
  - expression: >-
      request.resource.resource != 'releaseindexes' || request.userInfo.username == variables.operator ||
      request.operation == 'DELETE' && variables.namespaceControllers.exists(c, c == request.userInfo.username)
    messageExpression: >-
      'You cannot ' + request.operation.lowerAscii() + ' a ReleaseIndex, because only the operator may'
  # The API server selects policies by its cache of namespaces, which can be late. It reads namespaceObject
  # from the same cache. So a ReleaseIndex proves that the policies apply in its namespace.
  - expression: >-
      request.resource.resource != 'releaseindexes' || request.operation != 'CREATE' ||
      has(namespaceObject.metadata.labels) && 'admission.countersign.dev/governed' in namespaceObject.metadata.labels &&
      namespaceObject.metadata.labels['admission.countersign.dev/governed'] == 'true'
    messageExpression: >-
      'The API server does not see the label admission.countersign.dev/governed on namespace ' + request.namespace + ' yet: try again'
  - expression: request.resource.resource != 'auditrecords' || request.userInfo.username == variables.operator
    messageExpression: >-
      'You cannot ' + request.operation.lowerAscii() + ' an AuditRecord, because only the operator may: it prunes old records itself'
  # The keys are in the operator's namespace.
  - expression: >-
      !(request.resource.resource in ['configmaps', 'secrets']) ||
      !variables.operator.startsWith('system:serviceaccount:' + request.namespace + ':') ||
      request.userInfo.username == variables.operator || (request.operation == 'UPDATE' &&
      dyn(object).?data == dyn(oldObject).?data && dyn(object).?binaryData == dyn(oldObject).?binaryData)
    messageExpression: >-
      'You cannot write ' + request.kind.kind + ' ' + object.metadata.name + ', because only the operator may write the ' +
      'keys that prove votes: to create another key, run kubectl annotate configmap countersign-trusted-keys -n ' +
      request.namespace + ' countersign.dev/rotate=now'
  - expression: >-
      request.resource.resource != 'namespaces' ||
      oldObject.metadata.?labels[?'admission.countersign.dev/governed'].orValue('') != 'true' ||
      object.metadata.?labels[?'admission.countersign.dev/governed'].orValue('') == 'true' ||
      request.userInfo.username == variables.operator
    messageExpression: >-
      'You cannot remove the label admission.countersign.dev/governed from namespace ' + oldObject.metadata.name + ', because it ' +
      'protects Releases: keep it in your manifest. The operator removes it when the namespace has no ApprovalPolicy and no Release'
  - expression: >-
      request.?namespace.orValue('') != 'countersign-probe' || request.?dryRun.orValue(false) ||
      request.userInfo.username != 'system:serviceaccount:countersign-probe:countersign-probe' &&
      !request.userInfo.username.endsWith(':countersign-webhook')
    message: >-
      This account of Countersign may send only dry-run requests: use your own account
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  {{- with .Values.commonLabels }}
  labels: {{ toJson . }}
  {{- end }}
  name: only-the-operator-writes.countersign.dev
spec:
  policyName: only-the-operator-writes.countersign.dev
  validationActions: [Deny]
  matchResources:
    # The next binding takes these requests, in the one namespace where they matter.
    excludeResourceRules:
    - apiGroups: ["*"]
      apiVersions: ["*"]
      operations: [CREATE]
      resources: [releases, deployments, cronjobs, endpointslices]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  {{- with .Values.commonLabels }}
  labels: {{ toJson . }}
  {{- end }}
  name: only-dry-runs.countersign.dev
spec:
  policyName: only-the-operator-writes.countersign.dev
  validationActions: [Deny]
  matchResources:
    resourceRules:
    - apiGroups: ["*"]
      apiVersions: ["*"]
      operations: [CREATE]
      resources: [releases, deployments, cronjobs, endpointslices]
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: countersign-probe

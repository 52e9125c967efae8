{{- /* Generated from config/manager/neighbor-warnings.yaml. To change it, edit that file and run: make generate */}}
---
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0
# Warns about the objects beside a Release: a change that has lost its author, and two objects that do not work as people
# expect. It denies nothing, and is no part of the gate.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  {{- with .Values.commonLabels }}
  labels: {{ toJson . }}
  {{- end }}
  name: neighbor-warnings.countersign.dev
spec:
  failurePolicy: Ignore
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector:
      matchLabels:
        admission.countersign.dev/governed: "true"
    objectSelector:
      matchExpressions:
      - {key: countersign.dev/release, operator: DoesNotExist}
    resourceRules:
    - apiGroups: ["", apps, batch]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE]
      resources: [configmaps, secrets, services, deployments, cronjobs]
      scope: Namespaced
    - apiGroups: [batch]
      apiVersions: ["*"]
      operations: [CREATE]
      resources: [jobs]
      scope: Namespaced
    - apiGroups: [networking.k8s.io]
      apiVersions: ["*"]
      operations: [CREATE]
      resources: [networkpolicies]
      resourceNames: [countersign-checked-pods]
      scope: Namespaced
    - apiGroups: [autoscaling.k8s.io]
      apiVersions: ["*"]
      operations: [CREATE]
      resources: [verticalpodautoscalers]
      scope: Namespaced
  variables:
  - name: receipt
    expression: "object.metadata.?annotations[?'receipts.countersign.dev/config-authors'].orValue('')"
  - name: oldReceipt
    expression: "oldObject == null ? '' : oldObject.metadata.?annotations[?'receipts.countersign.dev/config-authors'].orValue('')"
  # These are the writes whose author the webhook records. An object that leaves its Release only gets its own values back.
  - name: hasAuthor
    expression: >-
      !request.?dryRun.orValue(false) && !request.userInfo.username.endsWith(':countersign-operator') &&
      (oldObject == null || !oldObject.metadata.?labels[?'countersign.dev/release'].hasValue()) &&
      request.namespace != 'countersign-probe' && (request.resource.resource == 'jobs'
      ? object.metadata.?annotations[?'helm.sh/hook'].orValue('').contains('upgrade') ||
      object.metadata.?annotations[?'argocd.argoproj.io/hook'].orValue('').matches('Sync\\b')
      : !(request.resource.resource in ['networkpolicies', 'verticalpodautoscalers']) &&
      dyn(object).?type.orValue('') != 'helm.sh/release.v1')
  - name: changesContent
    expression: >-
      oldObject == null || ['data', 'binaryData'].exists(k, dyn(object)[?k] != dyn(oldObject)[?k]) ||
      ['template', 'strategy', 'jobTemplate', 'schedule', 'selector'].exists(k, dyn(object).?spec[?k] != dyn(oldObject).?spec[?k]) ||
      dyn(object).?spec.?ports.orValue([]).map(p, p.port) != dyn(oldObject).?spec.?ports.orValue([]).map(p, p.port) ||
      dyn(object).?spec.?ports.orValue([]).map(p, p.targetPort) != dyn(oldObject).?spec.?ports.orValue([]).map(p, p.targetPort)
  validations:
  # The webhook fails open for these objects, and gives each change a new receipt.
  - expression: >-
      !variables.hasAuthor ||
      (variables.receipt == variables.oldReceipt ? !variables.changesContent : variables.receipt != '')
    messageExpression: >-
      'The author of ' + request.kind.kind + ' ' + object.metadata.name + ' is now unknown, because the Countersign webhook ' +
      'did not respond in time, or could not sign. If a Release uses it, these values need one more approval, or break-glass ' +
      'if the policy denies unknown authors. Applying them again does not help, but undoing them does'
  - expression: "request.resource.resource != 'networkpolicies'"
    message: >-
      The Pods of Releases now accept only the traffic that a NetworkPolicy allows. If no other policy allows the traffic
      of your users, delete this one at once
  - expression: "dyn(object).?spec.?targetRef.?kind.orValue('') != 'Deployment'"
    message: >-
      If a Release lists this Deployment in spec.workloads, the Deployment has no Pods to resize. Then make the Release the targetRef
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  {{- with .Values.commonLabels }}
  labels: {{ toJson . }}
  {{- end }}
  name: neighbor-warnings.countersign.dev
spec:
  policyName: neighbor-warnings.countersign.dev
  validationActions: [Warn]

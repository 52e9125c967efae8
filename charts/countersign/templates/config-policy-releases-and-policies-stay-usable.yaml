{{- /* Generated from config/policy/releases-and-policies-stay-usable.yaml. To change it, edit that file and run: make generate */}}
---
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Rule: no user can disable a Release or an ApprovalPolicy by editing it, neither by having it deleted nor by its
# size.
#
# Releases and ApprovalPolicies enforce approvals, so deleting them requires the verb delete. There
# is a way around it: Kubernetes deletes an object when its owner does not exist. Changing
# metadata.ownerReferences therefore requires the same verb. So does changing the labels and
# annotations by which tools find the objects that they prune.
#
# Before a Release is deleted, the operator records that, and leaves the application to its Services. Without
# the finalizer, the ReleaseIndex would forget their names, and the Deployments could not be deleted.
#
# Other policies check each annotation of a Release, so this policy limits their number. The webhook
# limits the size of a Release. It keeps the specs of all ApprovalPolicies in memory, so this policy
# limits their size.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  {{- with .Values.commonLabels }}
  labels: {{ toJson . }}
  {{- end }}
  name: releases-and-policies-stay-usable.countersign.dev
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
  - name: operator
    expression: "'system:serviceaccount:{{ .Release.Namespace }}:countersign-operator'"
  - name: name
    expression: object.metadata.?name.orValue('')
  - name: newFinalizers
    expression: object.metadata.?finalizers.orValue([])
  - name: oldFinalizers
    expression: "oldObject == null ? [] : oldObject.metadata.?finalizers.orValue([])"
  - name: newOwners
    expression: object.metadata.?ownerReferences.orValue([])
  - name: oldOwners
    expression: "oldObject == null ? [] : oldObject.metadata.?ownerReferences.orValue([])"
  - name: newMetadata
    expression: "[object.metadata.?labels.orValue({}), object.metadata.?annotations.orValue({})]"
  - name: oldMetadata
    expression: >-
      oldObject == null ? variables.newMetadata : [oldObject.metadata.?labels.orValue({}), oldObject.metadata.?annotations.orValue({})]
  # kubectl, Argo CD, Flux and Helm prune the objects with these labels or annotations.
  - name: changedPruneKeys
    expression: >-
      ['applyset.kubernetes.io/part-of', 'app.kubernetes.io/instance', 'argocd.argoproj.io/instance',
      'argocd.argoproj.io/tracking-id', 'kustomize.toolkit.fluxcd.io/name', 'kustomize.toolkit.fluxcd.io/namespace',
      'helm.toolkit.fluxcd.io/name', 'helm.toolkit.fluxcd.io/namespace', 'meta.helm.sh/release-name',
      'meta.helm.sh/release-namespace'].filter(k, [0, 1].exists(i, variables.newMetadata[i][?k] != variables.oldMetadata[i][?k]))
  - name: spec
    expression: "request.resource.resource == 'releases' ? 0 : bytes('%s'.format([dyn(object.spec)])).size()"
  - name: annotations
    expression: object.metadata.?annotations.orValue({})
  validations:
  - expression: >-
      variables.changedPruneKeys.size() == 0 || authorizer.group('countersign.dev').resource(request.resource.resource)
      .namespace(request.?namespace.orValue('')).name(variables.name).check('delete').allowed()
    messageExpression: >-
      'You cannot change ' + variables.changedPruneKeys[0] + ' of ' + request.kind.kind + ' ' + variables.name + ', because you may ' +
      'not delete it, and another value could make Helm, Argo CD, Flux or kubectl prune it: ask for ClusterRole countersign-release-owner'
  - expression: >-
      variables.newOwners == variables.oldOwners ||
      authorizer.group('countersign.dev').resource(request.resource.resource)
      .namespace(request.?namespace.orValue('')).name(variables.name).check('delete').allowed()
    messageExpression: >-
      'You cannot change the owners of ' + request.kind.kind + ' ' + variables.name + ', because you may not delete it, ' +
      'and Kubernetes deletes an object together with its owner: keep metadata.ownerReferences'
  - expression: >-
      request.userInfo.username == variables.operator ||
      !('countersign.dev/release' in variables.oldFinalizers) || 'countersign.dev/release' in variables.newFinalizers
    messageExpression: >-
      'You cannot remove the finalizer countersign.dev/release from Release ' + variables.name + ', because only the ' +
      'operator may: check that the operator runs, with kubectl get pods -A -l app.kubernetes.io/name=countersign'
  # Votes and requests always have space.
  - expression: >-
      variables.annotations.size() <= 512 && variables.annotations.filter(k, !k.contains('countersign.dev/')).size() <= 256
    messageExpression: >-
      request.kind.kind + ' ' + variables.name + ' has ' + string(variables.annotations.size()) +
      ' annotations, and the limit is 256 beside those of countersign.dev: remove some'
  - expression: variables.spec <= 32768 || oldObject != null && variables.spec <= bytes('%s'.format([dyn(oldObject.spec)])).size()
    messageExpression: >-
      'The spec of ApprovalPolicy ' + variables.name + ' has ' + string(variables.spec / 1024) +
      ' KiB, and the limit is 32 KiB: name groups instead of users, or write several policies'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  {{- with .Values.commonLabels }}
  labels: {{ toJson . }}
  {{- end }}
  name: releases-and-policies-stay-usable.countersign.dev
spec:
  policyName: releases-and-policies-stay-usable.countersign.dev
  validationActions: [Deny]

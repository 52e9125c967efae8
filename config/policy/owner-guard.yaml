# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Everybody can write that a Pod belongs to a ReplicaSet of somebody else. The ReplicaSet then removes itself from
# the owners of this Pod, and creates no other Pods until that succeeds. It never does if the Pod is as
# large as etcd allows, and a rollback would have no Pods. The same applies to the ReplicaSets of a Deployment.
# The kubelet, too, needs space to report that a Pod is not ready.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: owner-guard.countersign.dev
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    resourceRules:
    - apiGroups: [""]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE]
      resources: [pods]
      scope: Namespaced
    - apiGroups: [apps]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE]
      resources: [replicasets]
      scope: Namespaced
  matchConditions:
  - name: not-written-by-kubernetes
    expression: >-
      !(request.userInfo.username.startsWith('system:serviceaccount:kube-system:') ||
      request.userInfo.username == 'system:kube-controller-manager')
  - name: has-a-controller
    expression: "object.metadata.?ownerReferences.orValue([]).exists(r, r.?controller.orValue(false))"
  variables:
  # The approximate size in etcd, in bytes.
  - name: size
    expression: "bytes('%s'.format([dyn(object)])).size()"
  validations:
  - expression: variables.size <= 262144
    messageExpression: >-
      request.kind.kind + ' ' + object.metadata.?name.orValue('') + ' has ' + string(variables.size / 1024) +
      ' KiB, and the limit is 256 KiB for an object with a controller: shorten its spec or metadata'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: owner-guard.countersign.dev
spec:
  policyName: owner-guard.countersign.dev
  validationActions: [Deny]

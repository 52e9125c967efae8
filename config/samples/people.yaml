# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# RBAC for the users in namespace shop. The groups have their Kubernetes names. Kubernetes' role edit
# includes countersign-release-author, and developers need to update the Services that their Releases name.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  namespace: shop
  name: developers
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: edit
subjects:
- apiGroup: rbac.authorization.k8s.io
  kind: Group
  name: developers
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  namespace: shop
  name: release-approvers
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: countersign-release-approver
subjects:
- apiGroup: rbac.authorization.k8s.io
  kind: Group
  name: qa
- apiGroup: rbac.authorization.k8s.io
  kind: Group
  name: security
---
# On-call engineers can annotate Releases too. The ApprovalPolicies decide whether they can use
# break-glass or approve.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  namespace: shop
  name: release-on-call
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: countersign-release-approver
subjects:
- apiGroup: rbac.authorization.k8s.io
  kind: Group
  name: sre-oncall
---
# They also see the Pods, and read their logs.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  namespace: shop
  name: view-on-call
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: view
subjects:
- apiGroup: rbac.authorization.k8s.io
  kind: Group
  name: sre-oncall
---
# ApprovalPolicies are cluster-scoped, so reading them needs a ClusterRoleBinding. This role shows no Releases.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: policy-viewers
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: countersign-policy-viewer
subjects:
- apiGroup: rbac.authorization.k8s.io
  kind: Group
  name: developers
- apiGroup: rbac.authorization.k8s.io
  kind: Group
  name: qa
- apiGroup: rbac.authorization.k8s.io
  kind: Group
  name: security
- apiGroup: rbac.authorization.k8s.io
  kind: Group
  name: sre-oncall

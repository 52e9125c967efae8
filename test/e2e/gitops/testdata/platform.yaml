# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# The namespaces and accounts of the tools. The Argo CD in namespace argocd has our ConfigMap, and the one in
# argocd-defaults does not.
apiVersion: v1
kind: List
items:
- {apiVersion: v1, kind: Namespace, metadata: {name: argocd}}
- {apiVersion: v1, kind: Namespace, metadata: {name: argocd-defaults}}
- {apiVersion: v1, kind: Namespace, metadata: {name: flux-system}}
- {apiVersion: v1, kind: ServiceAccount, metadata: {namespace: argocd, name: argocd-server}}
- {apiVersion: v1, kind: ServiceAccount, metadata: {namespace: argocd, name: argocd-application-controller}}
- {apiVersion: v1, kind: ServiceAccount, metadata: {namespace: argocd-defaults, name: argocd-application-controller}}
- {apiVersion: v1, kind: ServiceAccount, metadata: {namespace: flux-system, name: source-controller}}
- {apiVersion: v1, kind: ServiceAccount, metadata: {namespace: flux-system, name: kustomize-controller}}
- {apiVersion: v1, kind: ServiceAccount, metadata: {namespace: flux-system, name: helm-controller}}
- {apiVersion: v1, kind: Secret, metadata: {namespace: argocd, name: argocd-secret}, stringData: {server.secretkey: unused}}
- {apiVersion: v1, kind: Secret, metadata: {namespace: argocd-defaults, name: argocd-secret}, stringData: {server.secretkey: unused}}
# The controllers of both tools have all rights in a default installation.
- apiVersion: rbac.authorization.k8s.io/v1
  kind: ClusterRoleBinding
  metadata: {name: gitops-controllers}
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin}
  subjects:
  - {kind: ServiceAccount, namespace: argocd, name: argocd-application-controller}
  - {kind: ServiceAccount, namespace: argocd-defaults, name: argocd-application-controller}
  - {apiGroup: rbac.authorization.k8s.io, kind: Group, name: "system:serviceaccounts:flux-system"}
# The server of Argo CD presses the buttons.
- apiVersion: rbac.authorization.k8s.io/v1
  kind: ClusterRole
  metadata: {name: argocd-server}
  rules:
  - {apiGroups: ["*"], resources: ["*"], verbs: [get, patch, delete]}
  - {apiGroups: [""], resources: [configmaps, secrets], verbs: [list, watch]}
- apiVersion: rbac.authorization.k8s.io/v1
  kind: ClusterRoleBinding
  metadata: {name: argocd-server}
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: argocd-server}
  subjects: [{kind: ServiceAccount, namespace: argocd, name: argocd-server}]
- apiVersion: rbac.authorization.k8s.io/v1
  kind: ClusterRoleBinding
  metadata: {name: approvers}
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: countersign-release-approver}
  subjects:
  - {apiGroup: rbac.authorization.k8s.io, kind: Group, name: qa}
  - {apiGroup: rbac.authorization.k8s.io, kind: Group, name: security}

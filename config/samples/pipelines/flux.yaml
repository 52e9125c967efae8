# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Syncs the attestations of namespace shop in cluster production. Your Kustomization for the Release stays as it is.
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {name: attestations, namespace: flux-system}
spec:
  url: https://git.example.com/acme/attestations.git
  ref: {branch: main}
  secretRef: {name: attestations} # credentials that can read the repository
  interval: 1m
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: shop-attestations, namespace: flux-system}
spec:
  sourceRef: {kind: GitRepository, name: attestations}
  path: ./production/shop # CLUSTER/NAMESPACE
  serviceAccountName: attestations
  prune: true
  interval: 10m
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: attestations, namespace: flux-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: attestations, namespace: shop}
rules:
- {apiGroups: [""], resources: [configmaps], verbs: [get, list, create, patch, update, delete]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: attestations, namespace: shop}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: attestations}
subjects: [{kind: ServiceAccount, name: attestations, namespace: flux-system}]

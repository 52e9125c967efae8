# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Syncs a chart and its attestations to namespace prod-shop (docs/getting-started/regulated-gitops.md).
# For a private repository, add a secretRef to its GitRepository.
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {name: config, namespace: flux-system}
spec:
  url: https://git.example.com/acme/config.git
  ref: {branch: main}
  interval: 1m
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: shop, namespace: flux-system}
spec:
  interval: 10m
  releaseName: shop
  targetNamespace: prod-shop
  storageNamespace: prod-shop
  serviceAccountName: shop # with the permissions of Flux itself, developers could commit an ApprovalPolicy
  chart:
    spec:
      sourceRef: {kind: GitRepository, name: config}
      chart: ./shop
      reconcileStrategy: Revision
      valuesFiles: [./shop/values.yaml, ./shop/production.yaml] # the pipeline must render the chart with the same name and values
  # With these expressions, Flux waits neither for a candidate nor for its approval (docs/user-guide/gitops.md).
  healthCheckExprs:
  - apiVersion: countersign.dev/v1alpha2
    kind: Release
    current: "true"
  - apiVersion: apps/v1
    kind: Deployment
    failed: >-
      !spec.?paused.orValue(false) &&
      status.?conditions.orValue([]).exists(c, c.?reason.orValue('') == 'ProgressDeadlineExceeded')
    current: >-
      spec.?paused.orValue(false) ||
      [status.?replicas, status.?updatedReplicas, status.?availableReplicas].all(n, n.orValue(0) == spec.replicas)
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: shop, namespace: flux-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: flux-edit, namespace: prod-shop}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: edit}
subjects: [{kind: ServiceAccount, name: shop, namespace: flux-system}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: flux-release-owner, namespace: prod-shop}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: countersign-release-owner}
subjects: [{kind: ServiceAccount, name: shop, namespace: flux-system}]
---
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {name: attestations, namespace: flux-system}
spec:
  url: https://git.example.com/acme/attestations.git
  ref: {branch: main}
  interval: 1m
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: shop-attestations, namespace: flux-system}
spec:
  sourceRef: {kind: GitRepository, name: attestations}
  path: ./production/prod-shop # CLUSTER/NAMESPACE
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
metadata: {name: attestations, namespace: prod-shop}
rules:
- {apiGroups: [""], resources: [configmaps], verbs: [get, list, create, patch, update, delete]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: attestations, namespace: prod-shop}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: attestations}
subjects: [{kind: ServiceAccount, name: attestations, namespace: flux-system}]

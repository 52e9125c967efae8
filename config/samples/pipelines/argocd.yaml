# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Syncs a chart and its attestations to namespace prod-shop (docs/getting-started/regulated-gitops.md).
apiVersion: argoproj.io/v1alpha1
kind: AppProject
metadata: {name: shop, namespace: argocd}
spec:
  sourceRepos: ["https://git.example.com/acme/config.git"]
  destinations: [{server: "https://kubernetes.default.svc", namespace: prod-shop}]
  clusterResourceWhitelist: [] # developers could otherwise commit an ApprovalPolicy
---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: shop, namespace: argocd}
spec:
  project: shop
  source:
    repoURL: https://git.example.com/acme/config.git
    targetRevision: main
    path: shop
    helm: {valueFiles: [production.yaml]} # the pipeline must render the chart with the same name and values
  destination: {server: "https://kubernetes.default.svc", namespace: prod-shop}
  syncPolicy:
    automated: {prune: true, selfHeal: true}
---
apiVersion: argoproj.io/v1alpha1
kind: AppProject
metadata: {name: attestations, namespace: argocd}
spec:
  sourceRepos: ["https://git.example.com/acme/attestations.git"]
  destinations: [{server: "https://kubernetes.default.svc", namespace: prod-shop}]
  namespaceResourceWhitelist: [{group: "", kind: ConfigMap}]
---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: shop-attestations, namespace: argocd}
spec:
  project: attestations
  source:
    repoURL: https://git.example.com/acme/attestations.git
    targetRevision: main
    path: production/prod-shop # CLUSTER/NAMESPACE
  destination: {server: "https://kubernetes.default.svc", namespace: prod-shop}
  syncPolicy:
    automated: {prune: true, selfHeal: true}
    syncOptions: [ServerSideApply=true] # no second copy in an annotation

# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Syncs the attestations of namespace shop in cluster production. Your Application for the Release stays as it is.
apiVersion: argoproj.io/v1alpha1
kind: AppProject
metadata: {name: attestations, namespace: argocd}
spec:
  sourceRepos: ["https://git.example.com/acme/attestations.git"]
  destinations: [{server: "https://kubernetes.default.svc", namespace: shop}]
  namespaceResourceWhitelist: [{group: "", kind: ConfigMap}]
---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: shop-attestations, namespace: argocd}
spec:
  project: attestations
  source: {repoURL: "https://git.example.com/acme/attestations.git", targetRevision: main, path: production/shop}
  destination: {server: "https://kubernetes.default.svc", namespace: shop}
  syncPolicy:
    automated: {prune: true, selfHeal: true}
    syncOptions: [ServerSideApply=true] # no second copy in an annotation

# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# The Kustomization is Ready when the revision in Git is promoted and its observation has ended.
# Until then, Kustomizations that depend on it wait too. The timeout must be long enough for all
# approvals.
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: shop
  namespace: flux-system
spec:
  interval: 10m
  path: ./shop
  prune: true
  wait: true
  timeout: 24h # enough time for all approvals
  sourceRef:
    kind: GitRepository
    name: shop
  healthCheckExprs:
  - apiVersion: countersign.dev/v1alpha1
    kind: Release
    failed: >-
      status.?conditions.orValue([]).exists(c, c.type == 'Stalled' && c.status == 'True') ||
      status.?conditions.orValue([]).exists(c, c.type == 'Ready' && c.reason in ['RollingBack', 'Unavailable'])
    current: >-
      status.?phase.orValue('') == 'Stable' &&
      status.?conditions.orValue([]).exists(c, c.type == 'Released' && c.status == 'True')
  # The Deployment of a workloadRef runs no Pods, so Flux would wait for it forever. Omit this without one.
  - apiVersion: apps/v1
    kind: Deployment
    failed: >-
      !('countersign.dev/template-of' in metadata.?labels.orValue({})) &&
      status.?conditions.orValue([]).exists(c, c.?reason.orValue('') == 'ProgressDeadlineExceeded')
    current: >-
      'countersign.dev/template-of' in metadata.?labels.orValue({}) ||
      [status.?replicas, status.?updatedReplicas, status.?availableReplicas].all(n, n.orValue(0) == spec.replicas)

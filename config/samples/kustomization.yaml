# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# kubectl apply --server-side -k config/samples
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
sortOptions:
  order: fifo # by default, kustomize would put the Deployment before its Release
resources:
- namespace.yaml
- people.yaml
- policy.yaml
- service.yaml
- release.yaml

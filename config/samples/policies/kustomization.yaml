# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# The examples in docs/user-guide/policies.md. Apply each one separately.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- light.yaml
- regulated.yaml
- code-reviews.yaml
- two-people.yaml
- qa-and-security.yaml
- by-rbac.yaml
- break-glass.yaml
- change-windows.yaml
- stop-the-line.yaml

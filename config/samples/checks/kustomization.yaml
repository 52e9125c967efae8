# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# The example in docs/user-guide/checks.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- release.yaml

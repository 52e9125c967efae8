# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- account.yaml
- operator.yaml
- webhook.yaml
- workloads.yaml
- all-namespaces.yaml
- probe.yaml
- people.yaml
- owners.yaml
- policy-deletions.yaml
- audit-export.yaml

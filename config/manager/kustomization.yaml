# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- priority.yaml
- quota.yaml
- operator.yaml
- webhook.yaml
- metrics.yaml
- network.yaml
- flowcontrol.yaml
- deletion-warning.yaml
- neighbor-warnings.yaml

# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

apiVersion: v2
name: countersign
description: Blue/green deployments for Kubernetes with enforced four-eyes approval and automatic rollback
type: application
version: 0.6.0
appVersion: v0.6.0
# docs/reference/stability.md says what the oldest versions lack.
kubeVersion: ">=1.32.0-0"
keywords: [blue-green, progressive-delivery, approvals, separation-of-duties, compliance]
home: https://github.com/countersign/countersign
sources:
- https://github.com/countersign/countersign

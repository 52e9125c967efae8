# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

apiVersion: v2
name: countersign
description: Blue/green releases on Kubernetes that nobody can ship alone
type: application
version: 0.3.0
appVersion: v0.3.0
# docs/reference/stability.md says what the oldest versions lack.
kubeVersion: ">=1.32.0-0"
home: https://github.com/countersign/countersign
sources:
- https://github.com/countersign/countersign

# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Two people must approve a Release in namespace shop before it gets traffic: one from qa and one
# from security. With canVeto: true, their rejection blocks even break-glass.
apiVersion: countersign.dev/v1alpha2
kind: ApprovalPolicy
metadata:
  name: shop
spec:
  namespaces: [shop]
  rules:
  - name: qa
    requiredApprovals: 1
    groups: [qa]
    canVeto: true
  - name: security
    requiredApprovals: 1
    groups: [security]
    canVeto: true

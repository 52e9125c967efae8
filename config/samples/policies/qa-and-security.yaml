# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Two people must approve: one from qa and one from security. Both groups can also veto. Images need a
# digest, so that the running images are the approved ones.
apiVersion: countersign.dev/v1alpha2
kind: ApprovalPolicy
metadata:
  name: qa-and-security
spec:
  namespaces: ["prod-*"]
  rules:
  - name: qa
    requiredApprovals: 1
    groups: [qa]
    canVeto: true
  - name: security
    requiredApprovals: 1
    groups: [security]
    canVeto: true
  requirements:
    imageDigests: true
    podSecurity: restricted
  unknownAuthorPolicy: Deny
  validFor: 12h

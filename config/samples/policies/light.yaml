# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# One colleague who did not change the Release approves it. Until then, the candidate gets no
# traffic, and its pre-promotion Jobs and in-place workloads do not run. Its preview Pods and tests
# do run. Unmanaged workloads are reported.
apiVersion: countersign.dev/v1alpha2
kind: ApprovalPolicy
metadata:
  name: light
spec:
  namespaces: ["team-*"]
  rules:
  - name: colleague
    requiredApprovals: 1
    groups: [developers]
    canVeto: true
  # In an emergency, a member of this group can promote without the approval. A colleague reviews that afterwards.
  breakGlass:
    # Bind the ClusterRoles countersign-release-approver and view to this group in each namespace, as ../people.yaml does.
    groups: [sre-oncall]
    reviewWithin: 48h
  # Lets cert-manager renew certificates without an approval.
  # trustedAutomation:
  # - {user: "system:serviceaccount:cert-manager:cert-manager", may: [RotateSecrets]}

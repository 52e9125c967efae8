# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# One member of qa has to approve. In an emergency, an on-call engineer can promote a candidate
# without that approval. Another approver has to review this within two days. Until then, approvals
# cannot promote another candidate.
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
  breakGlass:
    # Bind the ClusterRoles countersign-release-approver and view to this group in each namespace, as ../people.yaml does.
    groups: [sre-oncall]
    reviewWithin: 48h

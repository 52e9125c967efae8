# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# The first policy of an installation. In namespace default, one person who did not change the
# Release must approve it. That person needs role countersign-release-approver there:
#
#   kubectl create rolebinding approvers -n default --clusterrole=countersign-release-approver --user=bob@example.com
#
# No user has this role at first, not even a cluster administrator. Other namespaces have no policy,
# so nothing is promoted there. Add them here, or create another policy. If several policies match a
# namespace, all of them apply (docs/user-guide/policies.md).
apiVersion: countersign.dev/v1alpha2
kind: ApprovalPolicy
metadata:
  name: default
spec:
  namespaces: [default]
  rules:
  - name: approver
    requiredApprovals: 1
    approvers: RBAC
    canVeto: true

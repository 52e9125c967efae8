# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# While this policy exists, the operator promotes nothing, even with all approvals or with
# break-glass. Users can still approve, reject and roll back. To end the change freeze:
#
#   kubectl delete approvalpolicy stop-the-line
apiVersion: countersign.dev/v1alpha2
kind: ApprovalPolicy
metadata:
  name: stop-the-line
spec:
  namespaces: ["*"]
  changeFreeze:
    reason: INC-4711, the payment provider is down

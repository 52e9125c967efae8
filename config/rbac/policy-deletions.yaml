# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# The webhook signs here who deletes an ApprovalPolicy, and the operator moves that name to the AuditRecord. Without this
# ConfigMap or without --webhook-client-ca, that user is unknown.
apiVersion: v1
kind: ConfigMap
metadata:
  namespace: countersign-system
  name: countersign-policy-deletions

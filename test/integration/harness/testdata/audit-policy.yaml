# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# The tests read only the requests of Countersign. All others would multiply the size of the audit log.
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules:
- level: Metadata
  users:
  - system:serviceaccount:countersign-system:countersign-operator
  - system:serviceaccount:countersign-system:countersign-webhook

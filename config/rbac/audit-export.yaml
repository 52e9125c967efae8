# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# kubectl countersign audit export --confirm writes here which AuditRecords an archive has. Without a bucket, the operator
# deletes only those.
apiVersion: v1
kind: ConfigMap
metadata:
  namespace: countersign-system
  name: countersign-audit-export
---
# Exports the audit trail, and confirms that the archive is kept. A false confirmation loses records, so no other role
# includes this one. Bind it with a ClusterRoleBinding.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: countersign-audit-archivist
rules:
- apiGroups: [countersign.dev]
  resources: [auditrecords]
  verbs: [get, list, watch]
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [countersign-audit-export]
  verbs: [get, patch]

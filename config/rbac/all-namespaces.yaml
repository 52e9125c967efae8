# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: countersign-operator-workloads
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: countersign-operator-workloads
subjects:
- kind: ServiceAccount
  namespace: countersign-system
  name: countersign-operator
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: countersign-webhook-workloads
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: countersign-webhook-workloads
subjects:
- kind: ServiceAccount
  namespace: countersign-system
  name: countersign-webhook

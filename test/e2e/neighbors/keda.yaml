# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# The ClusterRole comes from KEDA's module.
apiVersion: v1
kind: ServiceAccount
metadata: {name: keda-operator}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: keda-operator}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: keda-operator}
subjects: [{kind: ServiceAccount, namespace: keda, name: keda-operator}]

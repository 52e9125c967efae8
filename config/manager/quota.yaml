# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# GKE refuses Pods with a system PriorityClass, unless a quota of their namespace names that class.
# This one lets you choose such a class. Its limit is far above what the operator and the webhook need.
apiVersion: v1
kind: ResourceQuota
metadata:
  namespace: countersign-system
  name: countersign-critical-pods
spec:
  hard:
    pods: "100"
  scopeSelector:
    matchExpressions:
    - scopeName: PriorityClass
      operator: In
      values: [system-node-critical, system-cluster-critical]

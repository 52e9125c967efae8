# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Denies the system PriorityClasses in one namespace. Their Pods can preempt those of other tenants, and those of Countersign.
apiVersion: v1
kind: ResourceQuota
metadata:
  name: no-system-priority
spec:
  hard:
    pods: "0"
  scopeSelector:
    matchExpressions:
    - scopeName: PriorityClass
      operator: In
      values: [system-node-critical, system-cluster-critical]

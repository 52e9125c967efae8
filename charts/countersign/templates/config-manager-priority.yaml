{{- /* Generated from config/manager/priority.yaml. To change it, edit that file and run: make generate */}}
---
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Countersign takes no capacity from running Pods, and only the system classes can take its own.
# See https://kubernetes.io/docs/concepts/scheduling-eviction/pod-priority-preemption/.
#
# A system class always preempts, so an installation or an upgrade would evict applications on a full
# cluster. An admission policy must not deny the preemption of these Pods either: the scheduler retries
# without a pause, and keeps other Pods off the node in the meantime.
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  {{- with .Values.commonLabels }}
  labels: {{ toJson . }}
  {{- end }}
  name: countersign
value: 1000000000 # the highest that Kubernetes accepts
preemptionPolicy: Never
description: The operator and the webhook of Countersign.

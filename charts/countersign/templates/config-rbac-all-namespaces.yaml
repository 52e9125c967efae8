{{- /* Generated from config/rbac/all-namespaces.yaml. To change it, edit that file and run: make generate */}}
---
{{- if not .Values.watchNamespaces }}
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  {{- with .Values.commonLabels }}
  labels: {{ toJson . }}
  {{- end }}
  name: countersign-operator-workloads
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: countersign-operator-workloads
subjects:
- kind: ServiceAccount
  namespace: {{ .Release.Namespace }}
  name: countersign-operator
{{- end }}
---
{{- if not .Values.watchNamespaces }}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  {{- with .Values.commonLabels }}
  labels: {{ toJson . }}
  {{- end }}
  name: countersign-webhook-workloads
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: countersign-webhook-workloads
subjects:
- kind: ServiceAccount
  namespace: {{ .Release.Namespace }}
  name: countersign-webhook
{{- end }}

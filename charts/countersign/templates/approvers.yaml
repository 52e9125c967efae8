{{- /* Lets the groups of the first policy approve, and read the policies. */}}
{{- if and .Values.firstPolicy.enabled .Values.firstPolicy.groups }}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: countersign-approvers
  labels: {{ include "countersign.labels" (list $) }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: countersign-policy-viewer
subjects:
{{- range .Values.firstPolicy.groups }}
- apiGroup: rbac.authorization.k8s.io
  kind: Group
  name: {{ toJson . }}
{{- end }}
{{- range .Values.firstPolicy.namespaces }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  namespace: {{ . }}
  name: countersign-approvers
  labels: {{ include "countersign.labels" (list $) }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: countersign-release-approver
subjects:
{{- range $.Values.firstPolicy.groups }}
- apiGroup: rbac.authorization.k8s.io
  kind: Group
  name: {{ toJson . }}
{{- end }}
{{- end }}
{{- end }}

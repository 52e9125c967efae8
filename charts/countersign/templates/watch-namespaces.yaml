{{- /* In a namespace-scoped installation, these replace the ClusterRoleBindings of config/rbac/all-namespaces.yaml. */}}
{{- with .Values.watchNamespaces }}
{{- range $namespace := concat . (list $.Release.Namespace "countersign-probe") | uniq }}
{{- range $account := list "countersign-operator" "countersign-webhook" }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  namespace: {{ quote $namespace }}
  name: {{ $account }}-workloads
  labels: {{ include "countersign.labels" (list $ (dict "app.kubernetes.io/name" "countersign")) }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $account }}-workloads
subjects:
- kind: ServiceAccount
  namespace: {{ $.Release.Namespace }}
  name: {{ $account }}
{{- end }}
{{- end }}
{{- end }}

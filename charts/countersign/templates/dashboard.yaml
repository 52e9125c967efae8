{{- with .Values.dashboard }}
{{- if .enabled }}
apiVersion: v1
kind: ConfigMap
metadata:
  namespace: {{ $.Release.Namespace }}
  name: {{ include "countersign.fullname" $ }}-dashboard
  labels: {{ include "countersign.labels" (list $ .labels) }}
data:
  countersign.json: |
{{ $.Files.Get "files/dashboard.json" | trimSuffix "\n" | indent 4 }}
{{- end }}
{{- end }}

{{- with .Values.prometheusRule }}
{{- if .enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  namespace: {{ $.Release.Namespace }}
  name: {{ include "countersign.fullname" $ }}
  labels: {{ include "countersign.labels" (list $ .labels) }}
spec:
{{ $.Files.Get "files/alerts.yaml" | replace "countersign-system" $.Release.Namespace | replace "deployment/countersign-" (print "deployment/" (include "countersign.fullname" $) "-") }}
{{- end }}
{{- end }}

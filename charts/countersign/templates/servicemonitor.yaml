{{- /* The certificate is the webhook's, which is renewed with the same authority's name. */}}
{{- with .Values.serviceMonitor }}
{{- if .enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  namespace: {{ $.Release.Namespace }}
  name: {{ include "countersign.fullname" $ }}
  labels: {{ include "countersign.labels" (list $ .labels) }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: countersign
      app.kubernetes.io/component: metrics
  endpoints:
  - port: metrics
    scheme: https
    honorLabels: true # namespace is the Release's, and not the operator's
    {{- with .interval }}
    interval: {{ . }}
    {{- end }}
    bearerTokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token
    tlsConfig:
      serverName: countersign-webhook.{{ $.Release.Namespace }}.svc
      ca:
        secret:
          name: countersign-webhook-certificate
          key: ca.crt
{{- end }}
{{- end }}

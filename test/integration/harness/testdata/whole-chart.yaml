# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# The template of a chart in which each entry of the value "apps" is a Deployment with its Service.
{{- range $name, $app := .Values.apps }}
{{- if not $app.noService }}
---
apiVersion: v1
kind: Service
metadata: {name: {{ $name }}}
spec:
  type: {{ $app.type | default "ClusterIP" }}
  selector: {app: {{ $app.selects | default $name }}}
  ports: [{name: http, port: 80, targetPort: {{ $app.port | default 8080 }}}]
{{- end }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{ $app.labels | default dict | toJson }}
  annotations: {{ $app.annotations | default dict | toJson }}
spec:
  replicas: {{ dig "replicas" 1 $app }}
  minReadySeconds: {{ $app.minReadySeconds | default 0 }}
  strategy: {type: {{ $app.strategy | default "RollingUpdate" }}}
  selector: {matchLabels: {app: {{ $name }}}}
  template:
    metadata:
      labels: {{ merge (dict "app" $name "chart" "shop") ($app.podLabels | default dict) | toJson }}
      annotations: {{ $app.podAnnotations | default dict | toJson }}
    spec:
      volumes: {{ $app.volumes | default list | toJson }}
      containers:
      - name: app
        image: countersign.local/demoapp:{{ $.Values.tag }}
        envFrom: {{ $app.envFrom | default list | toJson }}
        ports: [{containerPort: {{ $app.port | default 8080 }}}]
        readinessProbe: {tcpSocket: {port: {{ $app.port | default 8080 }}}}
{{- end }}
{{- range .Values.objects }}
---
{{ tpl (toYaml .) $ }}
{{- end }}
{{- with .Values.release }}
---
apiVersion: countersign.dev/v1alpha2
kind: Release
metadata: {name: {{ $.Values.name | default "shop" }}}
{{- $colors := dict "workloads" (list (dict "name" "shop")) "services" (list (dict "name" "shop")) }}
spec: {{ merge . (dict "observationSeconds" 1) (ternary dict $colors (hasKey $.Values "noColors")) | toJson }}
{{- end }}

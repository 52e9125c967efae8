{{- /*
Copyright The Countersign Authors.
SPDX-License-Identifier: Apache-2.0
*/ -}}
apiVersion: countersign.dev/v1alpha2
kind: Release
metadata: {name: shop}
spec:
  workloads: [{name: shop}, {name: shop-api}]
  services: [{name: shop}, {name: shop-api}]
  {{- if .Values.revisionServices }}
  revisionServices: true
  {{- end }}
  checks:
    prePromotion:
    - {name: frontend, workload: shop, http: {port: http, path: /healthz}}
    - {name: api, workload: shop-api, http: {port: http, path: /healthz}}
  observationSeconds: {{ .Values.observationSeconds }}
  progressDeadlineSeconds: {{ .Values.progressDeadlineSeconds }}
{{- range $name, $env := .Values.workloads }}
{{- $needsAPI := and $.Values.frontendNeedsAPI (eq $name "shop") }}
---
apiVersion: v1
kind: Service
metadata: {name: {{ $name }}}
spec:
  selector: {app: {{ $name }}}
  ports: [{name: http, port: 80, targetPort: http}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ $name }}}
spec:
  selector:
    matchLabels: {app: {{ $name }}}
  template:
    metadata:
      labels: {app: {{ $name }}}
    spec:
      containers:
      - name: app
        image: countersign.local/demoapp:{{ $.Values.tag }}
        env:
        {{- range $key, $value := $env }}
        - {name: {{ $key }}, value: {{ $value | quote }}}
        {{- end }}
        ports: [{name: http, containerPort: 8080}]
        {{- if $needsAPI }}
        lifecycle: {preStop: {sleep: {seconds: 5}}}
        {{- end }}
        readinessProbe:
          httpGet: {path: {{ if $needsAPI }}/upstream{{ else }}/readyz{{ end }}, port: http}
          periodSeconds: 2
          timeoutSeconds: 5
{{- end }}

{{- /*
Copyright The Countersign Authors.
SPDX-License-Identifier: Apache-2.0
*/ -}}
apiVersion: v1
kind: Service
metadata:
  name: store
spec:
  selector: {app: store}
  ports: [{name: http, port: 80, targetPort: 8080}]
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: store
data: {BANNER: sale}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: store
spec:
  replicas: 2
  selector:
    matchLabels: {app: store}
  template:
    metadata:
      labels: {app: store}
    spec:
      securityContext: {runAsNonRoot: true, runAsUser: 65532, seccompProfile: {type: RuntimeDefault}}
      containers:
      - name: app
        image: {{ .Values.image | quote }}
        ports: [{containerPort: 8080}]
        envFrom: [{configMapRef: {name: store}}]
        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1}
        lifecycle: {preStop: {sleep: {seconds: 5}}}
        securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
{{- if .Values.countersign }}
---
apiVersion: countersign.dev/v1alpha2
kind: Release
metadata:
  name: store
spec:
  workloads: [{name: store}]
  services: [{name: store}]
  observationSeconds: 60
  checks:
    prePromotion: [{name: healthy, templateRef: {name: healthy}}]
    postPromotion: [{name: healthy, templateRef: {name: healthy}}]
{{- end }}

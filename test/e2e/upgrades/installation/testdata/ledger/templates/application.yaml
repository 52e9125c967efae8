{{- /*
Copyright The Countersign Authors.
SPDX-License-Identifier: Apache-2.0
*/ -}}
apiVersion: v1
kind: Service
metadata:
  name: ledger
  labels: {app.kubernetes.io/instance: "{{ .Release.Name }}"}
spec:
  ports: [{name: http, port: 80, targetPort: 8080}]
---
apiVersion: countersign.dev/v1alpha2
kind: Release
metadata:
  name: ledger
  labels: {app.kubernetes.io/instance: "{{ .Release.Name }}"}
spec:
  services: [{name: ledger}]
  observationSeconds: 1
  template:
    metadata:
      labels: {app: ledger}
    spec:
      containers:
      - name: app
        image: {{ .Values.image | quote }}
        readinessProbe: {tcpSocket: {port: 8080}}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: ledger-backup
  labels: {app.kubernetes.io/instance: "{{ .Release.Name }}"}
  annotations: {helm.sh/hook: "pre-install,pre-upgrade"}
spec:
  template:
    spec:
      restartPolicy: Never
      containers:
      - name: backup
        image: {{ .Values.image | quote }}
        args: [report]

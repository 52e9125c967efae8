{{- /*
Copyright The Countersign Authors.
SPDX-License-Identifier: Apache-2.0

The tutorial assumes a chart with a worker and a migration. stage.sh adds this file to the output of helm create.
*/ -}}
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop-mail}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: shop-mail}
  template:
    metadata:
      labels: {app.kubernetes.io/name: shop-mail}
    spec:
      containers:
      - name: mail
        image: "{{ .Values.image.repository }}:{{ .Values.image.tag }}"
        args: [work]
        securityContext: {{ toJson .Values.securityContext }}
{{- if .Values.migration.enabled }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: shop-migrate
  annotations: {helm.sh/hook: "pre-install,pre-upgrade", helm.sh/hook-delete-policy: hook-succeeded}
spec:
  template:
    spec:
      restartPolicy: Never
      containers:
      - name: migrate
        image: "{{ .Values.image.repository }}:{{ .Values.image.tag }}"
        command: [/app, migrate]
        securityContext: {{ toJson .Values.securityContext }}
{{- end }}

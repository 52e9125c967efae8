{{- /*
Copyright The Countersign Authors.
SPDX-License-Identifier: Apache-2.0
*/ -}}
apiVersion: v1
kind: ConfigMap
metadata: {name: shop}
data:
  JOURNAL: {{ .Values.journal | quote }}
---
apiVersion: v1
kind: Service
metadata: {name: shop}
spec:
  selector: {app: shop, component: web}
  ports: [{name: http, port: 80, targetPort: http}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  replicas: {{ .Values.replicas }}
  selector:
    matchLabels: {app: shop, component: web}
  template:
    metadata:
      labels: {app: shop, component: web}
    spec:
      containers:
      - ports: [{name: http, containerPort: 8080}]
        readinessProbe:
          httpGet: {path: /readyz, port: http}
          periodSeconds: 2
        {{- include "shop.container" . | nindent 8 }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop-mail}
spec:
  replicas: 1
  selector:
    matchLabels: {app: shop, component: mail}
  template:
    metadata:
      labels: {app: shop, component: mail}
    spec:
      containers:
      - args: [work]
        {{- include "shop.container" . | nindent 8 }}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: shop-report}
spec:
  schedule: "* * * * *"
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: Never
          containers:
          - args: [report]
            {{- include "shop.container" . | nindent 12 }}
{{- if and .Values.migration.enabled (not .Values.countersign.enabled) }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: shop-migrate
  annotations: {helm.sh/hook: "post-install,pre-upgrade"}
spec:
  template:
    spec:
      {{- include "shop.migration" . | nindent 6 }}
{{- end }}

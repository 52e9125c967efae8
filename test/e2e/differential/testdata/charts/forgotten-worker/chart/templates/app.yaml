apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  selector:
    matchLabels: {app: shop}
  template:
    metadata:
      labels: {app: shop}
    spec:
      containers:
      - name: shop
        image: "registry.example.com/shop:{{ .Values.tag }}"
        ports:
        - containerPort: 8080
---
apiVersion: v1
kind: Service
metadata: {name: shop}
spec:
  selector: {app: shop}
  ports:
  - port: 80
    targetPort: 8080
---
{{ if .Values.mail.enabled -}}
apiVersion: apps/v1
kind: Deployment
metadata: {name: mail}
spec:
  selector:
    matchLabels: {app: mail}
  template:
    metadata:
      labels: {app: mail}
    spec:
      containers:
      - name: mail
        image: "registry.example.com/mail:{{ .Values.tag }}"
        ports:
        - containerPort: 8080
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: digest}
spec:
  schedule: "0 0 29 2 *"
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: Never
          containers:
          - name: digest
            image: "registry.example.com/mail:{{ .Values.tag }}"
{{- end }}

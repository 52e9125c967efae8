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
        envFrom:
        - configMapRef: {name: mail}
{{- end }}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: mail}
data: {MODE: fast}

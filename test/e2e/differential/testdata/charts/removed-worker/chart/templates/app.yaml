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
{{ if .Values.sandbox.enabled -}}
apiVersion: apps/v1
kind: Deployment
metadata: {name: sandbox}
spec:
  selector:
    matchLabels: {app: sandbox}
  template:
    metadata:
      labels: {app: sandbox, component: worker} # init proposes InPlace for a worker
    spec:
      containers:
      - name: sandbox
        image: "registry.example.com/sandbox:{{ .Values.tag }}"
        ports:
        - containerPort: 8080
---
apiVersion: v1
kind: Service
metadata: {name: sandbox}
spec:
  selector: {app: sandbox}
  ports:
  - port: 80
    targetPort: 8080
{{- end }}

apiVersion: apps/v1
kind: Deployment
metadata: {name: "{{ .Values.fullnameOverride }}"}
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
metadata: {name: "{{ .Values.fullnameOverride }}"}
spec:
  selector: {app: shop}
  ports:
  - port: 80
    targetPort: 8080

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
apiVersion: batch/v1
kind: Job
metadata: {name: "migrate-{{ .Values.tag }}"}
spec:
  template:
    spec:
      restartPolicy: Never
      containers:
      - name: migrate
        image: "registry.example.com/shop:{{ .Values.tag }}"
        args: [migrate]

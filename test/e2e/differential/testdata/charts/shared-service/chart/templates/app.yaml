apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  selector:
    matchLabels: {app: shop}
  template:
    metadata:
      labels: {app: shop, metrics: "yes"}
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
apiVersion: apps/v1
kind: Deployment
metadata: {name: mail}
spec:
  selector:
    matchLabels: {app: mail}
  template:
    metadata:
      labels: {app: mail, metrics: "yes"}
    spec:
      containers:
      - name: mail
        image: "registry.example.com/mail:{{ .Values.tag }}"
        ports:
        - containerPort: 8080
---
apiVersion: v1
kind: Service
metadata: {name: metrics}
spec:
  selector: {metrics: "yes"}
  ports:
  - port: 80
    targetPort: 8080

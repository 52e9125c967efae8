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
apiVersion: apps/v1
kind: Deployment
metadata: {name: front}
spec:
  selector:
    matchLabels: {app: front}
  template:
    metadata:
      labels: {app: front, component: worker} # init proposes InPlace for a worker
    spec:
      containers:
      - name: front
        image: "registry.example.com/front:{{ .Values.tag }}"
        ports:
        - containerPort: {{ .Values.front.port }}
---
apiVersion: v1
kind: Service
metadata: {name: front}
spec:
  selector: {app: front}
  ports:
  - port: 80
    targetPort: {{ .Values.front.port }}

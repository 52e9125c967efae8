# An application with a configuration file, a dozen variables, a sidecar and a worker. The tests replace the words in capitals.
# The Release comes first. Adopted Pods would use the ConfigMap itself, so each change of it would add a warning.
apiVersion: countersign.dev/v1alpha2
kind: Release
metadata: {name: shop}
spec:
  workloads: [{name: shop}, {name: mail, strategy: InPlace}]
  services: [{name: shop}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: shop}
data:
  application.yaml: |
FILE
---
apiVersion: v1
kind: Secret
metadata: {name: shop-db}
stringData: {password: first-password}
---
apiVersion: v1
kind: Secret
metadata: {name: customer-export}
stringData: {token: another-password}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: shop}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: backoffice}
---
apiVersion: v1
kind: Service
metadata: {name: shop}
spec:
  selector: {app: shop}
  ports: [{port: 80, targetPort: http}]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
  annotations: {kubernetes.io/change-cause: "CAUSE"}
spec:
  selector: {matchLabels: {app: shop}}
  template:
    metadata:
      labels: {app: shop}
    spec:
      serviceAccountName: shop
      volumes: [{name: config, configMap: {name: shop}}]
      containers:
      - name: app
        image: registry.example.com/shop:VERSION
        ports: [{name: http, containerPort: 8080}]
        readinessProbe: {httpGet: {path: /ready, port: http}}
        resources: {limits: {memory: 256Mi}}
        volumeMounts: [{name: config, mountPath: /etc/shop}]
        env:
        - {name: LOG_LEVEL, value: info}
        - {name: DEBUG_ENDPOINTS, value: "false"}
        - {name: CURRENCY, value: EUR}
        - {name: LANGUAGES, value: "en,de"}
        - {name: CACHE_URL, value: "redis://cache:6379"}
        - {name: CACHE_SECONDS, value: "60"}
        - {name: FEATURE_WISHLIST, value: "off"}
        - {name: FEATURE_GIFT_CARDS, value: "off"}
        - {name: PAGE_SIZE, value: "20"}
        - {name: SUPPORT_EMAIL, value: help@example.com}
        - {name: DB_HOST, value: db}
        - {name: DB_PASSWORD, valueFrom: {secretKeyRef: {name: shop-db, key: password}}}
      - name: proxy
        image: registry.example.com/proxy:2.1
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: mail}
spec:
  selector: {matchLabels: {app: mail}}
  template:
    metadata:
      labels: {app: mail}
    spec:
      serviceAccountName: shop # of the worker
      containers:
      - name: mail
        image: registry.example.com/shop:VERSION
        args: [send-mail]
        env: [{name: BATCH_SIZE, value: "10"}]

# Three workloads. The test replaces the words in capitals.
apiVersion: v1
kind: ConfigMap
metadata: {name: settings}
data: {DB_POOL_SIZE: "POOL"}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: storefront}
spec:
  replicas: REPLICAS
  selector: {matchLabels: {app: storefront}}
  template:
    metadata: {labels: {app: storefront}}
    spec:
      containers:
      - {name: app, image: "registry.example.com/storefront:VERSION", ports: [{containerPort: 8080}], envFrom: [{configMapRef: {name: settings}}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: checkout-and-payment-orchestration-backend-for-frontend}
spec:
  selector: {matchLabels: {app: api}}
  template:
    metadata: {labels: {app: api}}
    spec:
      containers: [{name: app, image: "registry.example.com/api:VERSION", ports: [{containerPort: 8080}]}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: mail}
spec:
  selector: {matchLabels: {app: mail}}
  template:
    metadata: {labels: {app: mail}}
    spec:
      containers: [{name: app, image: "registry.example.com/mail:VERSION"}]
---
apiVersion: v1
kind: Service
metadata: {name: storefront}
spec: {selector: {app: storefront}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: v1
kind: Service
metadata: {name: checkout-and-payment-orchestration-backend-for-frontend}
spec: {selector: {app: api}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: countersign.dev/v1alpha2
kind: Release
metadata: {name: NAME}
spec:
  workloads: [{name: storefront}, {name: checkout-and-payment-orchestration-backend-for-frontend}, {name: mail, strategy: InPlace}]
  services: [{name: storefront}, {name: checkout-and-payment-orchestration-backend-for-frontend}]
  observationSeconds: 1

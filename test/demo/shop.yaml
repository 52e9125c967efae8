# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# The application of `make demo`: the frontend shop calls the backend api, and db stands for their database.
# Only the Release is specific to Countersign.
apiVersion: countersign.dev/v1alpha2
kind: Release
metadata: {namespace: shop, name: shop}
spec:
  workloads: [{name: shop}, {name: api}, {name: db, kind: StatefulSet}]
  services: [{name: shop}, {name: api}]
  revisionServices: true # each version of the frontend calls the backend of the same version
  observationSeconds: 20 # real applications need minutes
  checks:
    prePromotion:
    - {name: smoke, http: {path: /upstream, port: http}}
    postPromotion:
    - {name: live, http: {path: /healthz, port: http}, periodSeconds: 1, failureThreshold: 2}
---
apiVersion: v1
kind: Service
metadata: {namespace: shop, name: shop}
spec:
  selector: {app: shop}
  ports: [{name: http, port: 80, targetPort: http}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {namespace: shop, name: shop}
spec:
  replicas: 2
  selector:
    matchLabels: {app: shop}
  template:
    metadata:
      labels: {app: shop}
    spec:
      containers:
      - name: app
        image: countersign.local/demoapp:v1
        env:
        - {name: UPSTREAM, value: "http://api/"}
        ports: [{name: http, containerPort: 8080}]
        readinessProbe:
          httpGet:
            path: /readyz
            port: http
          periodSeconds: 1
---
apiVersion: v1
kind: Service
metadata: {namespace: shop, name: api}
spec:
  selector: {app: api}
  ports: [{name: http, port: 80, targetPort: http}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {namespace: shop, name: api}
spec:
  replicas: 1
  selector:
    matchLabels: {app: api}
  template:
    metadata:
      labels: {app: api}
    spec:
      containers:
      - name: app
        image: countersign.local/demoapp:v1
        ports: [{name: http, containerPort: 8080}]
        readinessProbe:
          httpGet:
            path: /readyz
            port: http
          periodSeconds: 1
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {namespace: shop, name: db}
spec:
  replicas: 1
  selector:
    matchLabels: {app: db}
  template:
    metadata:
      labels: {app: db}
    spec:
      containers:
      - name: db
        image: countersign.local/demoapp:v5 # the versions of the application do not change it
        ports: [{name: http, containerPort: 8080}]
        readinessProbe:
          httpGet:
            path: /readyz
            port: http
          periodSeconds: 1

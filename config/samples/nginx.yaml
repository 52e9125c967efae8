# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# A Service, a Release and a Deployment with a public image. `make try` applies them.
apiVersion: v1
kind: Service
metadata:
  namespace: shop
  name: shop
spec:
  selector:
    app: shop
  ports:
  - name: http
    port: 80
    targetPort: http
---
# The Release comes first, because a Deployment that no Release lists starts without approval.
apiVersion: countersign.dev/v1alpha2
kind: Release
metadata:
  namespace: shop
  name: shop
spec:
  workloads:
  - name: shop
  services:
  - name: shop
  observationSeconds: 20
  checks:
    prePromotion:
    - name: smoke
      http:
        path: /
        port: http
        statuses: ["200-299"]
    postPromotion:
    - name: live
      http:
        path: /
        port: http
        statuses: ["200-299"]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  namespace: shop
  name: shop
spec:
  replicas: 2
  selector:
    matchLabels:
      app: shop
  template:
    metadata:
      labels:
        app: shop
    spec:
      containers:
      - name: app
        image: nginx:1.28
        ports:
        - name: http
          containerPort: 80
        readinessProbe:
          httpGet:
            path: /
            port: http
          periodSeconds: 2

# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# A Service and a Release with a public image. `make try` applies them.
apiVersion: v1
kind: Service
metadata:
  namespace: shop
  name: shop
spec:
  ports:
  - name: http
    port: 80
    targetPort: http
---
apiVersion: countersign.dev/v1alpha2
kind: Release
metadata:
  namespace: shop
  name: shop
spec:
  replicas: 2
  services:
  - name: shop
  observationSeconds: 20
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

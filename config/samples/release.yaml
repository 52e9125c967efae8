# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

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
  # How long the operator observes a new revision after the switch. Real applications need minutes.
  # The default is 600.
  observationSeconds: 20
  checks:
    prePromotion:
    - name: smoke
      http:
        path: /healthz
        port: http
        statuses: ["200-299"]
    postPromotion:
    - name: live
      periodSeconds: 1
      failureThreshold: 2
      http:
        path: /healthz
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
        image: countersign.local/demoapp:v1
        imagePullPolicy: IfNotPresent
        ports:
        - name: http
          containerPort: 8080
        readinessProbe:
          httpGet:
            path: /readyz
            port: http
          periodSeconds: 1

# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

apiVersion: countersign.dev/v1alpha2
kind: Release
metadata:
  namespace: shop
  name: orders
spec:
  replicas: 3
  services:
  - name: orders
  template:
    metadata:
      labels:
        app: orders
    spec:
      containers:
      - name: app
        image: registry.example/orders:1.4.0
        ports:
        - name: https
          containerPort: 8443
        - name: grpc
          containerPort: 9090
        - name: metrics
          containerPort: 9464
  checks:
    prePromotion:
    # Each Pod of the candidate must respond as expected over HTTPS, three times in a row.
    - name: smoke
      initialDelaySeconds: 5
      successThreshold: 3
      http:
        port: https
        path: /healthz?deep=1
        httpHeaders:
        - name: Host
          value: orders.example
        statuses: ["200"]
        bodyMatches: '"database": *"(up|read-only)"'
        tls:
          serverName: orders.shop.svc
          ca:
            kind: ConfigMap
            name: service-ca
    - name: api
      timeoutSeconds: 2
      grpc:
        port: grpc
        service: orders.v1.Orders
    - name: metrics
      tcp:
        port: metrics
    # Your own Job. Environment variables contain the addresses of the candidate's Pods.
    - name: e2e
      job:
        timeoutSeconds: 120
        template:
          spec:
            containers:
            - name: test
              image: registry.example/orders-e2e:1.4.0
              args: ["--hosts=$(COUNTERSIGN_ADDRESSES)", "--port=8443"]
    postPromotion:
    - name: live
      periodSeconds: 2
      failureThreshold: 2
      grpc:
        port: grpc
    # Less than 1% of the requests to the active Pods may fail.
    - name: errors
      initialDelaySeconds: 60
      periodSeconds: 30
      timeoutSeconds: 10
      failureThreshold: 2
      prometheus:
        address: http://prometheus.monitoring.svc:9090
        query: >-
          sum(rate(http_requests_total{namespace="${namespace}",pod=~"${pods}",code=~"5.."}[5m]) or vector(0))
          / sum(rate(http_requests_total{namespace="${namespace}",pod=~"${pods}"}[5m]))
        max: "0.01"
  observationSeconds: 900

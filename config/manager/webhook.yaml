# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# The webhook. All replicas serve requests. Its own account can read keys and write nothing.
apiVersion: apps/v1
kind: Deployment
metadata:
  namespace: countersign-system
  name: countersign-webhook
  labels:
    app.kubernetes.io/name: countersign
    app.kubernetes.io/component: webhook
spec:
  replicas: 2
  strategy:
    rollingUpdate:
      maxUnavailable: 50% # frees capacity on a full cluster; a single Pod keeps running until its replacement is ready
  selector:
    matchLabels:
      app.kubernetes.io/name: countersign
      app.kubernetes.io/component: webhook
  template:
    metadata:
      labels:
        app.kubernetes.io/name: countersign
        app.kubernetes.io/component: webhook
    spec:
      serviceAccountName: countersign-webhook
      priorityClassName: countersign
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: DoNotSchedule # the replicas share a node only if no other node accepts them
        nodeTaintsPolicy: Honor
        matchLabelKeys: [pod-template-hash] # otherwise the old Pods of an upgrade push the new ones onto one node
        labelSelector:
          matchLabels:
            app.kubernetes.io/name: countersign
            app.kubernetes.io/component: webhook
      containers:
      - name: webhook
        image: countersign.local/operator:v0.6.0
        args:
        - --controller=false
        - --namespace=$(NAMESPACE)
        - --health-probe-bind-address=:8081
        - --webhook-port=9443
        - --memory-limit=$(MEMORY_LIMIT)
        - --metrics-bind-address=:8443
        env:
        - name: NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        - name: MEMORY_LIMIT
          valueFrom:
            resourceFieldRef:
              resource: limits.memory
        ports:
        - name: webhook
          containerPort: 9443
        - name: health
          containerPort: 8081
        - name: metrics
          containerPort: 8443
        terminationMessagePolicy: FallbackToLogsOnError # kubectl describe shows why the process did not start
        livenessProbe:
          httpGet:
            path: /healthz
            port: health
          initialDelaySeconds: 10
          timeoutSeconds: 10 # a restart does not help a process that waits for CPU
        readinessProbe:
          httpGet:
            path: /readyz
            port: health
          periodSeconds: 2
        # The webhook reviews at most 4 large requests at a time, and limits their decoded size
        # (controllers/webhook/limiter.go). Clients with incomplete requests need up to 60 MiB:
        # 64 connections on each of 3 ports (internal/server/serve).
        resources:
          requests:
            cpu: 250m
            memory: 64Mi
          limits:
            memory: 256Mi
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
      terminationGracePeriodSeconds: 30
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  namespace: countersign-system
  name: countersign-webhook
spec:
  minAvailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: countersign
      app.kubernetes.io/component: webhook

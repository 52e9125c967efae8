# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# The operator. One replica is the leader. It reconciles Releases, manages keys and certificates,
# and runs the self-test of the admission policies. It does not serve the webhook.
apiVersion: apps/v1
kind: Deployment
metadata:
  namespace: countersign-system
  name: countersign-operator
  labels:
    app.kubernetes.io/name: countersign
    app.kubernetes.io/component: operator
spec:
  replicas: 2
  strategy:
    rollingUpdate:
      maxUnavailable: 50% # frees capacity on a full cluster; a single Pod keeps running until its replacement is ready
  selector:
    matchLabels:
      app.kubernetes.io/name: countersign
      app.kubernetes.io/component: operator
  template:
    metadata:
      labels:
        app.kubernetes.io/name: countersign
        app.kubernetes.io/component: operator
    spec:
      serviceAccountName: countersign-operator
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
            app.kubernetes.io/component: operator
      containers:
      - name: operator
        image: countersign.local/operator:v0.6.0
        args:
        - --webhook=false
        - --namespace=$(NAMESPACE)
        - --leader-elect=true
        - --leader-identity=$(POD_NAME)_$(POD_UID)
        - --health-probe-bind-address=:8081
        - --memory-limit=$(MEMORY_LIMIT)
        - --metrics-bind-address=:8443
        env:
        - name: NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: POD_UID
          valueFrom:
            fieldRef:
              fieldPath: metadata.uid
        - name: MEMORY_LIMIT
          valueFrom:
            resourceFieldRef:
              resource: limits.memory
        ports:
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
  name: countersign-operator
spec:
  minAvailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: countersign
      app.kubernetes.io/component: operator

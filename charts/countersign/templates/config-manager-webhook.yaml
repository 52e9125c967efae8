{{- /* Generated from config/manager/webhook.yaml. To change it, edit that file and run: make generate */}}
---
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# The webhook. All replicas serve requests. Its own account can read keys and write nothing.
apiVersion: apps/v1
kind: Deployment
metadata:
  namespace: {{ .Release.Namespace }}
  name: {{ include "countersign.fullname" . }}-webhook
  labels:
    app.kubernetes.io/name: countersign
    app.kubernetes.io/component: webhook
    {{- with .Values.commonLabels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  replicas: {{ .Values.webhook.replicas }}
  strategy:
    rollingUpdate:
      maxUnavailable: 50% # frees capacity on a full cluster; a single Pod keeps running until its replacement is ready
  selector:
    matchLabels:
      app.kubernetes.io/name: countersign
      app.kubernetes.io/component: webhook
  template:
    metadata:
      labels: {{ include "countersign.labels" (list $ .Values.webhook.podLabels (dict "app.kubernetes.io/name" "countersign" "app.kubernetes.io/component" "webhook")) }}
      {{- with .Values.webhook.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      serviceAccountName: countersign-webhook
      {{- if .Values.webhook.hostNetwork }}
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
      {{- toYaml . | nindent 6 }}
      {{- end }}
      securityContext: {{ toJson .Values.webhook.podSecurityContext }}
      {{- with .Values.webhook.topologySpreadConstraints }}
      topologySpreadConstraints: {{ toJson . }}
      {{- else }}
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
      {{- end }}
      containers:
      - name: webhook
        image: {{ include "countersign.image" . }}
        {{- with .Values.image.pullPolicy }}
        imagePullPolicy: {{ . }}
        {{- end }}
        args:
        - --controller=false
        - --namespace=$(NAMESPACE)
        - --health-probe-bind-address=:8081
        - --webhook-port={{ .Values.webhook.port }}
        - --memory-limit=$(MEMORY_LIMIT)
        {{- with .Values.logLevel }}
        - --zap-log-level={{ . }}
        {{- end }}
        {{- if or .Values.platform .Values.logins .Values.trustImpersonation }}
        - '--logins={{ include "countersign.logins" . }}'
        {{- end }}
        {{- if or .Values.platform .Values.people }}
        - '--people={{ include "countersign.people" . }}'
        {{- end }}
        {{- with .Values.automation }}
        - '--automation={{ . }}'
        {{- end }}
        {{- if .Values.web.enabled }}
        - --web-url={{ .Values.web.url }}
        {{- end }}
        {{- with .Values.watchNamespaces }}
        - --watch-namespaces={{ join "," . }}
        {{- end }}
        {{- range .Values.webhook.extraArgs }}
        - {{ quote . }}
        {{- end }}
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
        {{- range .Values.webhook.extraEnv }}
        - {{ toJson . }}
        {{- end }}
        ports:
        - name: webhook
          containerPort: {{ .Values.webhook.port }}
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
          {{- toYaml .Values.webhook.resources | nindent 10 }}
        securityContext: {{ toJson .Values.webhook.containerSecurityContext }}
        {{- with .Values.webhook.extraVolumeMounts }}
        volumeMounts: {{ toJson . }}
        {{- end }}
      {{- with .Values.webhook.extraVolumes }}
      volumes: {{ toJson . }}
      {{- end }}
      terminationGracePeriodSeconds: 30
      {{- with .Values.webhook.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.webhook.tolerations }}
      tolerations:
      {{- toYaml . | nindent 6 }}
      {{- end }}
      {{- with .Values.webhook.affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
---
{{- if .Values.podDisruptionBudget.enabled }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- with .Values.commonLabels }}
  labels: {{ toJson . }}
  {{- end }}
  namespace: {{ .Release.Namespace }}
  name: {{ include "countersign.fullname" . }}-webhook
spec:
  minAvailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: countersign
      app.kubernetes.io/component: webhook
{{- end }}

{{- /* Generated from config/manager/operator.yaml. To change it, edit that file and run: make generate */}}
---
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# The operator. One replica is the leader. It reconciles Releases, manages keys and certificates,
# and runs the self-test of the admission policies. It does not serve the webhook.
apiVersion: apps/v1
kind: Deployment
metadata:
  namespace: {{ .Release.Namespace }}
  name: {{ include "countersign.fullname" . }}-operator
  labels:
    app.kubernetes.io/name: countersign
    app.kubernetes.io/component: operator
    {{- with .Values.commonLabels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  replicas: {{ .Values.operator.replicas }}
  strategy:
    rollingUpdate:
      maxUnavailable: 50% # frees capacity on a full cluster; a single Pod keeps running until its replacement is ready
  selector:
    matchLabels:
      app.kubernetes.io/name: countersign
      app.kubernetes.io/component: operator
  template:
    metadata:
      labels: {{ include "countersign.labels" (list $ .Values.operator.podLabels (dict "app.kubernetes.io/name" "countersign" "app.kubernetes.io/component" "operator")) }}
      {{- with .Values.operator.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      serviceAccountName: countersign-operator
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
      {{- toYaml . | nindent 6 }}
      {{- end }}
      securityContext: {{ toJson .Values.operator.podSecurityContext }}
      {{- with .Values.operator.topologySpreadConstraints }}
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
            app.kubernetes.io/component: operator
      {{- end }}
      containers:
      - name: operator
        image: {{ include "countersign.image" . }}
        {{- with .Values.image.pullPolicy }}
        imagePullPolicy: {{ . }}
        {{- end }}
        args:
        - --webhook=false
        - --namespace=$(NAMESPACE)
        - --leader-elect=true
        - --leader-identity=$(POD_NAME)_$(POD_UID)
        - --health-probe-bind-address=:8081
        - --memory-limit=$(MEMORY_LIMIT)
        - --metrics-bind-address=:8443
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
        {{- with .Values.operator.keyAge }}
        - --key-age={{ . }}
        {{- end }}
        {{- with .Values.operator.workers }}
        - --workers={{ . }}
        {{- end }}
        {{- if eq (toString .Values.operator.registryLookups) "false" }}
        - --registry-lookups=false
        {{- end }}
        {{- with .Values.operator.qps }}
        - --kube-api-qps={{ . }}
        {{- end }}
        {{- with .Values.operator.keyOverlap }}
        - --key-overlap={{ . }}
        {{- end }}
        {{- with .Values.audit.bucket }}
        - --audit-bucket={{ . }}
        {{- end }}
        {{- with .Values.audit.maxSize }}
        - --audit-max-size={{ . }}
        {{- end }}
        {{- if .Values.audit.dropUnsaved }}
        - --audit-drop-unsaved
        {{- end }}
        {{- with .Values.traces.endpoint }}
        - --traces-endpoint={{ . }}
        {{- end }}
        {{- $chat := or .Values.chat.channels .Values.chat.secret }}
        {{- if $chat }}
        - --chat-file=/etc/countersign/chat/channels.yaml
        {{- end }}
        {{- with .Values.notifications }}
        {{- if .url }}
        - --notify-url={{ .url }}
        - --notify-key-file=/etc/countersign/notifications/key
        {{- if .ca }}
        - --notify-ca-file=/etc/countersign/notifications/ca.crt
        {{- end }}
        {{- with .reasons }}
        - --notify-reasons={{ join "," . }}
        {{- end }}
        {{- with .retryFor }}
        - --notify-retry-for={{ . }}
        {{- end }}
        {{- end }}
        {{- end }}
        {{- range .Values.operator.extraArgs }}
        - {{ quote . }}
        {{- end }}
        {{- with .Values.audit.secret }}
        envFrom:
        - secretRef: {name: {{ quote . }}, optional: true}
        {{- end }}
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
        {{- range .Values.operator.extraEnv }}
        - {{ toJson . }}
        {{- end }}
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
          {{- toYaml .Values.operator.resources | nindent 10 }}
        securityContext: {{ toJson .Values.operator.containerSecurityContext }}
        {{- if or .Values.notifications.url $chat .Values.operator.extraVolumeMounts }}
        volumeMounts:
        {{- if $chat }}
        - {name: chat, mountPath: /etc/countersign/chat, readOnly: true}
        {{- end }}
        {{- if .Values.notifications.url }}
        - {name: notifications, mountPath: /etc/countersign/notifications, readOnly: true}
        {{- end }}
        {{- range .Values.operator.extraVolumeMounts }}
        - {{ toJson . }}
        {{- end }}
        {{- end }}
      {{- if or .Values.notifications.url $chat .Values.operator.extraVolumes }}
      volumes:
      {{- if $chat }}
      - {name: chat, secret: {secretName: {{ quote (.Values.chat.secret | default "countersign-chat") }}}}
      {{- end }}
      {{- if .Values.notifications.url }}
      - {name: notifications, secret: {secretName: {{ quote .Values.notifications.secret }}}}
      {{- end }}
      {{- range .Values.operator.extraVolumes }}
      - {{ toJson . }}
      {{- end }}
      {{- end }}
      terminationGracePeriodSeconds: 30
      {{- with .Values.operator.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.operator.tolerations }}
      tolerations:
      {{- toYaml . | nindent 6 }}
      {{- end }}
      {{- with .Values.operator.affinity }}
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
  name: {{ include "countersign.fullname" . }}-operator
spec:
  minAvailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: countersign
      app.kubernetes.io/component: operator
{{- end }}

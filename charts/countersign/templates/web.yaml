{{- /* The web UI. Its ServiceAccount has no roles, and its Pods have no token. */}}
{{- define "countersign.web" }}{app.kubernetes.io/name: countersign-web}{{ end }}
{{- $name := include "countersign.web" . | fromYaml }}
{{- with .Values.web }}
{{- if .enabled }}
apiVersion: v1
kind: ServiceAccount
metadata:
  namespace: {{ $.Release.Namespace }}
  name: {{ include "countersign.fullname" $ }}-web
  labels: {{ include "countersign.labels" (list $ $name) }}
  {{- with .serviceAccount.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
automountServiceAccountToken: false
---
apiVersion: apps/v1
kind: Deployment
metadata:
  namespace: {{ $.Release.Namespace }}
  name: {{ include "countersign.fullname" $ }}-web
  labels: {{ include "countersign.labels" (list $ $name) }}
spec:
  replicas: {{ .replicas }}
  selector:
    matchLabels: {{ include "countersign.web" . }}
  template:
    metadata:
      labels: {{ include "countersign.labels" (list $ .podLabels $name) }}
      {{- with .podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      serviceAccountName: {{ include "countersign.fullname" $ }}-web
      automountServiceAccountToken: false
      {{- range $field, $value := dict "imagePullSecrets" $.Values.imagePullSecrets "nodeSelector" .nodeSelector "tolerations" .tolerations }}
      {{- with $value }}
      {{ $field }}: {{ toJson . }}
      {{- end }}
      {{- end }}
      securityContext: {{ toJson .podSecurityContext }}
      {{- with .topologySpreadConstraints }}
      topologySpreadConstraints: {{ toJson . }}
      {{- else }}
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: DoNotSchedule
        nodeTaintsPolicy: Honor
        matchLabelKeys: [pod-template-hash]
        labelSelector:
          matchLabels: {{ include "countersign.web" . }}
      {{- end }}
      containers:
      - name: web
        image: {{ include "countersign.image" $ }}
        {{- with $.Values.image.pullPolicy }}
        imagePullPolicy: {{ . }}
        {{- end }}
        command: [/web]
        args:
        - --url={{ required "web.enabled requires web.url, for example https://countersign.example.com" .url }}
        - --issuer={{ required "web.enabled requires web.issuer (docs/operations/web-ui.md)" .issuer }}
        - {{ print "--client-id=" (required "web.enabled requires web.clientID (docs/operations/web-ui.md)" .clientID) | quote }}
        - {{ print "--scopes=" (join " " .scopes) | quote }}
        - --access-token={{ .accessToken }}
        - {{ print "--cluster-name=" .clusterName | quote }}
        - --namespaces={{ join " " (.namespaces | default $.Values.watchNamespaces | default $.Values.firstPolicy.namespaces) }}
        - --namespace={{ $.Release.Namespace }}
        - '--logins={{ include "countersign.logins" $ }}'
        - '--people={{ include "countersign.people" $ }}'
        - '--automation={{ $.Values.automation }}'
        - --memory-limit=$(MEMORY_LIMIT)
        {{- range .extraArgs }}
        - {{ quote . }}
        {{- end }}
        env:
        - name: MEMORY_LIMIT
          valueFrom:
            resourceFieldRef: {resource: limits.memory}
        {{- range .extraEnv }}
        - {{ toJson . }}
        {{- end }}
        ports:
        - {name: http, containerPort: 8080}
        - {name: health, containerPort: 8081}
        livenessProbe:
          httpGet: {path: /healthz, port: health}
          timeoutSeconds: 10
        readinessProbe:
          httpGet: {path: /healthz, port: health}
          periodSeconds: 2
        lifecycle:
          preStop:
            sleep: {seconds: 5} # until the Ingress controller stops sending requests
        resources: {{ toJson .resources }}
        securityContext: {{ toJson .containerSecurityContext }}
        volumeMounts:
        - {name: secrets, mountPath: /etc/countersign/web, readOnly: true}
        - {name: cluster, mountPath: /etc/countersign/cluster, readOnly: true}
        {{- range .extraVolumeMounts }}
        - {{ toJson . }}
        {{- end }}
      volumes:
      - name: secrets
        secret: {secretName: {{ quote .secret }}}
      - name: cluster
        configMap: {name: kube-root-ca.crt}
      {{- range .extraVolumes }}
      - {{ toJson . }}
      {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  namespace: {{ $.Release.Namespace }}
  name: {{ include "countersign.fullname" $ }}-web
  labels: {{ include "countersign.labels" (list $ $name) }}
spec:
  selector: {{ include "countersign.web" . }}
  ports:
  - {name: http, port: 80, targetPort: http}
{{- if .ingress.enabled }}
{{- $host := (urlParse .url).host | splitList ":" | first }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  namespace: {{ $.Release.Namespace }}
  name: {{ include "countersign.fullname" $ }}-web
  labels: {{ include "countersign.labels" (list $ $name) }}
  {{- with .ingress.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  {{- with .ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  tls:
  - hosts: [{{ quote $host }}]
    {{- with .ingress.tlsSecretName }}
    secretName: {{ quote . }}
    {{- end }}
  rules:
  - host: {{ quote $host }}
    http:
      paths:
      - path: /
        pathType: Prefix
        backend:
          service:
            name: {{ include "countersign.fullname" $ }}-web
            port: {name: http}
{{- end }}
{{- if $.Values.podDisruptionBudget.enabled }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  namespace: {{ $.Release.Namespace }}
  name: {{ include "countersign.fullname" $ }}-web
  labels: {{ include "countersign.labels" (list $ $name) }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "countersign.web" . }}
{{- end }}
{{- if $.Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  namespace: {{ $.Release.Namespace }}
  name: {{ include "countersign.fullname" $ }}-web
  labels: {{ include "countersign.labels" (list $ $name) }}
spec:
  podSelector:
    matchLabels: {{ include "countersign.web" . }}
  policyTypes: [Ingress]
  ingress:
  {{- range $port, $from := dict "http" .ingressNamespaces "health" $.Values.networkPolicy.metricsNamespaces }}
  - ports: [{port: {{ $port }}, protocol: TCP}]
    {{- with $from }}
    from:
    - namespaceSelector:
        matchExpressions:
        - {key: kubernetes.io/metadata.name, operator: In, values: {{ toJson . }}}
    {{- end }}
  {{- end }}
{{- end }}
{{- if $.Values.serviceMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  namespace: {{ $.Release.Namespace }}
  name: {{ include "countersign.fullname" $ }}-web
  labels: {{ include "countersign.labels" (list $ $.Values.serviceMonitor.labels) }}
spec:
  selector:
    matchLabels: {{ include "countersign.web" . }}
  podMetricsEndpoints:
  - port: health
{{- end }}
{{- end }}
{{- end }}

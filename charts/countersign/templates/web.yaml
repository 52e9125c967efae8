{{- /* The web pages. Their account has no roles, and their Pods have no token. */}}
{{- define "countersign.web" }}{app.kubernetes.io/name: countersign-web}{{ end }}
{{- $name := include "countersign.web" . | fromYaml }}
{{- with .Values.web }}
{{- if .enabled }}
apiVersion: v1
kind: ServiceAccount
metadata:
  namespace: {{ $.Release.Namespace }}
  name: countersign-web
  labels: {{ include "countersign.labels" (list $ $name) }}
  annotations: {{ toJson .serviceAccount.annotations }}
automountServiceAccountToken: false
---
apiVersion: apps/v1
kind: Deployment
metadata:
  namespace: {{ $.Release.Namespace }}
  name: countersign-web
  labels: {{ include "countersign.labels" (list $ $name) }}
spec:
  replicas: {{ .replicas }}
  selector:
    matchLabels: {{ include "countersign.web" . }}
  template:
    metadata:
      labels: {{ include "countersign.labels" (list $ .podLabels $name) }}
      annotations: {{ toJson .podAnnotations }}
    spec:
      serviceAccountName: countersign-web
      automountServiceAccountToken: false
      imagePullSecrets: {{ toJson $.Values.imagePullSecrets }}
      nodeSelector: {{ toJson .nodeSelector }}
      tolerations: {{ toJson .tolerations }}
      securityContext: {{ toJson .podSecurityContext }}
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: DoNotSchedule
        nodeTaintsPolicy: Honor
        matchLabelKeys: [pod-template-hash]
        labelSelector:
          matchLabels: {{ include "countersign.web" . }}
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
        - --namespaces={{ join " " (.namespaces | default $.Values.firstPolicy.namespaces) }}
        - --namespace={{ $.Release.Namespace }}
        - '--logins={{ include "countersign.logins" $ }}'
        - '--people={{ include "countersign.people" $ }}'
        - '--programs={{ $.Values.programs }}'
        - --memory-limit=$(MEMORY_LIMIT)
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
      volumes:
      - name: secrets
        secret: {secretName: {{ quote .secret }}}
      - name: cluster
        configMap: {name: kube-root-ca.crt}
---
apiVersion: v1
kind: Service
metadata:
  namespace: {{ $.Release.Namespace }}
  name: countersign-web
  labels: {{ include "countersign.labels" (list $ $name) }}
spec:
  selector: {{ include "countersign.web" . }}
  ports:
  - {name: http, port: 80, targetPort: http}
{{- if $.Values.podDisruptionBudget.create }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  namespace: {{ $.Release.Namespace }}
  name: countersign-web
  labels: {{ include "countersign.labels" (list $ $name) }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "countersign.web" . }}
{{- end }}
{{- if $.Values.networkPolicy.create }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  namespace: {{ $.Release.Namespace }}
  name: countersign-web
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
{{- if $.Values.serviceMonitor.create }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  namespace: {{ $.Release.Namespace }}
  name: countersign-web
  labels: {{ include "countersign.labels" (list $ $.Values.serviceMonitor.labels) }}
spec:
  selector:
    matchLabels: {{ include "countersign.web" . }}
  podMetricsEndpoints:
  - port: health
{{- end }}
{{- end }}
{{- end }}

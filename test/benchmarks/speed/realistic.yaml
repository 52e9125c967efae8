# The Pod template of `--realistic`. It has the fields that the chart of a web application usually sets.
metadata:
  labels:
    app: NAME
    app.kubernetes.io/name: NAME
    app.kubernetes.io/instance: NAME
    app.kubernetes.io/component: server
    app.kubernetes.io/part-of: shop
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: shop-1.4.2
  annotations:
    checksum/config: 5b1f0c7e9a3d48e2b6c4f8a01d7e3b95c2a6f4d8e0b1937a5c3e7f9d2b4a6c80
    prometheus.io/scrape: "true"
    prometheus.io/port: "9090"
spec:
  automountServiceAccountToken: false
  terminationGracePeriodSeconds: 45
  securityContext: {runAsNonRoot: true, runAsUser: 1001, runAsGroup: 1001, fsGroup: 1001, seccompProfile: {type: RuntimeDefault}}
  nodeSelector: {kubernetes.io/os: linux}
  tolerations:
  - {key: dedicated, operator: Equal, value: web, effect: NoSchedule}
  affinity:
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 1
        podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: NAME}}}
  topologySpreadConstraints:
  - {maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: NAME}}}
  containers:
  - name: app
    image: IMAGE
    imagePullPolicy: IfNotPresent
    args: [serve, --config=/etc/shop/config.yaml]
    ports:
    - {name: http, containerPort: 8080, protocol: TCP}
    env:
    - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
    - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
    - {name: GOMEMLIMIT, valueFrom: {resourceFieldRef: {resource: limits.memory}}}
    - {name: LOG_LEVEL, value: info}
    - {name: LOG_FORMAT, value: json}
    - {name: DATABASE_HOST, value: postgres.data.svc}
    - {name: DATABASE_NAME, value: shop}
    - {name: CACHE_URL, value: "redis://cache.data.svc:6379"}
    - {name: OTEL_SERVICE_NAME, value: NAME}
    - {name: OTEL_EXPORTER_OTLP_ENDPOINT, value: "http://collector.monitoring.svc:4318"}
    resources:
      requests: {cpu: 50m, memory: 128Mi}
      limits: {memory: 256Mi}
    startupProbe: {httpGet: {path: /healthz, port: http}, periodSeconds: 2, failureThreshold: 30}
    livenessProbe: {httpGet: {path: /healthz, port: http}, periodSeconds: 10, timeoutSeconds: 2}
    readinessProbe: {httpGet: {path: /readyz, port: http}, periodSeconds: 5, timeoutSeconds: 2}
    lifecycle: {preStop: {sleep: {seconds: 5}}}
    securityContext: &restricted {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
    volumeMounts:
    - {name: config, mountPath: /etc/shop, readOnly: true}
    - {name: tmp, mountPath: /tmp}
  - name: metrics
    image: IMAGE
    args: [export, --listen=:9090]
    ports:
    - {name: metrics, containerPort: 9090, protocol: TCP}
    resources:
      requests: {cpu: 10m, memory: 32Mi}
      limits: {memory: 64Mi}
    securityContext: *restricted
  volumes:
  - {name: config, configMap: {name: NAME}}
  - {name: tmp, emptyDir: {sizeLimit: 64Mi}}

# Rendered manifests that omit every default of the CRD and of the API server.
apiVersion: v1
kind: ConfigMap
metadata: {name: settings}
data: {tax: "19"}
binaryData: {logo: AAEC}
---
apiVersion: v1
kind: Service
metadata: {name: shop}
spec:
  ports: [{name: web, port: 8080}, {name: http, port: 80, targetPort: 8080}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  selector: {matchLabels: {app: shop}}
  template:
    metadata:
      creationTimestamp: null
      labels: {app: shop}
      annotations: {}
    spec:
      serviceAccountName: default
      securityContext: {sysctls: []}
      affinity: {}
      tolerations: []
      containers:
      - name: app
        image: countersign.local/demoapp:v1@sha256:1111111111111111111111111111111111111111111111111111111111111111
        ports: [{name: http, containerPort: 8080}]
        envFrom: [{configMapRef: {name: settings}}, {secretRef: {name: password}}]
        env:
        - {name: EMPTY, value: ""}
        - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: CPU, valueFrom: {resourceFieldRef: {resource: limits.cpu}}}
        resources: {requests: {cpu: 0.0001}, limits: {cpu: 0.5, memory: 1024Mi}}
        readinessProbe: {tcpSocket: {port: http}}
        livenessProbe: {grpc: {port: 8080}, periodSeconds: 10}
        startupProbe: {httpGet: {port: http}, failureThreshold: 30}
        lifecycle: {preStop: {httpGet: {port: http}}}
      volumes:
      - {name: scratch}
      - {name: settings, configMap: {name: settings}}
      - {name: password, secret: {secretName: password}}
      - {name: labels, downwardAPI: {items: [{path: labels, fieldRef: {fieldPath: metadata.labels}}]}}
      - {name: token, projected: {sources: [{serviceAccountToken: {path: token}}]}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop-mail}
spec:
  selector: {matchLabels: {app: mail}}
  strategy: {rollingUpdate: {maxSurge: 1}}
  template:
    metadata: {labels: {app: mail}}
    spec:
      serviceAccount: default
      containers:
      - {name: mail, image: "countersign.local/demoapp:latest@sha256:1111111111111111111111111111111111111111111111111111111111111111"}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: shop-purge}
spec:
  schedule: 0 0 29 2 *
  jobTemplate:
    spec:
      podFailurePolicy: {rules: [{action: Ignore, onPodConditions: [{type: DisruptionTarget}]}]}
      template:
        spec:
          restartPolicy: Never
          containers:
          - {name: purge, image: "countersign.local/demoapp@sha256:1111111111111111111111111111111111111111111111111111111111111111"}
          volumes:
          - {name: work, ephemeral: {volumeClaimTemplate: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}}}
---
apiVersion: countersign.dev/v1alpha2
kind: Release
metadata: {name: shop}
spec:
  observationSeconds: 1
  services: [{name: shop}]
  workloads: [{name: shop}, {name: shop-mail, strategy: InPlace}, {name: shop-purge, kind: CronJob}]

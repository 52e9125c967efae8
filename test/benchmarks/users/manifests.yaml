# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# The manifests of `make bench ONLY=client`, as Go templates. docs/performance.md says what is equal.

{{define "template"}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      containers:
      - name: app
        image: {{.Image}}
        ports: [{name: http, containerPort: 8080}]
        readinessProbe: {httpGet: {path: /readyz, port: http}, periodSeconds: 1}
        {{if .IsChart}}envFrom: [{configMapRef: {name: shop}}]{{end}}
{{end}}

{{define "ConfigMap"}}
apiVersion: v1
kind: ConfigMap
metadata: {namespace: {{.Namespace}}, name: shop}
data: {IMAGE: "{{.Image}}"}
{{end}}

{{define "Deployment"}}
apiVersion: apps/v1
kind: Deployment
metadata: {namespace: {{.Namespace}}, name: shop}
spec:
  replicas: 0
  selector: {matchLabels: {app: shop}}
{{template "template" .}}
{{end}}

{{define "stage"}}
apiVersion: v1
kind: Namespace
metadata: {name: {{.Namespace}}}
---
{{end}}

{{define "Service"}}
apiVersion: v1
kind: Service
metadata: {namespace: {{.Namespace}}, name: shop}
spec:
  selector: {app: shop}
  ports: [{name: http, port: 80, targetPort: http}]
{{end}}

{{define "stage of Release"}}
{{template "stage" .}}
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {namespace: {{.Namespace}}, name: approvers}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: release-approver}
subjects: [{apiGroup: rbac.authorization.k8s.io, kind: Group, name: qa}]
---
apiVersion: countersign.dev/v1alpha1
kind: ApprovalPolicy
metadata: {name: {{.Namespace}}}
spec:
  namespaces: [{{.Namespace}}]
  rules: [{name: qa, requiredApprovals: 1, groups: [qa]}]
{{end}}

{{define "Release"}}
apiVersion: countersign.dev/v1alpha1
kind: Release
metadata: {namespace: {{.Namespace}}, name: shop}
spec:
  replicas: 2
  services: [{name: shop}]
  # The defaults: a run every 5 seconds with a timeout of 1 second. The third failed run fails the
  # check, 10 seconds after the first. The observation takes 600 seconds.
  checks:
    beforeSwitch: [{name: smoke, http: {path: /healthz, port: http}}]
    afterSwitch: [{name: live, http: {path: /healthz, port: http}}]
  {{if .First}}observationSeconds: 1{{end}} # shortens the setup
  {{if .IsChart}}workloadRef: {name: shop}{{else}}{{template "template" .}}{{end}}
{{end}}

{{define "stage of Rollout"}}
{{template "stage" .}}
apiVersion: v1
kind: Service
metadata: {namespace: {{.Namespace}}, name: shop-preview}
spec:
  # The analysis begins when the Pods are ready. If kube-proxy did not route to them yet, the retry would take 10 seconds.
  publishNotReadyAddresses: true
  selector: {app: shop}
  ports: [{name: http, port: 80, targetPort: http}]
---
apiVersion: argoproj.io/v1alpha1
kind: AnalysisTemplate
metadata: {namespace: {{.Namespace}}, name: healthz}
spec:
  args: [{name: address}, {name: count, value: "1"}] # without a default count, the Rollout is invalid
  metrics:
  - name: healthz
    interval: 5s
    count: "{{"{{args.count}}"}}"
    # A status of 503 and a refused connection are errors, which Argo Rollouts retries after a fixed
    # 10 seconds. So the second error fails the analysis, 10 seconds after the first. The default
    # limit would take 40 seconds.
    consecutiveErrorLimit: 1
    provider:
      web:
        url: "http://{{"{{args.address}}"}}/healthz"
        timeoutSeconds: 1
        # An open connection could keep reaching a Pod of the previous version.
        headers: [{key: Connection, value: close}]
{{end}}

{{define "Rollout"}}
apiVersion: argoproj.io/v1alpha1
kind: Rollout
metadata: {namespace: {{.Namespace}}, name: shop}
spec:
  replicas: 2
  selector: {matchLabels: {app: shop}}
  strategy:
    blueGreen:
      activeService: shop
      previewService: shop-preview
      autoPromotionEnabled: false
      # Without scaleDownDelaySeconds, the previous Pods run until the second analysis ends.
      prePromotionAnalysis:
        templates: [{templateName: healthz}]
        args: [{name: address, value: "{{.Address "shop-preview"}}"}]
      postPromotionAnalysis:
        templates: [{templateName: healthz}]
        args: [{name: address, value: "{{.Address "shop"}}"}, {name: count, value: "120"}]
  {{if .IsChart}}workloadRef: {apiVersion: apps/v1, kind: Deployment, name: shop}{{else}}{{template "template" .}}{{end}}
{{end}}

# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# The manifests of `make bench ONLY=client`, as Go templates. docs/operations/performance.md has the results.
# The Release, whose Pod template all workloads share, is in tool.go.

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
  template: {{.PodTemplate}}
{{end}}

{{define "Rollout prerequisites"}}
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
  {{if .IsChart}}workloadRef: {apiVersion: apps/v1, kind: Deployment, name: shop}{{else}}template: {{.PodTemplate}}{{end}}
{{end}}

{{define "Deployment of a part"}}
apiVersion: apps/v1
kind: Deployment
metadata: {namespace: {{.Namespace}}, name: {{.Name}}}
spec:
  selector: {matchLabels: {app: {{.Name}}}}
  template: {{.PodTemplate}}
{{end}}

{{define "Rollout of a part"}}
apiVersion: argoproj.io/v1alpha1
kind: Rollout
metadata: {namespace: {{.Namespace}}, name: {{.Name}}}
spec:
  replicas: 1
  selector: {matchLabels: {app: {{.Name}}}}
  strategy:
    blueGreen:
      activeService: {{.Name}}
      # An abort returns the traffic only while this analysis runs.
      postPromotionAnalysis:
        templates: [{templateName: healthz}]
        args: [{name: address, value: "{{.Address .Name}}"}, {name: count, value: "120"}]
  template: {{.PodTemplate}}
{{end}}

# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Generated from values.schema.json. To change it, edit that file and run: make generate

# The image of all Deployments.
image:
  # Your mirror, for example registry.example.com/mirror. It replaces the host at the beginning of
  # repository. If empty, the host stays.
  registry: ""
  # Name of the image, including the registry.
  repository: "countersign.local/operator"
  # Tag of the image. Ignored if digest is set. Defaults to the appVersion of the chart.
  tag: ""
  # Digest of the image, for example sha256:…. Set it in production, because anyone with write
  # access to the registry can move a tag. Defaults to the tag.
  digest: ""
  # imagePullPolicy of the Pods. Defaults to the default of Kubernetes.
  pullPolicy: ""

# Image pull Secrets in the namespace of the release, as a list of {name: …}.
imagePullSecrets: []

# Name prefix of the Deployments, PodDisruptionBudgets, NetworkPolicies, monitoring objects and
# the web UI. ServiceAccounts and cluster-scoped objects keep their names, because the admission
# policies refer to them. Defaults to countersign.
fullnameOverride: ""

# The CustomResourceDefinitions.
crds:
  # Install and upgrade the CRDs. Disable this if you apply config/crd separately. Disabling it
  # deletes no CRD.
  enabled: true

# Existing namespaces in which Releases can run. The operator and the webhook then have no access
# to Secrets, ConfigMaps or workloads in other namespaces. If empty, they watch all namespaces
# (docs/security/permissions.md).
watchNamespaces: []

# Additional labels of all objects and Pods of the chart.
commonLabels: {}

# The ServiceAccount of the operator.
serviceAccount:
  # Annotations of the ServiceAccount of the operator, for example with the cloud identity that
  # may write to audit.bucket.
  annotations: {}

# How users authenticate, which decides whose approvals count: eks, gke, aks, openshift, rancher,
# or certificates for client certificates. Leave it empty for OIDC
# (docs/security/authentication.md).
platform: ""

# Accept requests that an access proxy such as Teleport or Tailscale sends by impersonation.
# Anyone with the permission to impersonate can then approve as any user
# (docs/security/authentication.md).
trustImpersonation: false

# Additional proofs of personal credentials: keys of userInfo.extra, each with a prefix of its
# value (docs/security/authentication.md).
logins: {}

# Regular expression that matches the whole usernames of people. All other users are automation:
# they cannot approve, and their changes have an unknown author. Empty means email addresses and
# the default of the platform (docs/security/authentication.md).
people: ""

# Regular expression that matches the whole usernames of automation that the value people would
# also match, such as a pipeline with an email address.
automation: ""

# The Deployment that reconciles Releases. One of its replicas is the leader.
operator:
  # Number of Pods. With a single Pod, promotions and rollbacks stop while it restarts.
  replicas: 2
  # Resource requests and limits of the container. The Go garbage collector also uses the memory
  # limit.
  resources: {"requests": {"cpu": "250m", "memory": "64Mi"}, "limits": {"memory": "256Mi"}}
  # Additional labels of the Pods.
  podLabels: {}
  # Annotations of the Pods.
  podAnnotations: {}
  # Security context of the Pods. Without runAsUser, they run as user 65532 of the image, or as
  # the user that OpenShift assigns.
  podSecurityContext: {"runAsNonRoot": true, "seccompProfile": {"type": "RuntimeDefault"}}
  # Security context of the container.
  containerSecurityContext: {"allowPrivilegeEscalation": false, "readOnlyRootFilesystem": true, "capabilities": {"drop": ["ALL"]}}
  # Additional command-line flags of the container.
  extraArgs: []
  # Additional volumes of the Pods, for example with a private CA certificate.
  extraVolumes: []
  # Additional volume mounts of the container.
  extraVolumeMounts: []
  # Topology spread constraints of the Pods. If empty, the Pods are spread across nodes.
  topologySpreadConstraints: []
  # Additional environment variables of the container, such as HTTPS_PROXY.
  extraEnv: []
  # Node labels that the Pods require. Use nodes without tenant workloads to protect the
  # operator's token.
  nodeSelector: {}
  # Node taints that the Pods tolerate.
  tolerations: []
  # Affinity of the Pods. By default they are spread across nodes.
  affinity: {}
  # Number of Releases to reconcile at the same time. 0 uses the default of 32
  # (docs/operations/performance.md).
  workers: 0
  # Look up an image tag in its registry if no node reports its digest, as on CRI-O. If false, the
  # operator contacts no registry, and such images need a digest (docs/user-guide/workloads.md).
  registryLookups: true
  # Maximum number of API requests per second. 0 uses the default of 200.
  qps: 0
  # Age at which the operator replaces the signing key, for example 2160h. 0s means never.
  # Defaults to 90 days.
  keyAge: ""
  # How long the previous key stays trusted. Use at least the longest validFor of your policies.
  # Defaults to 7 days.
  keyOverlap: ""

# The Deployment that records authors and signs approvals. All of its replicas serve requests.
webhook:
  # Number of Pods. If none is available, Releases cannot be changed, but automatic rollbacks
  # still work.
  replicas: 2
  # Requests and limits of the container.
  resources: {"requests": {"cpu": "250m", "memory": "64Mi"}, "limits": {"memory": "256Mi"}}
  # Additional labels of the Pods.
  podLabels: {}
  # Annotations of the Pods.
  podAnnotations: {}
  # Security context of the Pods. Without runAsUser, they run as user 65532 of the image, or as
  # the user that OpenShift assigns.
  podSecurityContext: {"runAsNonRoot": true, "seccompProfile": {"type": "RuntimeDefault"}}
  # Security context of the container.
  containerSecurityContext: {"allowPrivilegeEscalation": false, "readOnlyRootFilesystem": true, "capabilities": {"drop": ["ALL"]}}
  # Additional command-line flags of the container.
  extraArgs: []
  # Additional volumes of the Pods, for example with a private CA certificate.
  extraVolumes: []
  # Additional volume mounts of the container.
  extraVolumeMounts: []
  # Topology spread constraints of the Pods. If empty, the Pods are spread across nodes.
  topologySpreadConstraints: []
  # Additional environment variables of the container, such as HTTPS_PROXY.
  extraEnv: []
  # The ServiceAccount of the webhook.
  serviceAccount:
    # Annotations of the ServiceAccount.
    annotations: {}
  # Node labels that the Pods require. Use other nodes than the operator, so that one compromised
  # node does not control both.
  nodeSelector: {}
  # Node taints that the Pods tolerate.
  tolerations: []
  # Affinity of the Pods. By default they are spread across nodes.
  affinity: {}
  # Port of the Pods. Choose one that the API server can reach: on private GKE clusters, 10250
  # needs no firewall rule.
  port: 9443
  # Run the Pods in the host network. EKS needs this with a custom CNI plugin, because its API
  # server cannot reach Pods then.
  hostNetwork: false

# Log level of both Deployments. Defaults to info.
logLevel: ""

# PriorityClass of the Pods of both Deployments. The default never preempts other Pods, and a
# system class does. If empty, they have the default priority.
priorityClassName: "countersign"

# PodDisruptionBudgets that keep one Pod of each Deployment running while nodes are drained.
podDisruptionBudget:
  # Create a PodDisruptionBudget for each Deployment. Set it to false for a single replica,
  # because the budget would block node drains.
  enabled: true

# NetworkPolicies for the Pods of both Deployments.
networkPolicy:
  # Create NetworkPolicies that allow connections to the webhook and metrics ports only. Outgoing
  # traffic is not restricted, because checks connect to Pods in all namespaces.
  enabled: true
  # CIDRs of the API servers, for example 10.0.0.1/32. Only they can then connect to the webhook.
  # If empty, every Pod can.
  apiServers: []
  # Namespaces whose Pods collect metrics, such as monitoring. Pods of other namespaces then
  # cannot connect to the metrics port. Empty allows all Pods to connect.
  metricsNamespaces: []

# The initial ApprovalPolicy.
firstPolicy:
  # Create the ApprovalPolicy named default if it does not exist. Upgrades and uninstallations do
  # not change it. Argo CD skips it.
  enabled: true
  # Existing namespaces that the policy covers.
  namespaces: ["default"]
  # How many people, other than the authors, have to approve a release.
  approvals: 1
  # Groups whose members can approve. The chart gives them ClusterRole
  # countersign-release-approver in these namespaces. If empty, you bind this role yourself.
  groups: []

# Objects for the Prometheus Operator.
serviceMonitor:
  # Create a ServiceMonitor for both Deployments. Bind the ServiceAccount of Prometheus to
  # ClusterRole countersign-metrics. The Prometheus Operator also needs to read Secret
  # countersign-webhook-certificate.
  enabled: false
  # Labels that Prometheus selects it by.
  labels: {}
  # Scrape interval, for example 30s. Defaults to the interval of Prometheus.
  interval: ""

# Objects for the Prometheus Operator.
prometheusRule:
  # Create a PrometheusRule with the alerts in docs/operations/monitoring.md.
  enabled: false
  # Labels that Prometheus selects it by.
  labels: {}

# Dashboard for Grafana.
dashboard:
  # Create a ConfigMap with the dashboard.
  enabled: false
  # Labels that the Grafana sidecar selects it by.
  labels: {"grafana_dashboard": "1"}

# OpenTelemetry traces, one for each release.
traces:
  # URL of an OTLP/HTTP collector, for example http://collector.monitoring:4318/v1/traces. If
  # empty, no traces are sent.
  endpoint: ""

# The audit trail (docs/security/audit-trail.md).
audit:
  # URL of an S3 bucket, as https://HOST/BUCKET/PREFIX. If empty, AuditRecords stay only in the
  # cluster.
  bucket: ""
  # Secret with the variables for the bucket, such as AWS_ACCESS_KEY_ID. If empty, the operator
  # uses the identity of its Pod.
  secret: ""
  # Maximum size of the AuditRecords in the cluster, for example 500Mi. Defaults to 100Mi.
  maxSize: ""
  # At maxSize, delete the oldest AuditRecords even if they have no other copy, so that no
  # promotion waits. For test clusters without a bucket.
  dropUnsaved: false

# Messages to Slack or Teams about required approvals, promotions, rollbacks, vetoes and
# break-glass (docs/operations/integrations.md).
chat:
  # Channels, for example [{slack: URL}] or [{namespaces: [shop-*], teams: URL}]. A channel
  # without namespaces gets all messages.
  channels: []
  # Secret in the namespace of the release that has this list in its key channels.yaml. Use it
  # instead of channels to keep the webhook URLs out of Git.
  secret: ""

# Events of Releases as CloudEvents to an HTTP endpoint (docs/operations/monitoring.md).
notifications:
  # URL that receives the events. If empty, no events are sent.
  url: ""
  # Secret in the namespace of the release. Its key named key signs the events.
  secret: "countersign-notifications"
  # Trust only the CA certificates in the key ca.crt of that Secret.
  ca: false
  # Event reasons to send, for example RolledBack (docs/operations/monitoring.md). Defaults to
  # all.
  reasons: []
  # How long to retry an event before it is dropped, for example 1h. Defaults to 15 minutes.
  retryFor: ""

# The web UI (docs/operations/web-ui.md).
web:
  # Create the Deployment and the Service countersign-web. It requires url, issuer, clientID and
  # the Secret.
  enabled: false
  # External URL of the web UI, for example https://countersign.example.com. Events and
  # notifications link to it.
  url: ""
  # URL of the OIDC issuer that the API server trusts.
  issuer: ""
  # ID of the client at the issuer. The API server has to accept it as an audience.
  clientID: ""
  # Scopes in addition to openid.
  scopes: ["email", "profile"]
  # Send the access token to the API server instead of the ID token.
  accessToken: false
  # Secret with the key cookie-key, and optionally client-secret and the issuer's ca.crt.
  secret: "countersign-web"
  # Name of the cluster in the header of each page.
  clusterName: ""
  # Namespaces in the inbox of users who may not list Releases cluster-wide. Defaults to
  # watchNamespaces, or else to firstPolicy.namespaces.
  namespaces: []
  # An Ingress for the host of web.url.
  ingress:
    # Create the Ingress.
    enabled: false
    # IngressClass of the Ingress. Defaults to the cluster's default class.
    className: ""
    # Annotations of the Ingress, for example for cert-manager.
    annotations: {}
    # Secret with the TLS certificate. Defaults to the Ingress controller's default certificate.
    tlsSecretName: ""
  # Namespaces of your Ingress controller or Gateway. Only their Pods can then connect to the web
  # UI. Empty allows all Pods to connect.
  ingressNamespaces: []
  # Number of Pods. They share no state.
  replicas: 2
  # Requests and limits of the container.
  resources: {"requests": {"cpu": "50m", "memory": "64Mi"}, "limits": {"memory": "512Mi"}}
  # Additional labels of the Pods.
  podLabels: {}
  # Annotations of the Pods.
  podAnnotations: {}
  # Security context of the Pods. Without runAsUser, they run as user 65532 of the image, or as
  # the user that OpenShift assigns.
  podSecurityContext: {"runAsNonRoot": true, "seccompProfile": {"type": "RuntimeDefault"}}
  # Security context of the container.
  containerSecurityContext: {"allowPrivilegeEscalation": false, "readOnlyRootFilesystem": true, "capabilities": {"drop": ["ALL"]}}
  # Additional command-line flags of the container.
  extraArgs: []
  # Additional volumes of the Pods, for example with a private CA certificate.
  extraVolumes: []
  # Additional volume mounts of the container.
  extraVolumeMounts: []
  # Topology spread constraints of the Pods. If empty, the Pods are spread across nodes.
  topologySpreadConstraints: []
  # Additional environment variables of the container, such as HTTPS_PROXY.
  extraEnv: []
  # The ServiceAccount of the web UI.
  serviceAccount:
    # Annotations of the ServiceAccount.
    annotations: {}
  # Node labels that the Pods require. Use nodes without tenant workloads, because the Pods see
  # the tokens of approvers.
  nodeSelector: {}
  # Node taints that the Pods tolerate.
  tolerations: []

# Set by Helm if this is a subchart. The chart does not use it.
global: {}

# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# For a Prometheus without the Prometheus Operator: add this job to its configuration. It scrapes each Pod, because only
# the leading operator reports Releases. Prometheus' service account needs the ClusterRole countersign-metrics, and
# permission to list Pods in this namespace.
scrape_configs:
- job_name: countersign
  scheme: https
  honor_labels: true # the label namespace then names the namespace of the Release
  authorization:
    credentials_file: /var/run/secrets/kubernetes.io/serviceaccount/token
  tls_config:
    ca_file: /etc/prometheus/countersign/ca.crt # ca.crt of the Secret countersign-webhook-certificate
    server_name: countersign-webhook.countersign-system.svc
  kubernetes_sd_configs:
  - role: pod
    namespaces: {names: [countersign-system]}
  relabel_configs:
  - action: keep
    source_labels: [__meta_kubernetes_pod_label_app_kubernetes_io_name, __meta_kubernetes_pod_container_port_name]
    regex: countersign;metrics
  - source_labels: [__meta_kubernetes_pod_name]
    target_label: pod

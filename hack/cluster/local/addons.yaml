# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# DNS and NetworkPolicies for a cluster with several nodes. Module hack/cluster/addons has the programs.
apiVersion: v1
kind: ServiceAccount
metadata: {name: addons}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: "local:addons"}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "system:aggregate-to-view"}
subjects: [{kind: ServiceAccount, namespace: kube-system, name: addons}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: coredns}
data:
  Corefile: |
    .:53 {
      errors
      kubernetes cluster.local in-addr.arpa
      cache 30
    }
---
apiVersion: v1
kind: Service
metadata: {name: kube-dns}
spec:
  clusterIP: 10.96.0.10
  selector: {k8s-app: kube-dns}
  ports: [{name: dns, port: 53, protocol: UDP}, {name: dns-tcp, port: 53}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: coredns}
spec:
  replicas: 2
  selector: {matchLabels: {k8s-app: kube-dns}}
  template:
    metadata: {labels: {k8s-app: kube-dns}}
    spec:
      serviceAccountName: addons
      containers:
      - name: coredns
        image: countersign.local/coredns:1
        args: [-conf, /etc/coredns/Corefile]
        readinessProbe: {tcpSocket: {port: 53}, periodSeconds: 2}
        volumeMounts: [{name: config, mountPath: /etc/coredns}]
      volumes: [{name: config, configMap: {name: coredns}}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: kube-network-policies}
spec:
  selector: {matchLabels: {k8s-app: kube-network-policies}}
  template:
    metadata: {labels: {k8s-app: kube-network-policies}}
    spec:
      serviceAccountName: addons
      hostNetwork: true
      containers:
      - name: kube-network-policies
        image: countersign.local/kube-network-policies:1
        readinessProbe: {tcpSocket: {port: 9080}, periodSeconds: 2}
        securityContext: {runAsUser: 0, capabilities: {add: [NET_ADMIN]}}

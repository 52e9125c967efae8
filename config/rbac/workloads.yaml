# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# These roles have all permissions for namespaced objects, except for Countersign's own CRDs. The chart's value watchNamespaces binds
# them in single namespaces instead of the whole cluster (docs/security/permissions.md).
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: countersign-operator-workloads
rules:
- apiGroups: [apps]
  resources: [deployments]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [apps]
  resources: [deployments/scale, deployments/status]
  verbs: [patch]
# The old Pods of a Deployment in spec.workloads, and ReplicaSets that are older than the label of a namespace, or
# that have outlived their Deployment.
- apiGroups: [apps]
  resources: [replicasets]
  verbs: [list, watch, delete]
# The active and the previous revision, and the content of their in-place workloads.
- apiGroups: [apps]
  resources: [controllerrevisions]
  verbs: [get, list, watch, create, patch, delete]
# The operator labels a StatefulSet, and sets its current revision. It never creates or deletes one.
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [get, list, watch, patch]
- apiGroups: [apps]
  resources: [statefulsets/status]
  verbs: [patch]
# To record the changes that take effect without an approval, and to tell approvers of them.
- apiGroups: [apps]
  resources: [daemonsets]
  verbs: [list, watch]
- apiGroups: [""]
  resources: [replicationcontrollers, serviceaccounts, persistentvolumeclaims]
  verbs: [list, watch]
- apiGroups: [rbac.authorization.k8s.io]
  resources: [roles, rolebindings]
  verbs: [list, watch]
- apiGroups: [networking.k8s.io]
  resources: [ingresses, networkpolicies]
  verbs: [list, watch]
- apiGroups: [gateway.networking.k8s.io]
  resources: [httproutes, grpcroutes, tlsroutes, tcproutes, udproutes]
  verbs: [list, watch]
- apiGroups: [route.openshift.io]
  resources: [routes]
  verbs: [list, watch]
- apiGroups: [networking.istio.io]
  resources: [virtualservices]
  verbs: [list, watch]
- apiGroups: [traefik.io]
  resources: [ingressroutes]
  verbs: [list, watch]
# To warn about autoscalers that measure both colors.
- apiGroups: [autoscaling]
  resources: [horizontalpodautoscalers]
  verbs: [list]
# To make the PodDisruptionBudget of a chart count only the Pods that serve.
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [list, watch, patch]
# An annotation keeps Helm from pruning what the active revision needs. A ServiceAccount also names pull Secrets.
- apiGroups: [""]
  resources: [serviceaccounts, persistentvolumeclaims]
  verbs: [get, patch]
- apiGroups: [batch]
  resources: [cronjobs]
  verbs: [get, list, watch, create, patch, delete]
# Jobs of checks, and pre-promotion Jobs. A patch starts a suspended Job, or lets a hook complete without a Pod.
- apiGroups: [batch]
  resources: [jobs]
  verbs: [get, list, watch, create, patch, delete]
# A hook without a Pod counts one success, because some init containers wait for that.
- apiGroups: [batch]
  resources: [jobs/status]
  verbs: [patch]
- apiGroups: [""]
  resources: [services]
  verbs: [get, list, watch, create, patch, delete]
# Helm 4 waits by the conditions of a Service.
- apiGroups: [""]
  resources: [services/status]
  verbs: [patch]
# A patch sets the deletion cost of a Pod, labels an adopted Pod of a StatefulSet, or removes the routing labels from an unapproved Pod.
- apiGroups: [""]
  resources: [pods]
  verbs: [get, list, watch, patch, delete]
# The operator completes the deletion of a stale EndpointSlice that keeps old addresses in an approved Service.
- apiGroups: [discovery.k8s.io]
  resources: [endpointslices]
  verbs: [get, list, watch, patch, delete]
# The operator reads the ConfigMaps and Secrets that Releases use, pull Secrets, and those in tls.ca of checks. In a
# namespace with a policy, it hashes the others to record their changes. It deletes only what it has created.
- apiGroups: [""]
  resources: [configmaps, secrets]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [create, patch]
# To write the label admission.countersign.dev/governed. A RoleBinding grants this only for its own namespace.
- apiGroups: [""]
  resources: [namespaces]
  verbs: [patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: countersign-webhook-workloads
rules:
# The webhook denies a new Release that would replace a running Deployment, and a source that another Release owns.
- apiGroups: [apps]
  resources: [deployments, statefulsets]
  verbs: [get]
- apiGroups: [batch]
  resources: [cronjobs, jobs]
  verbs: [get]
# It denies a hook as a pre-promotion Job if Helm or Argo CD deletes the ServiceAccount of that hook.
- apiGroups: [""]
  resources: [serviceaccounts]
  verbs: [get]
# It warns of a Service that selects the Pods of a Release, but is not listed, and denies a listed one that is too large.
- apiGroups: [""]
  resources: [services]
  verbs: [get, list]
# It makes Helm 4 wait with a condition of a Service. The policy no-internal-addresses denies it each other change.
- apiGroups: [""]
  resources: [services/status]
  verbs: [patch]

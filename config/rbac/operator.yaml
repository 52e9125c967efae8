# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: countersign-operator
rules:
- apiGroups: [countersign.dev]
  resources: [releases]
  # patch is for the finalizer. The admission policies refuse changes of the spec and of votes.
  verbs: [get, list, watch, patch]
- apiGroups: [countersign.dev]
  resources: [releases/status]
  verbs: [patch, update]
- apiGroups: [countersign.dev]
  resources: [releases/finalizers]
  verbs: [update]
- apiGroups: [countersign.dev]
  resources: [auditrecords]
  verbs: [get, list, create, delete]
- apiGroups: [countersign.dev]
  resources: [approvalpolicies, checktemplates]
  verbs: [get, list, watch]
- apiGroups: [countersign.dev]
  resources: [approvalpolicies/status, checktemplates/status]
  verbs: [patch]
- apiGroups: [countersign.dev]
  resources: [releaseindexes]
  verbs: [get, list, watch, create, update, delete]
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
  verbs: [list, delete]
# The active and the previous revision, and the content of their in-place workloads.
- apiGroups: [apps]
  resources: [controllerrevisions]
  verbs: [get, list, watch, create, patch, delete]
# To tell approvers what their chart runs outside the Release.
- apiGroups: [apps]
  resources: [statefulsets, daemonsets]
  verbs: [list, watch]
# To tell approvers if the rights or the routes of their chart have changed.
- apiGroups: [rbac.authorization.k8s.io]
  resources: [roles, rolebindings]
  verbs: [list, watch]
- apiGroups: [networking.k8s.io]
  resources: [ingresses, networkpolicies]
  verbs: [list, watch]
- apiGroups: [gateway.networking.k8s.io]
  resources: [httproutes, grpcroutes]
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
# An annotation keeps Helm from pruning what the active revision needs. After the promotion, the operator deletes it in Helm's place.
- apiGroups: [""]
  resources: [serviceaccounts, persistentvolumeclaims]
  verbs: [get, patch, delete]
- apiGroups: [batch]
  resources: [cronjobs]
  verbs: [get, list, watch, create, patch, delete]
# Jobs of checks and steps. A patch starts the suspended Job of a step, or lets a hook complete without a Pod.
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
# A patch sets the deletion cost of a Pod, or removes the routing labels from an unapproved one.
- apiGroups: [""]
  resources: [pods]
  verbs: [get, list, watch, patch, delete]
- apiGroups: [discovery.k8s.io]
  resources: [endpointslices]
  verbs: [get, list, watch]
# To find the address ranges of Pods and of cluster IPs, which no Service may use as an external address.
- apiGroups: [""]
  resources: [nodes]
  verbs: [list, watch]
- apiGroups: [networking.k8s.io]
  resources: [servicecidrs]
  verbs: [list, watch]
# The operator reads the ConfigMaps and Secrets that Releases use, and those in tls.ca of checks. It
# watches only the metadata of the others. It writes only copies, and the Secrets that store hooks.
- apiGroups: [""]
  resources: [configmaps, secrets]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [create, patch]
# To check RBAC rights to approve and to read metrics.
- apiGroups: [authorization.k8s.io]
  resources: [subjectaccessreviews]
  verbs: [create]
# To authenticate clients of the metrics port.
- apiGroups: [authentication.k8s.io]
  resources: [tokenreviews]
  verbs: [create]
# The operator writes the label admission.countersign.dev/governed. The UID of kube-system identifies the cluster.
- apiGroups: [""]
  resources: [namespaces]
  verbs: [get, list, watch, patch]
# To write caBundle.
- apiGroups: [admissionregistration.k8s.io]
  resources: [mutatingwebhookconfigurations]
  resourceNames: [countersign]
  verbs: [get, patch]
# The self-test compares these objects with the manifests of this version.
- apiGroups: [admissionregistration.k8s.io]
  resources: [mutatingwebhookconfigurations, validatingadmissionpolicies, validatingadmissionpolicybindings]
  verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: countersign-operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: countersign-operator
subjects:
- kind: ServiceAccount
  namespace: countersign-system
  name: countersign-operator
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  namespace: countersign-system
  name: countersign-operator
rules:
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [create]
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [countersign-operator]
  verbs: [get, update]
# Leader election writes events of the older API.
- apiGroups: [""]
  resources: [events]
  verbs: [create, patch]
- apiGroups: [""]
  resources: [secrets, configmaps]
  verbs: [create]
- apiGroups: [""]
  resources: [secrets]
  resourceNames: [countersign-webhook-certificate]
  verbs: [get, update]
- apiGroups: [""]
  resources: [secrets]
  resourceNames: [countersign-signing-key-a, countersign-signing-key-b]
  verbs: [get, delete]
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [countersign-trusted-keys]
  verbs: [get, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  namespace: countersign-system
  name: countersign-operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: countersign-operator
subjects:
- kind: ServiceAccount
  namespace: countersign-system
  name: countersign-operator

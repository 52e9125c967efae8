# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# The self-test sends requests that the admission policies must deny. It uses this ServiceAccount, which
# has the permissions for them, in a separate namespace. Policy only-the-operator-writes allows the account only
# dry-run requests.
apiVersion: v1
kind: Namespace
metadata:
  name: countersign-probe
  labels:
    admission.countersign.dev/governed: "true" # the policies apply only with this label
    pod-security.kubernetes.io/enforce: restricted
---
apiVersion: v1
kind: ServiceAccount
metadata:
  namespace: countersign-probe
  name: countersign-probe
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  namespace: countersign-probe
  name: countersign-probe
rules:
- apiGroups: [countersign.dev]
  resources: [releases]
  verbs: [create]
- apiGroups: [discovery.k8s.io]
  resources: [endpointslices]
  verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  namespace: countersign-probe
  name: countersign-probe
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: countersign-probe
subjects:
- kind: ServiceAccount
  namespace: countersign-probe
  name: countersign-probe
---
# The operator impersonates this account, and has the webhook sign a Release in a dry run.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  namespace: countersign-probe
  name: countersign-operator
rules:
- apiGroups: [""]
  resources: [serviceaccounts]
  resourceNames: [countersign-probe]
  verbs: [impersonate]
- apiGroups: [countersign.dev]
  resources: [releases]
  verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  namespace: countersign-probe
  name: countersign-operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: countersign-operator
subjects:
- kind: ServiceAccount
  namespace: countersign-system
  name: countersign-operator
---
# The webhook asks the API server whether a template is valid. The same policy allows it only dry runs.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  namespace: countersign-probe
  name: countersign-webhook
rules:
- apiGroups: [apps]
  resources: [deployments]
  verbs: [create]
- apiGroups: [batch]
  resources: [cronjobs]
  verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  namespace: countersign-probe
  name: countersign-webhook
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: countersign-webhook
subjects:
- kind: ServiceAccount
  namespace: countersign-system
  name: countersign-webhook

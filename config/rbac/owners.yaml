# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Kubernetes' default roles do not include these roles, so bind them yourself. Policy owners decide
# who must approve, so they should not write Releases.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: countersign-policy-owner
rules:
- apiGroups: [countersign.dev]
  resources: [approvalpolicies, checktemplates]
  verbs: [get, list, watch, create, update, patch, delete]
---
# This role can end an application, and a person with it can end its protection. Deleting a Release
# therefore needs this separate role. A GitOps tool that prunes Releases needs it too.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: countersign-release-owner
rules:
- apiGroups: [countersign.dev]
  resources: [releases]
  verbs: [get, list, watch, delete, deletecollection]

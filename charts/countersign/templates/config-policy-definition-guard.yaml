{{- /* Generated from config/policy/definition-guard.yaml. To change it, edit that file and run: make generate */}}
---
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Some policies use a ReleaseIndex as their parameter. Without its CustomResourceDefinition, the API
# server would refuse changes of all Services, and new endpoints in governed namespaces. This policy
# therefore refuses to delete the definition while those policies exist.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: definition-guard.countersign.dev
spec:
  failurePolicy: Ignore
  paramKind:
    apiVersion: admissionregistration.k8s.io/v1
    kind: ValidatingAdmissionPolicy
  matchConstraints:
    matchPolicy: Equivalent
    resourceRules:
    - apiGroups: [apiextensions.k8s.io]
      apiVersions: ["*"]
      operations: [DELETE]
      resources: [customresourcedefinitions]
      scope: Cluster
  validations:
  # A request to delete all definitions has no oldObject. The API server then checks each definition
  # separately.
  - expression: oldObject == null || oldObject.metadata.name != 'releaseindexes.countersign.dev'
    messageExpression: >-
      'You cannot delete CustomResourceDefinition releaseindexes.countersign.dev while policy ' + params.metadata.name +
      ' uses it, because Services would get no new endpoints: uninstall Countersign first'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: definition-guard.countersign.dev
spec:
  policyName: definition-guard.countersign.dev
  validationActions: [Deny]
  paramRef:
    name: foreign-endpoints.countersign.dev
    parameterNotFoundAction: Allow

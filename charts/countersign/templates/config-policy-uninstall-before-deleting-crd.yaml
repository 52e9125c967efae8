{{- /* Generated from config/policy/uninstall-before-deleting-crd.yaml. To change it, edit that file and run: make generate */}}
---
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Rule: the CustomResourceDefinition of ReleaseIndex stays until the policies that need it are gone.
#
# Some policies use a ReleaseIndex as their parameter. Without its CRD, the API server would deny
# changes to all Services, and new Pods and endpoints in governed namespaces.
# See https://kubernetes.io/docs/reference/access-authn-authz/validating-admission-policy/
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  {{- with .Values.commonLabels }}
  labels: {{ toJson . }}
  {{- end }}
  name: uninstall-before-deleting-crd.countersign.dev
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
  {{- with .Values.commonLabels }}
  labels: {{ toJson . }}
  {{- end }}
  name: uninstall-before-deleting-crd.countersign.dev
spec:
  policyName: uninstall-before-deleting-crd.countersign.dev
  validationActions: [Deny]
  paramRef:
    name: no-foreign-endpoints.countersign.dev
    parameterNotFoundAction: Allow

# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Many charts have a Role or an HTTPRoute, which Kubernetes' role edit cannot write.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: chart-writer}
rules:
- {apiGroups: [rbac.authorization.k8s.io], resources: [roles, rolebindings], verbs: ["*"]}
- {apiGroups: [gateway.networking.k8s.io], resources: [httproutes], verbs: ["*"]}
---
# A stand-in for the CRD of the Gateway API. The test only reads the backends of a route.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: httproutes.gateway.networking.k8s.io
  annotations: {api-approved.kubernetes.io: "unapproved, only for tests"}
spec:
  group: gateway.networking.k8s.io
  scope: Namespaced
  names: {kind: HTTPRoute, plural: httproutes}
  versions:
  - name: v1
    served: true
    storage: true
    schema:
      openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}
---
# An exception of a policy names images by digest. So under regulated, a team has to add digests to the workloads that stay outside
# the gate. This policy does that in both namespaces, and the chart stays unedited. cluster_test.go knows the digest as outsideDigest,
# and replaces the API version with the one that the cluster serves.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: {name: add-digests}
spec:
  reinvocationPolicy: Never
  matchConstraints:
    namespaceSelector:
      matchLabels: {add-digests: "true"}
    resourceRules:
    - {apiGroups: [apps, batch], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [statefulsets, daemonsets, jobs]}
  matchConditions:
  - {name: by-helm, expression: "!request.userInfo.username.startsWith('system:')"}
  - {name: no-step, expression: "!object.metadata.?annotations[?'helm.sh/hook'].orValue('').contains('upgrade')"}
  variables:
  - {name: digest, expression: "'@sha256:0000000000000000000000000000000000000000000000000000000000000000'"}
  mutations:
  - patchType: JSONPatch
    jsonPatch:
      expression: >-
        object.spec.template.spec.?containers.orValue([]).transformList(i, c, JSONPatch{
          op: 'replace', path: '/spec/template/spec/containers/' + string(i) + '/image', value: c.image.split('@')[0] + variables.digest})
  - patchType: JSONPatch
    jsonPatch:
      expression: >-
        object.spec.template.spec.?initContainers.orValue([]).transformList(i, c, JSONPatch{
          op: 'replace', path: '/spec/template/spec/initContainers/' + string(i) + '/image', value: c.image.split('@')[0] + variables.digest})
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata: {name: add-digests}
spec: {policyName: add-digests}

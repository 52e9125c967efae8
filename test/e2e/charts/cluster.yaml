# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Many charts have a Role of their own, which Kubernetes' role edit cannot write.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: role-writer}
rules:
- {apiGroups: [rbac.authorization.k8s.io], resources: [roles, rolebindings], verbs: ["*"]}
---
# An exception of a policy names images by digest. So under regulated, a team has to add digests to the workloads that stay outside
# the gate. This policy does that in both namespaces, and the chart stays unedited. lab.go knows the digest as outsideDigest.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: {name: add-digests}
spec:
  reinvocationPolicy: Never
  matchConstraints:
    namespaceSelector:
      matchLabels: {policy: regulated}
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

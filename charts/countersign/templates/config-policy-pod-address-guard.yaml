{{- /* Generated from config/policy/pod-address-guard.yaml. To change it, edit that file and run: make generate */}}
---
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# A Service could use the address of a Pod as its external address. It would then receive the health
# checks for that Pod, so that an unhealthy revision could look healthy.
#
# The operator writes the Pod ranges of all Nodes to one ReleaseIndex. With Nodes as parameters, the
# API server would run this policy once for each Node.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: pod-address-guard.countersign.dev
spec:
  failurePolicy: Fail
  paramKind:
    apiVersion: countersign.dev/v1alpha1
    kind: ReleaseIndex
  matchConstraints:
    matchPolicy: Equivalent
    resourceRules:
    - apiGroups: [""]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE]
      resources: [services, services/status]
      scope: Namespaced
  matchConditions:
  - name: names-addresses
    expression: has(object.spec.externalIPs) || object.?status.?loadBalancer.?ingress.hasValue()
  variables:
  # The addresses of the new and the old object.
  - name: addresses
    expression: >-
      [object, oldObject].map(o, o == null ? [] : o.spec.?externalIPs.orValue([]) +
      o.?status.?loadBalancer.?ingress.orValue([]).map(i, i.?ip.orValue('')))
  # The API server accepts some addresses in other notations, which this policy cannot compare.
  - name: forbidden
    expression: >-
      variables.addresses[0].size() > 64 ? [] : variables.addresses[0].filter(a, a != '' && !(a in variables.addresses[1]) &&
      params.?podNetworks.orValue([]).exists(n, !isIP(a) || cidr(n).containsIP(a)))
  validations:
  - expression: variables.addresses[0].size() <= 64
    messageExpression: >-
      'Service ' + object.metadata.name + ' has ' + string(variables.addresses[0].size()) + ' addresses, and the limit ' +
      'is 64: move the others to another Service'
  - expression: variables.forbidden.size() == 0
    messageExpression: >-
      'Service ' + object.metadata.name + ' cannot receive the traffic of ' + variables.forbidden[0] + ', because Nodes ' +
      'give this address to Pods: select the Pods with spec.selector'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: pod-address-guard.countersign.dev
spec:
  policyName: pod-address-guard.countersign.dev
  validationActions: [Deny]
  paramRef:
    namespace: countersign-probe
    selector: {}
    parameterNotFoundAction: Allow

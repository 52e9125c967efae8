{{- /* Generated from config/policy/address-guard.yaml. To change it, edit that file and run: make generate */}}
---
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# A Service receives all traffic to its external addresses. These can even be cluster IPs of other
# Services in any namespace (CVE-2020-8554). This policy refuses addresses in the cluster's
# ServiceCIDRs, which only administrators can write.
#
# Kubernetes before 1.33 has no ServiceCIDRs. A policy with an unknown parameter kind fails for
# every request. This one has failurePolicy Ignore, so it has no effect there.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: address-guard.countersign.dev
spec:
  failurePolicy: Ignore
  paramKind:
    apiVersion: networking.k8s.io/v1
    kind: ServiceCIDR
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
  # The addresses and the Service's own cluster IPs, each of the new and the old object.
  - name: addresses
    expression: >-
      [object, oldObject].map(o, o == null ? [] : o.spec.?externalIPs.orValue([]) +
      o.?status.?loadBalancer.?ingress.orValue([]).map(i, i.?ip.orValue('')))
  - name: clusterIPs
    expression: "[object, oldObject].map(o, o == null ? [] : o.spec.?clusterIPs.orValue([]))"
  # A Service can use its own cluster IP until it releases it. The API server accepts some addresses
  # in other notations, which this policy cannot compare. pod-address-guard refuses them.
  - name: forbidden
    expression: >-
      variables.addresses[0].size() > 64 ? [] : variables.addresses[0].filter(a, a != '' && !(a in variables.clusterIPs[0]) &&
      (!(a in variables.addresses[1]) || a in variables.clusterIPs[1]) &&
      (!isIP(a) || params.spec.cidrs.exists(c, cidr(c).containsIP(a))))
  validations:
  - expression: variables.forbidden.size() == 0
    messageExpression: >-
      'Service ' + object.metadata.name + ' cannot receive the traffic of ' + variables.forbidden[0] + ', because ' +
      params.spec.cidrs.join(' and ') + ' belongs to the cluster IPs of Services: use an address outside of it'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: address-guard.countersign.dev
spec:
  policyName: address-guard.countersign.dev
  validationActions: [Deny]
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow

# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Rule: nobody can add endpoints of their own to a Service of a Release. People can still delete such endpoints.
#
# The API server loads the policy's parameters for each matching request. Selectors exclude the frequent
# updates of Kubernetes' own controllers, and only-kubernetes-writes-endpoints protects the labels that they use.
#
# Without the definition of ReleaseIndex, this policy refuses each request that it matches. Its objectSelector
# then keeps the endpoints of Releases working, so it cannot be a part of no-unapproved-pods.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: no-foreign-endpoints.countersign.dev
spec:
  failurePolicy: Fail
  paramKind:
    apiVersion: countersign.dev/v1alpha1
    kind: ReleaseIndex
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector:
      matchLabels:
        countersign.dev/governed: "true"
    resourceRules:
    - apiGroups: [discovery.k8s.io]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE]
      resources: [endpointslices]
      scope: Namespaced
    - apiGroups: [""]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE]
      resources: [endpoints]
      scope: Namespaced
    objectSelector:
      matchExpressions:
      - {key: countersign.dev/release, operator: DoesNotExist}
  variables:
  - name: controllers
    expression: >-
      ['system:serviceaccount:kube-system:endpointslice-controller',
      'system:serviceaccount:kube-system:endpoint-controller',
      'system:kube-controller-manager']
  # An EndpointSlice belongs to a Service by its label, and Endpoints by their name. Neither can change.
  - name: service
    expression: >-
      request.resource.resource == 'endpoints' ? object.metadata.name :
      (oldObject == null ? object : oldObject).metadata.?labels[?'kubernetes.io/service-name'].orValue('')
  - name: release
    expression: params.?services[?variables.service].orValue('')
  # The API server deletes the object instead of storing it.
  - name: isDeleted
    expression: >-
      request.operation == 'UPDATE' && has(oldObject.metadata.deletionTimestamp) &&
      object.metadata.?finalizers.orValue([]).size() == 0
  validations:
  - expression: variables.release == '' || variables.isDeleted || variables.controllers.exists(c, c == request.userInfo.username)
    messageExpression: >-
      'You cannot add endpoints to Service ' + variables.service + ', because it belongs to Release ' + variables.release +
      ': create your own Service for them'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: no-foreign-endpoints.countersign.dev
spec:
  policyName: no-foreign-endpoints.countersign.dev
  validationActions: [Deny]
  matchResources:
    resourceRules:
    - apiGroups: [discovery.k8s.io, ""]
      apiVersions: ["*"]
      operations: [CREATE]
      resources: [endpointslices, endpoints]
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: no-foreign-endpointslices-changed.countersign.dev
spec:
  policyName: no-foreign-endpoints.countersign.dev
  validationActions: [Deny]
  matchResources:
    resourceRules:
    - apiGroups: [discovery.k8s.io]
      apiVersions: ["*"]
      operations: [UPDATE]
      resources: [endpointslices]
    objectSelector:
      matchExpressions:
      - {key: endpointslice.kubernetes.io/managed-by, operator: NotIn, values: [endpointslice-controller.k8s.io]}
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: no-foreign-endpoints-changed.countersign.dev
spec:
  policyName: no-foreign-endpoints.countersign.dev
  validationActions: [Deny]
  matchResources:
    resourceRules:
    - apiGroups: [""]
      apiVersions: ["*"]
      operations: [UPDATE]
      resources: [endpoints]
    objectSelector:
      matchExpressions:
      - {key: endpoints.kubernetes.io/managed-by, operator: NotIn, values: [endpoint-controller]}
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow

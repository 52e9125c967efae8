{{- /* Generated from config/policy/no-foreign-endpoints.yaml. To change it, edit that file and run: make generate */}}
---
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Rule: no user can add their own endpoints to a Service of a Release. Users can still delete such endpoints.
#
# The ReleaseIndex reserves each name that an active revision lists. A new Service with such a name does not have the label of its
# Release. Until the operator routes it, it must lead nowhere, and the webhook replaces the selector of its manifest for that.
#
# A name that only a rollback target lists belongs to its team. It must merely stay possible to take that Service back. The
# operator cannot delete endpoints, and cannot add its annotations to a Service that has no space left.
#
# The names of revision Services are reserved in each governed namespace, so no list has to precede such a Service.
#
# The API server loads the policy's parameters for each matching request. Selectors exclude the frequent
# updates of Kubernetes' own controllers, and only-kubernetes-writes-endpoints protects the labels that they use.
#
# Without the ReleaseIndex CRD, this policy denies each request that it matches. Its objectSelector then keeps
# the endpoints of Releases working, so it cannot be a part of no-unapproved-pods.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  {{- with .Values.commonLabels }}
  labels: {{ toJson . }}
  {{- end }}
  name: no-foreign-endpoints.countersign.dev
spec:
  failurePolicy: Fail
  paramKind:
    apiVersion: countersign.dev/v1alpha2
    kind: ReleaseIndex
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector:
      matchLabels:
        admission.countersign.dev/governed: "true"
    resourceRules:
    - apiGroups: [discovery.k8s.io]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE]
      resources: [endpointslices]
      scope: Namespaced
    - apiGroups: [""]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE]
      resources: [endpoints, services]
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
  - name: isService
    expression: request.resource.resource == 'services'
  # An EndpointSlice belongs to a Service by its label, and Endpoints by their name. Neither can change.
  - name: service
    expression: >-
      request.resource.resource != 'endpointslices' ? object.metadata.name :
      (oldObject == null ? object : oldObject).metadata.?labels[?'kubernetes.io/service-name'].orValue('')
  - name: release
    expression: params.?services[?variables.service].orValue('')
  - name: isOfRevision
    expression: variables.service.matches('-countersign-[0-9a-f]{16}$')
  - name: isReserved
    expression: params.?promoted[?variables.service].hasValue()
  - name: isReturned
    expression: "!variables.isReserved && params.?returned[?variables.service].hasValue()"
  - name: because
    expression: >-
      variables.isOfRevision ? 'Countersign reserves such names for revision Services' :
      variables.isReturned ? 'a rollback of Release ' + variables.release + ' can take it back until the next promotion' :
      'it belongs to Release ' + variables.release
  # only-releases-route-traffic judges each write that has the label before or after it.
  - name: isUnownedService
    expression: >-
      variables.isService && ![object, oldObject].exists(o, o != null && o.metadata.?labels[?'countersign.dev/release'].hasValue())
  # The API server deletes the object instead of storing it.
  - name: isDeleted
    expression: >-
      request.operation == 'UPDATE' && has(oldObject.metadata.deletionTimestamp) &&
      object.metadata.?finalizers.orValue([]).size() == 0
  validations:
  - expression: >-
      variables.isService || variables.release == '' && !variables.isOfRevision || variables.isDeleted ||
      variables.controllers.exists(c, c == request.userInfo.username)
    messageExpression: >-
      'You cannot add endpoints to Service ' + variables.service + ', because ' + variables.because +
      ': create your own Service for them'
  - expression: "!variables.isUnownedService || !variables.isOfRevision || oldObject != null"
    messageExpression: "'You cannot create Service ' + variables.service + ', because ' + variables.because + ': use another name'"
  # The operator does not route a Service with owners.
  - expression: >-
      !variables.isUnownedService || !variables.isReserved || oldObject != null && dyn(object).spec == dyn(oldObject).spec ||
      dyn(object).spec.?selector[?'countersign.dev/release'].hasValue() &&
      dyn(object).spec.selector[?'countersign.dev/color'].orValue('') == 'none' &&
      !has(dyn(object).spec.externalName) && !has(object.metadata.ownerReferences)
    messageExpression: >-
      'You cannot route Service ' + variables.service + ' yourself, because Release ' + variables.release + ' lists it, and ' +
      'routes it to approved Pods: write it without spec.externalName and metadata.ownerReferences, while the webhook of ' +
      'Countersign runs. To use the name for something else, first release a version without it in spec.services'
  - expression: >-
      !variables.isUnownedService || !(variables.isReserved || variables.isReturned) ||
      bytes('%s'.format([dyn(object)])).size() <= 65536 ||
      oldObject != null && bytes('%s'.format([dyn(object)])).size() <= bytes('%s'.format([dyn(oldObject)])).size()
    messageExpression: >-
      'Service ' + variables.service + ' cannot be larger than 64 KiB, because ' + variables.because +
      ': remove labels, annotations or field managers'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  {{- with .Values.commonLabels }}
  labels: {{ toJson . }}
  {{- end }}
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
    - apiGroups: [""]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE]
      resources: [services]
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  {{- with .Values.commonLabels }}
  labels: {{ toJson . }}
  {{- end }}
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
  {{- with .Values.commonLabels }}
  labels: {{ toJson . }}
  {{- end }}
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

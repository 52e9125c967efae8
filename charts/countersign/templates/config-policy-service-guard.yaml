{{- /* Generated from config/policy/service-guard.yaml. To change it, edit that file and run: make generate */}}
---
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Only the operator changes the selector of a Release's Service, each time with a higher epoch. A
# previous leader can then not switch a Service late. People can change only the fields in variable
# changeable. New fields of future Kubernetes versions are therefore protected too.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: service-guard.countersign.dev
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    resourceRules:
    - apiGroups: [""]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE, DELETE]
      resources: [services, services/status]
      scope: Namespaced
  matchConditions:
  - name: belongs-to-a-release
    expression: >-
      (object != null && has(object.metadata.labels) && 'countersign.dev/release' in object.metadata.labels) ||
      (oldObject != null && has(oldObject.metadata.labels) && 'countersign.dev/release' in oldObject.metadata.labels)
  # The webhook reviews the objects of a backup.
  - name: no-restore
    expression: >-
      request.operation != 'CREATE' || ['velero.io/restore-name', 'countersign.dev/release'].exists(k,
      !(k in object.metadata.?labels.orValue({}))) ||
      !authorizer.group('countersign.dev').resource('releases').check('restore').allowed()
  variables:
  - name: operator
    expression: "'system:serviceaccount:{{ .Release.Namespace }}:countersign-operator'"
  # Controllers of Kubernetes that delete the objects of a namespace.
  - name: namespaceControllers
    expression: "['system:serviceaccount:kube-system:namespace-controller', 'system:kube-controller-manager']"
  - name: isOperator
    expression: request.userInfo.username == variables.operator
  - name: name
    expression: "oldObject != null ? oldObject.metadata.name : request.name"
  - name: newLabels
    expression: "object != null && has(object.metadata.labels) ? object.metadata.labels : {}"
  - name: oldLabels
    expression: "oldObject != null && has(oldObject.metadata.labels) ? oldObject.metadata.labels : {}"
  - name: release
    expression: "variables.oldLabels[?'countersign.dev/release'].orValue(variables.newLabels[?'countersign.dev/release'].orValue(''))"
  - name: newEpoch
    expression: "object != null && has(object.metadata.annotations) ? object.metadata.annotations[?'countersign.dev/epoch'].orValue('') : ''"
  - name: oldEpoch
    expression: "oldObject != null && has(oldObject.metadata.annotations) ? oldObject.metadata.annotations[?'countersign.dev/epoch'].orValue('') : ''"
  # The old epoch is not one of the operator if it is missing, or larger by more than a billion. Somebody
  # can write such a number only while this policy is missing.
  - name: epochGrows
    expression: >-
      variables.newEpoch.matches('^[0-9]{1,18}$') && (!variables.oldEpoch.matches('^[0-9]{1,18}$') ||
      int(variables.newEpoch) > int(variables.oldEpoch) || int(variables.oldEpoch) - int(variables.newEpoch) > 1000000000)
  # Whether the old and the new Service belong to a Release.
  - name: wasOwned
    expression: request.operation == 'UPDATE' && 'countersign.dev/release' in variables.oldLabels
  - name: staysOwned
    expression: >-
      variables.wasOwned && 'countersign.dev/release' in variables.newLabels
  - name: becomesOwned
    expression: >-
      request.operation == 'UPDATE' && !('countersign.dev/release' in variables.oldLabels)
  - name: isPreview
    expression: "variables.oldLabels[?'countersign.dev/role'].orValue('') == 'preview'"
  - name: selectorChanged
    expression: >-
      request.operation == 'UPDATE' && object.spec.?selector.orValue({}) != oldObject.spec.?selector.orValue({})
  - name: unrouted
    expression: >-
      request.operation == 'UPDATE' && object.spec.?selector.orValue({}) ==
      {'countersign.dev/release': variables.release, 'countersign.dev/color': 'none'}
  # Fields that decide how clients are distributed, and which clients may connect.
  - name: changeable
    expression: >-
      ['sessionAffinity', 'sessionAffinityConfig', 'trafficDistribution', 'externalTrafficPolicy', 'healthCheckNodePort',
      'allocateLoadBalancerNodePorts', 'loadBalancerSourceRanges']
  - name: newSpec
    expression: "request.operation == 'UPDATE' ? dyn(object.spec) : {}"
  - name: oldSpec
    expression: "request.operation == 'UPDATE' ? dyn(oldObject.spec) : {}"
  # Other fields that people change. selector and ports have their own messages. Removing
  # publishNotReadyAddresses is always allowed.
  - name: changed
    expression: >-
      variables.isOperator ? [] :
      (variables.newSpec.map(f, f) + variables.oldSpec.filter(f, !(f in variables.newSpec))).filter(f,
      !(f in variables.changeable + ['selector', 'ports']) && variables.newSpec[?f] != variables.oldSpec[?f] &&
      (f != 'publishNotReadyAddresses' || f in variables.newSpec))
  # The approximate size of the Service in etcd, in bytes, when people change it. The API server computes all
  # messages for each request, so this is 0 for a switch.
  - name: size
    expression: "request.operation != 'UPDATE' || variables.isOperator ? 0 : bytes('%s'.format([dyn(object)])).size()"
  validations:
  - expression: request.operation != 'CREATE' || variables.isOperator
    messageExpression: >-
      'You cannot create a Service with the label countersign.dev/release: remove the label and the selector, and add ' +
      'the Service to spec.services of Release ' + variables.release
  - expression: request.operation != 'UPDATE' || variables.isOperator || !variables.selectorChanged
    messageExpression: >-
      'You cannot change the selector of Service ' + variables.name + ', because Release ' + variables.release +
      ' switches it: remove spec.selector from your manifest'
  - expression: >-
      request.operation != 'UPDATE' || variables.isOperator ||
      object.spec.?ports.orValue([]) == oldObject.spec.?ports.orValue([])
    messageExpression: >-
      'You cannot change the ports of Service ' + variables.name + ', because people approved them for Release ' +
      variables.release + ': write the new ports to spec.services[].ports of the Release, and they switch with the next promotion'
  - expression: variables.changed.size() == 0
    messageExpression: >-
      'You cannot change ' + variables.changed.map(f, 'spec.' + f).join(' and ') + ' of Service ' + variables.name +
      ', because Release ' + variables.release + ' switches it: create another Service, and add it to spec.services of ' +
      'the Release'
  - expression: >-
      request.operation != 'UPDATE' || variables.isOperator || (variables.newEpoch == variables.oldEpoch &&
      (variables.newLabels == variables.oldLabels || variables.newLabels.size() > 256 ||
      variables.newLabels.filter(k, k.startsWith('countersign.dev/') || k.startsWith('service.kubernetes.io/')).all(k,
      variables.oldLabels[?k] == variables.newLabels[?k]) &&
      variables.oldLabels.filter(k, k.startsWith('countersign.dev/')).all(k, variables.oldLabels[?k] == variables.newLabels[?k])))
    messageExpression: >-
      'You cannot change the labels countersign.dev/* and service.kubernetes.io/* or the annotation ' +
      'countersign.dev/epoch of Service ' + variables.name + ', because they route its traffic: remove the Service from ' +
      'spec.services of Release ' + variables.release + ' first'
  - expression: >-
      request.operation != 'UPDATE' || variables.isOperator || !has(object.metadata.ownerReferences) ||
      object.metadata.?ownerReferences == oldObject.metadata.?ownerReferences
    messageExpression: >-
      'You cannot change the owners of Service ' + variables.name + ', because Release ' + variables.release + ' uses ' +
      'it: keep metadata.ownerReferences'
  - expression: >-
      !variables.wasOwned || !variables.selectorChanged || variables.isPreview ||
      variables.epochGrows ||
      (variables.unrouted && variables.oldEpoch == '0' && variables.newEpoch == '0')
    messageExpression: >-
      'The selector of Service ' + variables.name + ' cannot change unless its epoch ' + variables.oldEpoch +
      ' increases, because another replica of the operator may have switched it: read Release ' + variables.release +
      ' again'
  - expression: >-
      !variables.becomesOwned || variables.newEpoch.matches('^[0-9]{1,18}$')
    messageExpression: >-
      'The operator cannot take ownership of Service ' + variables.name + ' for Release ' + variables.release +
      ' without the annotation countersign.dev/epoch: write it together with the label'
  - expression: >-
      !variables.becomesOwned || !variables.selectorChanged || variables.unrouted || int(variables.newEpoch) > 0
    messageExpression: >-
      'The operator cannot take ownership of Service ' + variables.name + ' for Release ' + variables.release + ' and ' +
      'route it to a color before the first switch: leave it unrouted'
  - expression: >-
      !variables.staysOwned || variables.oldEpoch == variables.newEpoch || variables.epochGrows
    messageExpression: >-
      'The epoch of Service ' + variables.name + ' cannot change from ' + variables.oldEpoch + ' to ' + variables.newEpoch +
      ', because it can only increase: read Release ' + variables.release + ' again'
  - expression: >-
      !variables.staysOwned || (variables.newLabels['countersign.dev/release'] == variables.oldLabels['countersign.dev/release'] &&
      variables.newLabels[?'countersign.dev/role'] == variables.oldLabels[?'countersign.dev/role'])
    messageExpression: >-
      'Service ' + variables.name + ' cannot move to another Release or role while Release ' + variables.release +
      ' owns it: remove it from spec.services of the Release first'
  # Helm and Argo CD delete the Services before the Release. Deleting the Release would allow the same.
  - expression: >-
      request.operation != 'DELETE' || variables.isOperator || variables.isPreview ||
      variables.oldLabels[?'countersign.dev/deletable'].orValue('') == 'true' ||
      variables.namespaceControllers.exists(c, c == request.userInfo.username) ||
      authorizer.group('countersign.dev').resource('releases').namespace(request.namespace).name(variables.release).check('delete').allowed()
    messageExpression: >-
      'You cannot delete Service ' + variables.name + ', because it receives the traffic of Release ' + variables.release +
      ': remove it from spec.services and get that approved first, or ask for ClusterRole release-owner to uninstall'
  - expression: >-
      variables.size <= 65536 || variables.size <= bytes('%s'.format([dyn(oldObject)])).size()
    messageExpression: >-
      'Service ' + variables.name + ' has ' + string(variables.size / 1024) + ' KiB, and the limit is 64 KiB while ' +
      'Release ' + variables.release + ' uses it: remove labels, annotations or field managers'
  - expression: >-
      request.operation != 'UPDATE' || variables.isOperator || variables.newLabels.size() <= 256 ||
      variables.newLabels == variables.oldLabels
    messageExpression: >-
      'Service ' + variables.name + ' has ' + string(variables.newLabels.size()) + ' labels, and the limit is 256: remove ' +
      'some'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: service-guard.countersign.dev
spec:
  policyName: service-guard.countersign.dev
  validationActions: [Deny]
  matchResources:
    namespaceSelector:
      matchLabels:
        countersign.dev/governed: "true"

{{- /* Generated from config/policy/jobs-run-as-approved.yaml. To change it, edit that file and run: make generate */}}
---
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Rule: the Jobs and CronJobs of a Release run only approved content, and no user can forge their results.
#
# A check passes if its Job succeeds. Only the operator creates and deletes such Jobs, and only
# Kubernetes writes their results. Others can write their own labels, annotations, finalizers and
# conditions.
#
# Only the operator writes the spec of a Release's CronJobs, and only Kubernetes creates their Jobs. No other
# CronJob can create Jobs or Pods with the labels countersign.dev/*. People can delete a CronJob: it then
# starts no Job, and the operator creates it again.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  {{- with .Values.commonLabels }}
  labels: {{ toJson . }}
  {{- end }}
  name: jobs-run-as-approved.countersign.dev
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    resourceRules:
    - apiGroups: [batch]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE, DELETE]
      resources: [jobs, jobs/status]
      scope: Namespaced
    - apiGroups: [batch]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE]
      resources: [cronjobs, cronjobs/status]
      scope: Namespaced
  matchConditions:
  - name: belongs-to-a-release
    expression: >-
      request.kind.kind == 'CronJob' ?
      [object, oldObject].exists(o, o != null && o.metadata.?labels[?'countersign.dev/release'].hasValue()) ||
      object.spec.jobTemplate.?metadata.?labels.orValue({}).exists(k, k.startsWith('countersign.dev/')) ||
      object.spec.jobTemplate.spec.template.?metadata.?labels.orValue({}).exists(k, k.startsWith('countersign.dev/')) :
      [object, oldObject].exists(o, o != null && (
      (has(o.metadata.labels) && 'countersign.dev/release' in o.metadata.labels) ||
      (has(o.spec.template.metadata) && has(o.spec.template.metadata.labels) &&
      o.spec.template.metadata.labels.exists(k, k.startsWith('countersign.dev/')))))
  # The webhook reviews the CronJobs of a backup.
  - name: no-restore
    expression: >-
      request.kind.kind != 'CronJob' || request.operation != 'CREATE' || ['velero.io/restore-name', 'countersign.dev/release'].exists(k,
      !(k in object.metadata.?labels.orValue({}))) ||
      !authorizer.group('countersign.dev').resource('releases').check('restore').allowed()
  variables:
  - name: operator
    expression: "'system:serviceaccount:{{ .Release.Namespace }}:countersign-operator'"
  # Controllers of Kubernetes that run and delete Jobs. They use the last name if the controller
  # manager runs without separate ServiceAccounts.
  - name: controllers
    expression: >-
      ['system:serviceaccount:kube-system:job-controller',
      'system:serviceaccount:kube-system:ttl-after-finished-controller',
      'system:serviceaccount:kube-system:generic-garbage-collector',
      'system:serviceaccount:kube-system:namespace-controller',
      'system:kube-controller-manager']
  # Controllers of Kubernetes that remove the owners of CronJobs.
  - name: cronJobControllers
    expression: "['system:serviceaccount:kube-system:generic-garbage-collector', 'system:kube-controller-manager']"
  # Controllers of Kubernetes that run CronJobs.
  - name: schedulers
    expression: "['system:serviceaccount:kube-system:cronjob-controller', 'system:kube-controller-manager']"
  - name: isJob
    expression: request.kind.kind == 'Job'
  - name: newLabels
    expression: "object != null && has(object.metadata.labels) ? object.metadata.labels : {}"
  - name: oldLabels
    expression: "oldObject != null && has(oldObject.metadata.labels) ? oldObject.metadata.labels : {}"
  - name: release
    expression: >-
      variables.oldLabels[?'countersign.dev/release'].orValue(variables.newLabels[?'countersign.dev/release'].orValue('RELEASE'))
  - name: name
    expression: "oldObject != null ? oldObject.metadata.name : object.metadata.?name.orValue('')"
  - name: newAnnotations
    expression: "object != null && has(object.metadata.annotations) ? object.metadata.annotations : {}"
  - name: oldAnnotations
    expression: "oldObject != null && has(oldObject.metadata.annotations) ? oldObject.metadata.annotations : {}"
  # An update that changes neither the owners, nor the labels and annotations on which Countersign relies.
  - name: keepsMetadata
    expression: >-
      request.operation == 'UPDATE' && object.metadata.?ownerReferences == oldObject.metadata.?ownerReferences &&
      !(variables.newLabels != variables.oldLabels && [variables.newLabels, variables.oldLabels].exists(m, m.exists(k,
      k.startsWith('countersign.dev/') && variables.newLabels[?k] != variables.oldLabels[?k]))) &&
      !(variables.newAnnotations != variables.oldAnnotations && [variables.newAnnotations, variables.oldAnnotations].exists(m, m.exists(k,
      k.startsWith('countersign.dev/') && variables.newAnnotations[?k] != variables.oldAnnotations[?k])))
  - name: status
    expression: "request.operation == 'UPDATE' ? [dyn(object).?status.orValue({}), dyn(oldObject).?status.orValue({})] : []"
  # The conditions of Kubernetes, in the new and the old Job.
  - name: results
    expression: >-
      variables.status.map(s, s.?conditions.orValue([]).filter(c,
      c.type in ['Complete', 'Failed', 'FailureTarget', 'SuccessCriteriaMet', 'Suspended']))
  # The next Job with this name would adopt orphaned Pods, with their results.
  - name: harmless
    expression: >-
      variables.keepsMetadata && object.spec == oldObject.spec && variables.results[0] == variables.results[1] &&
      variables.status.all(s, s.all(k, k == 'conditions' || variables.status[0][?k] == variables.status[1][?k])) &&
      !('orphan' in object.metadata.?finalizers.orValue([]))
  - name: allowed
    expression: >-
      request.userInfo.username == variables.operator ||
      (request.operation != 'CREATE' && variables.controllers.exists(c, c == request.userInfo.username)) ||
      variables.harmless
  - name: ofCronJob
    expression: "'countersign.dev/cronjob' in (oldObject != null ? variables.oldLabels : variables.newLabels)"
  # A scheduled run. Its Pods cannot pass for those of a color, check or pre-promotion Job.
  - name: scheduled
    expression: >-
      request.operation == 'CREATE' &&
      request.userInfo.username in variables.schedulers &&
      [variables.newLabels, object.spec.template.?metadata.?labels.orValue({})].all(l, l.all(k,
      !k.startsWith('countersign.dev/') || k in ['countersign.dev/release', 'countersign.dev/cronjob']))
  validations:
  # People can stop a run, because no decision depends on its result.
  - expression: "!variables.isJob || !variables.ofCronJob || variables.allowed || variables.scheduled || request.operation == 'DELETE'"
    messageExpression: >-
      'You cannot ' + request.operation.lowerAscii() + ' Job ' + variables.name + ', because only the schedule of Release ' +
      variables.release + ' starts such Jobs: to run the approved Job once, use kubectl countersign run ' + variables.release + ' --cronjob NAME'
  - expression: "!variables.isJob || variables.ofCronJob || variables.allowed"
    messageExpression: >-
      'You cannot ' + request.operation.lowerAscii() + ' Job ' + variables.name + ', because the labels ' +
      'countersign.dev/* mark the Jobs of a Release: remove these labels, or retry the candidate with kubectl ' +
      'countersign retry ' + variables.release
  - expression: >-
      variables.isJob || request.userInfo.username == variables.operator || variables.keepsMetadata && object.spec == oldObject.spec ||
      request.operation == 'UPDATE' && variables.cronJobControllers.exists(c, c == request.userInfo.username)
    messageExpression: >-
      'You cannot ' + request.operation.lowerAscii() + ' CronJob ' + request.name + ', because the labels countersign.dev/* ' +
      'belong to a Release: change the CronJob in spec.workloads of the Release instead, also to suspend it'
  # The status tells the CronJob controller which runs are over, and which Jobs it has to wait for or replace.
  - expression: >-
      variables.isJob || request.?subResource.orValue('') != 'status' || variables.status[0] == variables.status[1] ||
      request.userInfo.username in variables.schedulers
    messageExpression: >-
      'You cannot change the status of CronJob ' + request.name + ', because only Kubernetes may: to skip runs, suspend it in Release ' +
      variables.release
  # The operator cannot write an object that others have filled up to the limits of the API server.
  - expression: >-
      variables.isJob || request.operation != 'UPDATE' || request.userInfo.username == variables.operator ||
      variables.newLabels == variables.oldLabels && variables.newAnnotations == variables.oldAnnotations ||
      bytes('%s%s'.format([variables.newLabels, variables.newAnnotations])).size() <= 65536
    messageExpression: >-
      'The labels and annotations of CronJob ' + request.name + ' would exceed 64 KiB, so the operator might fail to update it: remove some'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  {{- with .Values.commonLabels }}
  labels: {{ toJson . }}
  {{- end }}
  name: jobs-run-as-approved.countersign.dev
spec:
  policyName: jobs-run-as-approved.countersign.dev
  validationActions: [Deny]
  matchResources:
    namespaceSelector:
      matchLabels:
        admission.countersign.dev/governed: "true"

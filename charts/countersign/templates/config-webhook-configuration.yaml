{{- /* Generated from config/webhook/configuration.yaml. To change it, edit that file and run: make generate */}}
---
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# The API server calls the webhook for every change of a Release. The webhook records authors and
# signs votes. The status and scale subresources do not use it, so an automatic rollback works
# without the webhook. The operator sets caBundle.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: countersign
  labels:
    admissions.enforcer/disabled: "true" # AKS then does not change the selectors
    {{- with .Values.commonLabels }}{{ toYaml . | nindent 4 }}{{ end }}
webhooks:
- name: releases.countersign.dev
  admissionReviewVersions: [v1]
  clientConfig:
    service:
      namespace: {{ .Release.Namespace }}
      name: countersign-webhook
      path: /mutate-countersign-dev-v1alpha2-release
      port: 443
  failurePolicy: Fail
  matchPolicy: Equivalent
  reinvocationPolicy: IfNeeded
  sideEffects: None
  timeoutSeconds: 5
  matchConditions:
  # Two requests must work while the webhook is down: one that only changes the annotations of a
  # rollback, and one that only removes finalizers from a deleted Release. The next entry takes them.
  # No manager may gain fields of the spec on the way, because its next sync would delete them.
  - name: no-emergency
    expression: >-
      oldObject == null || !(
      (has(oldObject.metadata.deletionTimestamp) && object.metadata.?finalizers != oldObject.metadata.?finalizers
      ? object.metadata.?finalizers.orValue([]).all(f, f in oldObject.metadata.?finalizers.orValue([]))
      : object.metadata.?annotations[?'countersign.dev/rollback'] != oldObject.metadata.?annotations[?'countersign.dev/rollback'] &&
      object.metadata.?finalizers == oldObject.metadata.?finalizers &&
      object.metadata.?managedFields.orValue([]).filter(m, m.operation == 'Apply') ==
      oldObject.metadata.?managedFields.orValue([]).filter(m, m.operation == 'Apply') &&
      object.metadata.?managedFields.orValue([]).all(m, m.operation == 'Apply' || m.?manager.orValue('') == 'ancient-changes' ||
      !m.?fieldsV1[?'f:spec'].hasValue() || oldObject.metadata.?managedFields.orValue([]).exists(o,
      o.?manager == m.?manager && o.?fieldsV1[?'f:spec'] == m.?fieldsV1[?'f:spec']))) &&
      object.?spec == oldObject.?spec &&
      ['labels', 'ownerReferences', 'generateName'].all(k, object.metadata[?k] == oldObject.metadata[?k]) &&
      [object, oldObject].all(o, o.metadata.?annotations.orValue({}).all(k,
      k in ['countersign.dev/rollback', 'countersign.dev/rollback-by'] ||
      object.metadata.?annotations[?k] == oldObject.metadata.?annotations[?k])))
  rules:
  - apiGroups: [countersign.dev]
    apiVersions: ["*"]
    operations: [CREATE, UPDATE]
    resources: [releases]
    scope: Namespaced
# The same webhook, for rollbacks and deleted Releases. It records who requests a rollback. If it does
# not answer, the admission policies alone decide. A request that changes more also matches the entry
# above, which then denies it.
- name: emergencies.countersign.dev
  admissionReviewVersions: [v1]
  clientConfig:
    service:
      namespace: {{ .Release.Namespace }}
      name: countersign-webhook
      path: /mutate-countersign-dev-v1alpha2-release
      port: 443
  failurePolicy: Ignore
  matchPolicy: Equivalent
  reinvocationPolicy: IfNeeded
  sideEffects: None
  timeoutSeconds: 2
  matchConditions:
  - name: emergency
    expression: >-
      has(oldObject.metadata.deletionTimestamp) && object.metadata.?finalizers != oldObject.metadata.?finalizers ||
      object.metadata.?annotations[?'countersign.dev/rollback'] != oldObject.metadata.?annotations[?'countersign.dev/rollback']
  rules:
  - apiGroups: [countersign.dev]
    apiVersions: ["*"]
    operations: [UPDATE]
    resources: [releases]
    scope: Namespaced
# This webhook checks ApprovalPolicies, and signs who changes or deletes them. If it does not answer, the API server
# accepts the request, so that a change freeze is always possible. The author is then unknown. With an invalid
# policy, nothing is promoted.
- name: approvalpolicies.countersign.dev
  admissionReviewVersions: [v1]
  clientConfig:
    service:
      namespace: {{ .Release.Namespace }}
      name: countersign-webhook
      path: /mutate-countersign-dev-v1alpha2-approvalpolicy
      port: 443
  failurePolicy: Ignore
  matchPolicy: Equivalent
  reinvocationPolicy: Never
  sideEffects: NoneOnDryRun
  timeoutSeconds: 5
  rules:
  - apiGroups: [countersign.dev]
    apiVersions: ["*"]
    operations: [CREATE, UPDATE, DELETE]
    resources: [approvalpolicies]
    scope: Cluster
# This webhook checks the expressions and placeholders of a CheckTemplate. If it does not answer, the API server accepts the
# template. An invalid template never gets a clear answer, so it promotes nothing and rolls nothing back.
- name: checktemplates.countersign.dev
  admissionReviewVersions: [v1]
  clientConfig:
    service:
      namespace: {{ .Release.Namespace }}
      name: countersign-webhook
      path: /validate-countersign-dev-v1alpha2-checktemplate
      port: 443
  failurePolicy: Ignore
  matchPolicy: Equivalent
  reinvocationPolicy: Never
  sideEffects: None
  timeoutSeconds: 5
  matchConditions:
  - name: has-a-new-api
    expression: "has(object.spec) && has(object.spec.api) && (oldObject == null || object.spec != oldObject.spec)"
  rules:
  - apiGroups: [countersign.dev]
    apiVersions: ["*"]
    operations: [CREATE, UPDATE]
    resources: [checktemplates]
    scope: Cluster
# This webhook turns a restart, such as Reloader's, into a request to the operator. It comes before the
# one that records the authors of templates. If it does not answer, a restart is a change like any other.
- name: restarts.countersign.dev
  admissionReviewVersions: [v1]
  clientConfig:
    service:
      namespace: {{ .Release.Namespace }}
      name: countersign-webhook
      path: /mutate-apps-v1-restart
      port: 443
  failurePolicy: Ignore
  matchPolicy: Equivalent
  reinvocationPolicy: Never
  sideEffects: None
  timeoutSeconds: 2
  namespaceSelector:
    matchLabels:
      admission.countersign.dev/governed: "true"
    {{- with .Values.watchNamespaces }}
    matchExpressions:
    - {key: kubernetes.io/metadata.name, operator: In, values: {{ append . "countersign-probe" | toJson }}}
    {{- end }}
  matchConditions:
  - name: may-be-a-restart
    expression: >-
      !request.userInfo.username.endsWith(':countersign-operator') &&
      ['countersign.dev/release', 'countersign.dev/template-of'].exists(k, oldObject.metadata.?labels[?k].hasValue()) &&
      (['kubectl.kubernetes.io/restartedAt', 'reloader.stakater.com/last-reloaded-from'].exists(k,
      object.spec.template.?metadata.?annotations[?k].hasValue()) ||
      object.spec.template.spec.containers.exists(c, c.?env.orValue([]).exists(e, e.name.startsWith('STAKATER_'))))
  rules:
  - apiGroups: [apps]
    apiVersions: ["*"]
    operations: [UPDATE]
    resources: [deployments, statefulsets]
    scope: Namespaced
# This webhook records who changes ConfigMaps and Secrets, in namespaces with the label below. It
# denies only what it cannot read. If it does not answer, the API server accepts the change, and the author is unknown.
- name: config-authors.countersign.dev
  admissionReviewVersions: [v1]
  clientConfig:
    service:
      namespace: {{ .Release.Namespace }}
      name: countersign-webhook
      path: /mutate-v1-config
      port: 443
  failurePolicy: Ignore
  matchPolicy: Equivalent
  reinvocationPolicy: IfNeeded
  sideEffects: NoneOnDryRun # it makes Helm wait
  timeoutSeconds: 2
  namespaceSelector:
    matchLabels:
      admission.countersign.dev/governed: "true"
    {{- with .Values.watchNamespaces }}
    matchExpressions:
    - {key: kubernetes.io/metadata.name, operator: In, values: {{ append . "countersign-probe" | toJson }}}
    {{- end }}
  matchConditions:
  # Helm's release Secrets are large and compressed, and no Pod uses them.
  - name: not-a-helm-release
    expression: "!has(object.type) || object.type != 'helm.sh/release.v1'"
  - name: not-a-ledger-of-the-operator
    expression: "request.namespace != 'countersign-probe' || !object.metadata.?labels[?'countersign.dev/ledger'].hasValue()"
  rules:
  - apiGroups: [""]
    apiVersions: ["*"]
    operations: [CREATE, UPDATE]
    resources: [configmaps, secrets]
    scope: Namespaced
# The admission policies allow users with the verb restore to create the objects of a Release from a backup. This
# webhook denies automation that no ApprovalPolicy names, and objects of a Release with an active revision.
- name: backups.countersign.dev
  admissionReviewVersions: [v1]
  clientConfig:
    service:
      namespace: {{ .Release.Namespace }}
      name: countersign-webhook
      path: /validate-backup
      port: 443
  failurePolicy: Fail
  matchPolicy: Equivalent
  reinvocationPolicy: IfNeeded
  sideEffects: None
  timeoutSeconds: 5
  namespaceSelector:
    matchLabels:
      admission.countersign.dev/governed: "true"
    {{- with .Values.watchNamespaces }}
    matchExpressions:
    - {key: kubernetes.io/metadata.name, operator: In, values: {{ append . "countersign-probe" | toJson }}}
    {{- end }}
  objectSelector:
    matchExpressions:
    - {key: velero.io/restore-name, operator: Exists}
    - {key: countersign.dev/release, operator: Exists}
  matchConditions:
  # Kubernetes copies the labels of a restored Service to its endpoints.
  - name: may-restore
    expression: >-
      request.userInfo.username != 'system:kube-controller-manager' &&
      authorizer.group('countersign.dev').resource('releases').check('restore').allowed()
  rules:
  - apiGroups: ["", apps, batch, discovery.k8s.io]
    apiVersions: ["*"]
    operations: [CREATE]
    resources: [configmaps, secrets, pods, services, endpoints, deployments, replicasets, statefulsets, controllerrevisions, cronjobs,
      endpointslices]
    scope: Namespaced
# This webhook restores what the operator wrote to a Service, so that people can apply its manifest. It also holds back the
# selector of a Service that somebody creates again. If it does not answer, the policies only-releases-route-traffic and
# no-foreign-endpoints deny such a write. For the operator, it gives up the ownership of the changed fields.
- name: services.countersign.dev
  admissionReviewVersions: [v1]
  clientConfig:
    service:
      namespace: {{ .Release.Namespace }}
      name: countersign-webhook
      path: /mutate-v1-service
      port: 443
  failurePolicy: Ignore
  matchPolicy: Equivalent
  reinvocationPolicy: Never
  sideEffects: None
  timeoutSeconds: 2
  namespaceSelector:
    matchLabels:
      admission.countersign.dev/governed: "true"
    {{- with .Values.watchNamespaces }}
    matchExpressions:
    - {key: kubernetes.io/metadata.name, operator: In, values: {{ append . "countersign-probe" | toJson }}}
    {{- end }}
  matchConditions:
  - name: may-belong-to-a-release
    expression: >-
      oldObject == null || !has(oldObject.spec.selector) || [object, oldObject].exists(o, o.metadata.?labels[?'countersign.dev/release'].hasValue()) ||
      object.spec.?ports != oldObject.spec.?ports || object.spec.?selector != oldObject.spec.?selector ||
      object.metadata.?annotations[?'receipts.countersign.dev/config-authors'] != oldObject.metadata.?annotations[?'receipts.countersign.dev/config-authors']
  # The operator asks for strict validation in each write that may wait for the webhook. An automatic rollback must
  # not wait. Tenants can give an account the name of the operator, but not its right.
  - name: not-urgent
    expression: >-
      !request.userInfo.username.endsWith(':countersign-operator') || request.options.?fieldValidation.orValue('') == 'Strict' ||
      !authorizer.group('countersign.dev').resource('releaseindexes').check('update').allowed()
  rules:
  - apiGroups: [""]
    apiVersions: ["*"]
    operations: [CREATE, UPDATE]
    resources: [services]
    scope: Namespaced
# This webhook records who changes Deployments, StatefulSets and CronJobs, and keeps those in spec.workloads
# paused. If it does not answer, the author is unknown, and the admission policies keep the pause.
- name: deployments.countersign.dev
  admissionReviewVersions: [v1]
  clientConfig:
    service:
      namespace: {{ .Release.Namespace }}
      name: countersign-webhook
      path: /mutate-apps-v1-deployment
      port: 443
  failurePolicy: Ignore
  matchPolicy: Equivalent
  reinvocationPolicy: IfNeeded
  sideEffects: NoneOnDryRun # it makes Helm wait
  timeoutSeconds: 2
  namespaceSelector:
    matchLabels:
      admission.countersign.dev/governed: "true"
    {{- with .Values.watchNamespaces }}
    matchExpressions:
    - {key: kubernetes.io/metadata.name, operator: In, values: {{ append . "countersign-probe" | toJson }}}
    {{- end }}
  objectSelector:
    matchExpressions:
    - {key: countersign.dev/release, operator: DoesNotExist}
  matchConditions:
  - name: not-scaled-by-kubernetes-or-the-operator # they read no warning
    expression: >-
      request.?subResource.orValue('') != 'scale' ||
      !request.userInfo.username.startsWith('system:serviceaccount:kube-system:') &&
      request.userInfo.username != 'system:kube-controller-manager' && !request.userInfo.username.endsWith(':countersign-operator')
  rules:
  - apiGroups: [apps]
    apiVersions: ["*"]
    operations: [CREATE, UPDATE]
    resources: [deployments, deployments/scale, statefulsets]
    scope: Namespaced
  - apiGroups: [batch]
    apiVersions: ["*"]
    operations: [CREATE, UPDATE]
    resources: [cronjobs]
    scope: Namespaced
# The same webhook makes a Deployment in spec.workloads show the Pods that serve in its place. If it does not
# answer, the Deployment shows its own Pods.
- name: deployment-status.countersign.dev
  admissionReviewVersions: [v1]
  clientConfig:
    service:
      namespace: {{ .Release.Namespace }}
      name: countersign-webhook
      path: /mutate-apps-v1-deployment
      port: 443
  failurePolicy: Ignore
  matchPolicy: Equivalent
  reinvocationPolicy: Never
  sideEffects: None
  timeoutSeconds: 1
  namespaceSelector:
    matchLabels:
      admission.countersign.dev/governed: "true"
    {{- with .Values.watchNamespaces }}
    matchExpressions:
    - {key: kubernetes.io/metadata.name, operator: In, values: {{ append . "countersign-probe" | toJson }}}
    {{- end }}
  objectSelector: # cheaper than the condition, which is about the stored object
    matchExpressions:
    - {key: countersign.dev/template-of, operator: Exists}
  matchConditions:
  - name: is-in-a-workloadref
    expression: "oldObject.metadata.?labels[?'countersign.dev/template-of'].hasValue()"
  rules:
  - apiGroups: [apps]
    apiVersions: ["*"]
    operations: [UPDATE]
    resources: [deployments/status]
    scope: Namespaced
# The same webhook keeps the current revision of a held StatefulSet. If it does not answer, statefulsets-run-as-approved denies the Pods
# of another revision, until the operator has restored it.
- name: statefulset-status.countersign.dev
  admissionReviewVersions: [v1]
  clientConfig:
    service:
      namespace: {{ .Release.Namespace }}
      name: countersign-webhook
      path: /mutate-apps-v1-deployment
      port: 443
  failurePolicy: Ignore
  matchPolicy: Equivalent
  reinvocationPolicy: Never
  sideEffects: None
  timeoutSeconds: 1
  namespaceSelector:
    matchLabels:
      admission.countersign.dev/governed: "true"
    {{- with .Values.watchNamespaces }}
    matchExpressions:
    - {key: kubernetes.io/metadata.name, operator: In, values: {{ append . "countersign-probe" | toJson }}}
    {{- end }}
  matchConditions:
  - name: is-held
    expression: oldObject.spec.?updateStrategy.?rollingUpdate.?partition.orValue(0) == 1073741824
  rules:
  - apiGroups: [apps]
    apiVersions: ["*"]
    operations: [UPDATE]
    resources: [statefulsets/status]
    scope: Namespaced
# This webhook makes a PodDisruptionBudget leave out the idle color, which the operator names in an annotation. If it does not
# answer, the selector stays as it was sent, and the operator tries again.
- name: budgets.countersign.dev
  admissionReviewVersions: [v1]
  clientConfig:
    service:
      namespace: {{ .Release.Namespace }}
      name: countersign-webhook
      path: /mutate-policy-v1-poddisruptionbudget
      port: 443
  failurePolicy: Ignore
  matchPolicy: Equivalent
  reinvocationPolicy: Never
  sideEffects: None
  timeoutSeconds: 1
  namespaceSelector:
    matchLabels:
      admission.countersign.dev/governed: "true"
    {{- with .Values.watchNamespaces }}
    matchExpressions:
    - {key: kubernetes.io/metadata.name, operator: In, values: {{ append . "countersign-probe" | toJson }}}
    {{- end }}
  matchConditions:
  - name: covers-a-release
    expression: >-
      [object, oldObject].exists(o, o != null && o.metadata.?annotations.orValue({}).exists(k, k.startsWith('idle.countersign.dev/')))
  rules:
  - apiGroups: [policy]
    apiVersions: ["*"]
    operations: [CREATE, UPDATE]
    resources: [poddisruptionbudgets]
    scope: Namespaced
# This webhook warns if somebody deletes what the active or the previous revision needs to start a Pod, or the template
# of Pods that keep running. It can also record who deletes an optional workload. It denies nothing.
- name: deletions.countersign.dev
  admissionReviewVersions: [v1]
  clientConfig:
    service:
      namespace: {{ .Release.Namespace }}
      name: countersign-webhook
      path: /warn-of-deletion
      port: 443
  failurePolicy: Ignore
  matchPolicy: Equivalent
  reinvocationPolicy: Never
  sideEffects: NoneOnDryRun
  timeoutSeconds: 2
  namespaceSelector:
    matchLabels:
      admission.countersign.dev/governed: "true"
    {{- with .Values.watchNamespaces }}
    matchExpressions:
    - {key: kubernetes.io/metadata.name, operator: In, values: {{ append . "countersign-probe" | toJson }}}
    {{- end }}
  matchConditions:
  # Controllers read no warnings, and the deletion of a namespace must not wait for the webhook.
  - name: a-tool-or-person-deletes
    expression: >-
      !request.userInfo.username.startsWith('system:serviceaccount:kube-system:') &&
      request.userInfo.username != 'system:kube-controller-manager' && !request.userInfo.username.endsWith(':countersign-operator') &&
      (!has(oldObject.type) || oldObject.type != 'helm.sh/release.v1')
  rules:
  - apiGroups: [""]
    apiVersions: ["*"]
    operations: [DELETE]
    resources: [serviceaccounts, persistentvolumeclaims, secrets, configmaps]
    scope: Namespaced
  - apiGroups: [apps, batch]
    apiVersions: ["*"]
    operations: [DELETE]
    resources: [deployments, statefulsets, cronjobs]
    scope: Namespaced
# This webhook records who creates a hook Job, and keeps it from starting Pods if a jobRef names it. If it does not answer, the hook
# runs, and the status of the Release reports that.
- name: hooks.countersign.dev
  admissionReviewVersions: [v1]
  clientConfig:
    service:
      namespace: {{ .Release.Namespace }}
      name: countersign-webhook
      path: /mutate-batch-v1-job
      port: 443
  failurePolicy: Ignore
  matchPolicy: Equivalent
  reinvocationPolicy: IfNeeded
  sideEffects: None
  timeoutSeconds: 5
  namespaceSelector:
    matchLabels:
      admission.countersign.dev/governed: "true"
    {{- with .Values.watchNamespaces }}
    matchExpressions:
    - {key: kubernetes.io/metadata.name, operator: In, values: {{ append . "countersign-probe" | toJson }}}
    {{- end }}
  objectSelector:
    matchExpressions:
    - {key: countersign.dev/release, operator: DoesNotExist}
  matchConditions:
  - name: a-tool-or-person-creates
    expression: "!object.metadata.?ownerReferences.orValue([]).exists(r, r.?controller.orValue(false))"
  rules:
  - apiGroups: [batch]
    apiVersions: ["*"]
    operations: [CREATE]
    resources: [jobs]
    scope: Namespaced
# This webhook delays the first Pods of a workload or Job from a chart by some seconds, because a Release of the same apply may
# name it. If it does not answer, the Pods start at once.
- name: first-pods.countersign.dev
  admissionReviewVersions: [v1]
  clientConfig:
    service:
      namespace: {{ .Release.Namespace }}
      name: countersign-webhook
      path: /delay-first-pods
      port: 443
  failurePolicy: Ignore
  matchPolicy: Equivalent
  reinvocationPolicy: Never
  sideEffects: None
  timeoutSeconds: 5 # only controllers wait for it, and on a busy API server its reads take more than a second
  namespaceSelector:
    matchLabels:
      admission.countersign.dev/governed: "true"
    {{- with .Values.watchNamespaces }}
    matchExpressions:
    - {key: kubernetes.io/metadata.name, operator: In, values: {{ append . "countersign-probe" | toJson }}}
    {{- end }}
  objectSelector:
    matchExpressions:
    - {key: countersign.dev/release, operator: DoesNotExist}
  matchConditions:
  - name: may-be-the-first
    expression: >-
      object.metadata.?ownerReferences.orValue([]).exists(r, r.?controller.orValue(false) && (r.kind in ['CronJob', 'Job', 'StatefulSet'] ||
      r.kind == 'Deployment' && object.metadata.?annotations[?'deployment.kubernetes.io/revision'].orValue('') == '1')) &&
      !object.metadata.?annotations[?'cronjob.kubernetes.io/instantiate'].hasValue()
  rules:
  - apiGroups: [""]
    apiVersions: ["*"]
    operations: [CREATE]
    resources: [pods]
    scope: Namespaced
  - apiGroups: [apps]
    apiVersions: ["*"]
    operations: [CREATE]
    resources: [replicasets]
    scope: Namespaced
  - apiGroups: [batch]
    apiVersions: ["*"]
    operations: [CREATE]
    resources: [jobs]
    scope: Namespaced
# This webhook removes injected containers from the Pod that only shows which images some tags stand for. If it does not answer,
# pods-run-as-approved denies such containers.
- name: pins.countersign.dev
  admissionReviewVersions: [v1]
  clientConfig:
    service:
      namespace: {{ .Release.Namespace }}
      name: countersign-webhook
      path: /mutate-v1-pin-pod
      port: 443
  failurePolicy: Ignore
  matchPolicy: Equivalent
  reinvocationPolicy: IfNeeded
  sideEffects: None
  timeoutSeconds: 1
  namespaceSelector:
    matchLabels:
      admission.countersign.dev/governed: "true"
    {{- with .Values.watchNamespaces }}
    matchExpressions:
    - {key: kubernetes.io/metadata.name, operator: In, values: {{ append . "countersign-probe" | toJson }}}
    {{- end }}
  objectSelector:
    matchExpressions:
    - {key: countersign.dev/pin, operator: Exists}
  rules:
  - apiGroups: [""]
    apiVersions: ["*"]
    operations: [CREATE]
    resources: [pods]
    scope: Namespaced
# This webhook warns about workloads that belong to no Release. It comes last, so that it sees the label
# countersign.dev/template-of. It denies only a change that would end running Pods without a replacement.
- name: unmanaged-workloads.countersign.dev
  admissionReviewVersions: [v1]
  clientConfig:
    service:
      namespace: {{ .Release.Namespace }}
      name: countersign-webhook
      path: /validate-unmanaged-workloads
      port: 443
  failurePolicy: Ignore
  matchPolicy: Equivalent
  reinvocationPolicy: Never
  sideEffects: None
  timeoutSeconds: 1
  namespaceSelector:
    matchLabels:
      admission.countersign.dev/governed: "true"
    {{- with .Values.watchNamespaces }}
    matchExpressions:
    - {key: kubernetes.io/metadata.name, operator: In, values: {{ append . "countersign-probe" | toJson }}}
    {{- end }}
  objectSelector:
    matchExpressions:
    - {key: countersign.dev/release, operator: DoesNotExist}
  matchConditions:
  # Controllers read no warnings, and their Pods must not wait for the webhook.
  - name: a-manifest-changes
    expression: >-
      (!object.metadata.?ownerReferences.orValue([]).exists(r, r.?controller.orValue(false)) ||
      request.kind.kind == 'Job' && object.metadata.?annotations[?'cronjob.kubernetes.io/instantiate'].hasValue()) &&
      !request.userInfo.username.endsWith(':countersign-operator') && request.namespace != 'countersign-probe' &&
      (oldObject == null || object.spec != oldObject.spec)
  rules:
  - apiGroups: ["", apps, batch]
    apiVersions: ["*"]
    operations: [CREATE, UPDATE]
    resources: [pods, replicationcontrollers, deployments, replicasets, statefulsets, daemonsets, jobs, cronjobs]
    scope: Namespaced
# This webhook signs who changes a workload that belongs to no Release, for the AuditRecord of that change. It comes after the others,
# so that it sees their changes. It denies nothing. If it does not answer, the author is unknown.
- name: workload-changes.countersign.dev
  admissionReviewVersions: [v1]
  clientConfig:
    service:
      namespace: {{ .Release.Namespace }}
      name: countersign-webhook
      path: /sign-change
      port: 443
  failurePolicy: Ignore
  matchPolicy: Equivalent
  reinvocationPolicy: IfNeeded
  sideEffects: NoneOnDryRun # it stores who deletes an object
  timeoutSeconds: 1
  namespaceSelector:
    matchLabels:
      admission.countersign.dev/governed: "true"
    {{- with .Values.watchNamespaces }}
    matchExpressions:
    - {key: kubernetes.io/metadata.name, operator: In, values: {{ append . "countersign-probe" | toJson }}}
    {{- end }}
  objectSelector:
    matchExpressions:
    - {key: countersign.dev/release, operator: DoesNotExist}
  matchConditions:
  # The template of a Release needs no receipt, but a manifest can have that of another user.
  - name: no-release-holds-it
    expression: >-
      !(request.resource.resource in ['deployments', 'statefulsets', 'cronjobs']) ||
      [object, oldObject].exists(o, o != null && !o.metadata.?labels[?'countersign.dev/template-of'].hasValue()) ||
      object == null || ['changes.countersign.dev/' + request.resource.resource].exists(k,
      object.metadata.?annotations[?k].orValue('') != (oldObject == null ? '' : oldObject.metadata.?annotations[?k].orValue('')))
  # The deletion of a namespace must not wait for the webhook.
  - name: a-tool-or-person-deletes
    expression: >-
      request.operation != 'DELETE' || !request.userInfo.username.startsWith('system:serviceaccount:kube-system:') &&
      request.userInfo.username != 'system:kube-controller-manager' && !request.userInfo.username.startsWith('system:node:') &&
      (!has(oldObject.type) || oldObject.type != 'helm.sh/release.v1')
  - name: may-be-a-change
    expression: >-
      request.namespace != 'countersign-probe' && (request.operation != 'UPDATE' || request.resource.resource != 'pods' ||
      object.spec != oldObject.spec || object.metadata.?labels != oldObject.metadata.?labels ||
      object.metadata.?annotations[?'changes.countersign.dev/pods'] != oldObject.metadata.?annotations[?'changes.countersign.dev/pods'])
  # A rollback must not wait. Tenants can give an account the name of the operator, but not its permission.
  - name: not-urgent
    expression: >-
      !request.userInfo.username.endsWith(':countersign-operator') || request.operation == 'UPDATE' && request.resource.resource != 'pods' ||
      !authorizer.group('countersign.dev').resource('releaseindexes').check('update').allowed()
  rules:
  - apiGroups: ["", apps, batch]
    apiVersions: ["*"]
    operations: [CREATE, UPDATE, DELETE]
    resources: [pods, deployments, replicasets, statefulsets, jobs, cronjobs]
    scope: Namespaced
  - apiGroups: [""]
    apiVersions: ["*"]
    operations: [DELETE] # config-authors signs their other changes
    resources: [configmaps, secrets]
    scope: Namespaced
# The same webhook, for the kinds whose changes are recorded with any labels.
- name: other-changes.countersign.dev
  admissionReviewVersions: [v1]
  clientConfig:
    service:
      namespace: {{ .Release.Namespace }}
      name: countersign-webhook
      path: /sign-change
      port: 443
  failurePolicy: Ignore
  matchPolicy: Equivalent
  reinvocationPolicy: IfNeeded
  sideEffects: NoneOnDryRun # it stores who deletes an object
  timeoutSeconds: 1
  namespaceSelector:
    matchLabels:
      admission.countersign.dev/governed: "true"
    {{- with .Values.watchNamespaces }}
    matchExpressions:
    - {key: kubernetes.io/metadata.name, operator: In, values: {{ append . "countersign-probe" | toJson }}}
    {{- end }}
  matchConditions:
  # The deletion of a namespace must not wait for the webhook.
  - name: a-tool-or-person-deletes
    expression: >-
      request.operation != 'DELETE' || !request.userInfo.username.startsWith('system:serviceaccount:kube-system:') &&
      request.userInfo.username != 'system:kube-controller-manager' && !request.userInfo.username.startsWith('system:node:') &&
      (!has(oldObject.type) || oldObject.type != 'helm.sh/release.v1')
  # Of the operator's writes, only a new type of a Service would look like a change. It asks for strict validation if it may wait.
  - name: not-the-operator
    expression: >-
      !request.userInfo.username.endsWith(':countersign-operator') ||
      request.operation == 'UPDATE' && object.?spec.?type != oldObject.?spec.?type &&
      request.options.?fieldValidation.orValue('') == 'Strict' ||
      !authorizer.group('countersign.dev').resource('releaseindexes').check('update').allowed()
  rules:
  - apiGroups: ["", apps, networking.k8s.io, rbac.authorization.k8s.io, gateway.networking.k8s.io, route.openshift.io,
      networking.istio.io, traefik.io]
    apiVersions: ["*"]
    operations: [CREATE, UPDATE, DELETE]
    resources: [daemonsets, replicationcontrollers, services, serviceaccounts, ingresses, networkpolicies, roles, rolebindings,
      httproutes, grpcroutes, tlsroutes, tcproutes, udproutes, routes, virtualservices, ingressroutes]
    scope: Namespaced
  - apiGroups: [""]
    apiVersions: ["*"]
    operations: [DELETE]
    resources: [persistentvolumeclaims]
    scope: Namespaced
# The API server discards the status in these writes, but only after admission. Its empty items can grow so much in a review that the
# webhooks above time out, and fail open. This one denies such a write, whether or not it answers.
- name: padding.countersign.dev
  admissionReviewVersions: [v1]
  clientConfig:
    service:
      namespace: {{ .Release.Namespace }}
      name: countersign-webhook
      path: /deny-padding
      port: 443
  failurePolicy: Fail
  matchPolicy: Equivalent
  reinvocationPolicy: Never
  sideEffects: None
  timeoutSeconds: 5
  namespaceSelector:
    matchLabels:
      admission.countersign.dev/governed: "true"
    {{- with .Values.watchNamespaces }}
    matchExpressions:
    - {key: kubernetes.io/metadata.name, operator: In, values: {{ append . "countersign-probe" | toJson }}}
    {{- end }}
  matchConditions:
  - name: has-a-padded-status
    expression: >-
      has(object.status) && type(object.status) == map && object.status.exists(k, [object.status[k]].exists(v,
      type(v) == list && size(v) > 1000 || type(v) == map && v.exists(j, type(v[j]) == list && size(v[j]) > 1000))) &&
      (oldObject == null || object.?status != oldObject.?status)
  rules:
  - apiGroups: ["", apps, batch, policy, countersign.dev]
    apiVersions: ["*"]
    operations: [CREATE, UPDATE]
    resources: [pods, services, deployments, statefulsets, daemonsets, replicasets, jobs, cronjobs, poddisruptionbudgets, releases]
    scope: Namespaced

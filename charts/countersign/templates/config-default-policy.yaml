{{- /* Generated from config/default/policy.yaml. To change it, edit that file and run: make generate */}}
---
{{- if and .Values.firstPolicy.enabled (not (and (.Capabilities.APIVersions.Has "countersign.dev/v1alpha2/ApprovalPolicy") (lookup "countersign.dev/v1alpha2" "ApprovalPolicy" "" "default"))) }}
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# The first policy of an installation. In namespace default, one person who did not change the
# Release must approve it. That person needs role countersign-release-approver there:
#
#   kubectl create rolebinding approvers -n default --clusterrole=countersign-release-approver --user=bob@example.com
#
# No user has this role at first, not even a cluster administrator. Other namespaces have no policy,
# so nothing is promoted there. Add them here, or create another policy. If several policies match a
# namespace, all of them apply (docs/user-guide/policies.md).
apiVersion: countersign.dev/v1alpha2
kind: ApprovalPolicy
metadata:
  {{- with .Values.commonLabels }}
  labels: {{ toJson . }}
  {{- end }}
  name: default
  annotations:
    helm.sh/hook: post-install
    helm.sh/hook-delete-policy: hook-failed
    # Argo CD would run this hook after each sync, and so reset a policy that its owners have edited.
    argocd.argoproj.io/hook: Skip
spec:
  namespaces: {{ toJson .Values.firstPolicy.namespaces }}
  rules:
  - name: approver
    requiredApprovals: {{ .Values.firstPolicy.approvals }}
    {{- with .Values.firstPolicy.groups }}
    groups: {{ toJson . }}
    {{- else }}
    approvers: RBAC
    {{- end }}
    canVeto: true
{{- end }}

{{- /*
Copyright The Countersign Authors.
SPDX-License-Identifier: Apache-2.0
*/ -}}
{{- define "shop.container" -}}
name: app
image: {{ .Values.image | quote }}
envFrom:
- configMapRef: {name: shop}
securityContext:
  allowPrivilegeEscalation: false
  runAsNonRoot: true
  capabilities: {drop: [ALL]}
  seccompProfile: {type: RuntimeDefault}
{{- end }}

{{- define "shop.migration" -}}
restartPolicy: Never
containers:
- args: [migrate]
  {{- include "shop.container" . | nindent 2 }}
{{- end }}

{{- /*
Copyright The Countersign Authors.
SPDX-License-Identifier: Apache-2.0
*/ -}}
{{- if .Values.countersign }}
apiVersion: countersign.dev/v1alpha2
kind: Release
metadata: {name: ledger}
spec:
  workloads:
  - {name: ledger}
  - {name: postgres, kind: StatefulSet}
  services: [{name: ledger}, {name: postgres}, {name: postgres-headless}]
  observationSeconds: {{ .Values.observationSeconds }}
  {{- with .Values.checkTemplate }}
  checks:
    prePromotion: [{name: healthy, templateRef: {name: {{ . | quote }} }}]
    postPromotion: [{name: healthy, templateRef: {name: {{ . | quote }} }}]
  {{- end }}
  {{- with .Values.checkedRoute }}
  checks:
    postPromotion: [{name: route, http: {path: {{ . | quote }}, port: http}, periodSeconds: 1}]
  {{- end }}
{{- end }}

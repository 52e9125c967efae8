{{- /* The proofs of a personal login, as JSON with sorted keys (internal/approval/identity). */}}
{{- define "countersign.logins" -}}
{{- $proofs := dict "authentication.kubernetes.io/credential-id" "JTI=" "countersign.dev/login" "" -}}
{{- $platforms := dict
  "eks" (dict "arn" "arn:")
  "gke" (dict "iam.gke.io/user-assertion" "" "user-assertion.cloud.google.com" "")
  "aks" (dict "oid" "")
  "openshift" (dict "scopes.authorization.openshift.io" "user:full")
  "rancher" (dict "principalid" "")
  "certificates" (dict "authentication.kubernetes.io/credential-id" "")
-}}
{{- range $more := list (get $platforms .Values.platform | default dict) .Values.logins -}}
{{- range $key, $prefix := $more -}}{{- $_ := set $proofs $key $prefix -}}{{- end -}}
{{- end -}}
{{- if .Values.trustImpersonation -}}{{- $_ := set $proofs "impersonation" "" -}}{{- end -}}
{{- toJson $proofs -}}
{{- end }}

{{- /* The usernames of people, as a regular expression (internal/approval/identity). */}}
{{- define "countersign.people" -}}
{{- $platforms := dict
  "eks" `|arn:[a-z-]+:sts::[0-9]+:assumed-role/AWSReservedSSO_[^/]+/[^/]+`
  "openshift" `|[^:/]+`
  "rancher" `|(u|user)-[a-z0-9]+`
  "certificates" `|[^:/]+`
-}}
{{- .Values.people | default (print `([^:/@]+:)?[^:/@]+@[^:/@]+` (get $platforms .Values.platform)) -}}
{{- end }}

{{- define "gvList" -}}
{{- range . }}{{ template "gvDetails" . }}{{ end -}}
{{- end -}}

{{- define "gvDetails" -}}
# API reference

<!-- Generated from api/v1alpha2 by make generate. -->

Group and version are `{{ .GroupVersionString }}`. Start with [Release](#release) and
[ApprovalPolicy](#approvalpolicy). Only the operator writes the status.

All fields [stay stable](stability.md#internal-fields-of-the-status), except `status.internal` of a Release, and those of a ReleaseIndex.
{{- /* The tool copies the fields of an inlined type. seen has the first type that showed each field. */ -}}
{{- $seen := dict -}}
{{- range .SortedTypes }}{{ template "type" (dict "type" . "seen" $seen) }}{{ end }}
{{ end -}}

{{- define "type" -}}
{{- $type := .type -}}
{{- $seen := .seen -}}
{{- if markdownShouldRenderType $type }}

## {{ $type.Name }}

{{ $type.Doc | trim }}
{{- if $type.Validation }} Bounds: {{ join "; " (without $type.Validation "Type: " "XIntOrString: {}") }}.{{ end -}}
{{- $own := list -}}
{{- $shared := list -}}
{{- range $type.Members -}}
  {{- $key := printf "%p" . -}}
  {{- if hasKey $seen $key -}}
    {{- $shared = append $shared (dict "name" .Name "in" (get $seen $key)) -}}
  {{- else if ne .Name "metadata" -}}
    {{- $own = append $own . -}}
    {{- $_ := set $seen $key $type.Name -}}
  {{- end -}}
{{- end -}}
{{- if $shared }}{{ $in := (first $shared).in }}

It shares {{ len $shared }} fields with [{{ $in }}](#{{ lower $in }}), from `{{ (first $shared).name }}` to `{{ (last $shared).name }}`.
{{- end -}}
{{- if $own }}

| field | type | meaning |
|---|---|---|
{{- range $own }}
| `{{ .Name }}` | {{ markdownRenderType .Type }}
  {{- range .Validation }}{{ if eq . "Required: {}" }}, required{{ else if not (has . (list "Optional: {}" "Type: " "XIntOrString: {}")) }}, {{ . | replace ": " "=" | replace "|" "\\|" }}{{ end }}{{ end -}}
  {{- with .Default }}, default={{ . }}{{ end }} | {{ .Doc | trim | replace "\n" " " | replace "|" "\\|" }} |
{{- end -}}
{{- end -}}
{{- if $type.EnumValues }}
{{ range $type.EnumValues }}
- `{{ .Name }}`{{ with .Doc }}: {{ . | trim | replace "\n" " " }}{{ end }}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

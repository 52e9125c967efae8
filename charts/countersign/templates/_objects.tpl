{{- /* The prefix of the objects that nothing refers to by name. A cluster has one installation, so it omits the Helm release's name. */}}
{{- define "countersign.fullname" -}}
{{- .Values.fullnameOverride | default "countersign" -}}
{{- end }}

{{- /* The image of all Deployments. */}}
{{- define "countersign.image" -}}
{{- with .Values.image -}}
{{- if .registry }}{{ .registry }}/{{ regexReplaceAll "^[^/]*[.:][^/]*/" .repository "" }}{{ else }}{{ .repository }}{{ end -}}
{{- if .digest }}@{{ .digest }}{{ else }}:{{ .tag | default $.Chart.AppVersion }}{{ end -}}
{{- end -}}
{{- end }}

{{- /* The labels of an object, as JSON. It takes a list: the root context, and the object's own labels, which win. */}}
{{- define "countersign.labels" -}}
{{- $labels := deepCopy (first .).Values.commonLabels -}}
{{- range rest . }}{{ $labels = mergeOverwrite $labels . }}{{ end -}}
{{- toJson $labels -}}
{{- end }}

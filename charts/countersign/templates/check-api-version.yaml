{{- /* Helm would update the other objects although the API server rejects the CRDs. A template fails before the first write. */}}
{{- if .Capabilities.APIVersions.Has "countersign.dev/v1alpha1" }}
{{- fail "The cluster has the CRDs of Countersign 0.3.0 or earlier, which this version cannot upgrade. Nothing was changed. Follow docs/operations/migration.md" }}
{{- end }}

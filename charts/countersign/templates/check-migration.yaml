{{- /* Helm would update the other objects although the API server rejects the CRDs. A template fails before the first write. */}}
{{- if .Capabilities.APIVersions.Has "countersign.dev/v1alpha1" }}
{{- fail "The cluster has the CRDs of Countersign 0.3.0 or earlier, which this version cannot upgrade. Nothing was changed. Follow docs/operations/migration.md" }}
{{- end }}

{{- /* The schema lets the old names of values pass, because Helm's error for an unknown value cannot say what replaces it. */}}
{{- $renames := list }}
{{- range $group := list "dashboard" "firstPolicy" "networkPolicy" "podDisruptionBudget" "prometheusRule" "serviceMonitor" }}
{{- if hasKey (index $.Values $group) "create" }}
{{- $renames = append $renames (printf "%s.create to %s.enabled" $group $group) }}
{{- end }}
{{- end }}
{{- if hasKey .Values "programs" }}
{{- $renames = append $renames "programs to automation" }}
{{- end }}
{{- range $old, $new := dict "volumes" "extraVolumes" "volumeMounts" "extraVolumeMounts" }}
{{- if hasKey $.Values.operator $old }}
{{- $renames = append $renames (printf "operator.%s to operator.%s" $old $new) }}
{{- end }}
{{- end }}
{{- with $renames }}
{{- fail (printf "Some values have the names of Countersign 0.3.0. Rename %s. See docs/operations/migration.md" (join ", " .)) }}
{{- end }}

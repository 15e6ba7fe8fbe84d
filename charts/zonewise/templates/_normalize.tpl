{{/*
Rewrites empty values and those of an older chart in place, so that other templates see only complete and current values. Each file
that helm renders includes it first, because helm promises no order of files.
*/}}
{{- define "zonewise.normalizeValues" -}}
{{- include "zonewise.removeNulls" .Values -}}
{{- /* An empty image.registry means none, but an empty group keeps its defaults. */ -}}
{{- if not (hasKey .Values "image") -}}
{{- $_ := set .Values "image" (dict "registry" "ghcr.io") -}}
{{- end -}}
{{- if not (hasKey .Values "trafficDistribution") -}}
{{- with include "zonewise.formerTrafficDistribution" . -}}
{{- $_ := set $.Values "trafficDistribution" . -}}
{{- end -}}
{{- end -}}
{{- $fallback := .Files.Get "files/fallback-values.yaml" | fromYaml -}}
{{- include "zonewise.addMissing" (list .Values $fallback) -}}
{{- $_ := set .Values.image "tag" (include "zonewise.decimal" .Values.image.tag) -}}
{{- /* The default status port yields, because older charts let the other servers use it. */ -}}
{{- $ports := .Values.ports -}}
{{- if eq (int $ports.status) (int $fallback.ports.status) -}}
{{- $free := without (untilStep (int $ports.status) (add $ports.status 3 | int) 1) (int $ports.webhook) (int $ports.metrics) -}}
{{- $_ := set $ports "status" (first $free) -}}
{{- end -}}
{{- $disabled := list -}}
{{- range .Values.prometheusRule.disabled -}}
{{- $disabled = append $disabled (include "zonewise.currentName" (list $ .)) -}}
{{- end -}}
{{- $_ := set .Values.prometheusRule "disabled" $disabled -}}
{{- end -}}

{{/*
Removes the empty keys of a value, at any depth and also within lists. Helm does so only for keys that have a default, and a reused
value may have none. Other charts share the global values, and a null can have a meaning in extraObjects, so both stay as they are.
*/}}
{{- define "zonewise.removeNulls" -}}
{{- if kindIs "slice" . -}}
{{- range . -}}
{{- include "zonewise.removeNulls" . -}}
{{- end -}}
{{- else if kindIs "map" . -}}
{{- range $key, $value := . -}}
{{- if kindIs "invalid" $value -}}
{{- $_ := unset $ $key -}}
{{- else if not (has $key (list "global" "extraObjects")) -}}
{{- include "zonewise.removeNulls" $value -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/*
Takes two dictionaries, and adds to the first what only the second has. `merge` would also overwrite false, 0 and "".
*/}}
{{- define "zonewise.addMissing" -}}
{{- $values := first . -}}
{{- range $key, $default := last . -}}
{{- if not (hasKey $values $key) -}}
{{- $_ := set $values $key $default -}}
{{- else if and (kindIs "map" $default) (kindIs "map" (get $values $key)) -}}
{{- include "zonewise.addMissing" (list (get $values $key) $default) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/*
The trafficDistribution that honorTrafficDistribution and defaultHeuristic describe. Empty if neither is set.
*/}}
{{- define "zonewise.formerTrafficDistribution" -}}
{{- if eq (toString .Values.honorTrafficDistribution) "false" -}}
None
{{- else if or .Values.honorTrafficDistribution .Values.defaultHeuristic -}}
{{- .Values.defaultHeuristic | default "Overlap" -}}
{{- end -}}
{{- end -}}

{{/*
Takes the context and the name of a flag or an alert.
*/}}
{{- define "zonewise.currentName" -}}
{{- get ((first .).Files.Get "files/renamed.yaml" | fromYaml) (last .) | default (last .) -}}
{{- end -}}

{{/*
Fills empty and missing values in place, so that other templates see only complete values. Each file
that helm renders includes it first, because helm promises no order of files.
*/}}
{{- define "zonewise.normalizeValues" -}}
{{- include "zonewise.removeNulls" .Values -}}
{{- /* An empty image.registry means none, but an empty group keeps its defaults. */ -}}
{{- if not (hasKey .Values "image") -}}
{{- $_ := set .Values "image" (dict "registry" "ghcr.io") -}}
{{- end -}}
{{- $fallback := .Files.Get "files/fallback-values.yaml" | fromYaml -}}
{{- include "zonewise.addMissing" (list .Values $fallback) -}}
{{- $_ := set .Values.image "tag" (include "zonewise.decimal" .Values.image.tag) -}}
{{- /* auto turns the safety net on where it can work, and where it would not override trafficDistribution. */ -}}
{{- if eq (toString .Values.safetyNet.enabled) "auto" -}}
{{- $hasCpuSamples := and .Values.controller.enabled .Values.measureLoad (not .Values.prometheus.loadQuery) -}}
{{- $_ := set .Values.safetyNet "enabled" (and $hasCpuSamples (eq .Values.trafficDistribution "None")) -}}
{{- end -}}
{{- /* The default status port yields to the other two, as values.yaml says. */ -}}
{{- $ports := .Values.ports -}}
{{- if eq (int $ports.status) (int $fallback.ports.status) -}}
{{- $free := without (untilStep (int $ports.status) (add $ports.status 3 | int) 1) (int $ports.webhook) (int $ports.metrics) -}}
{{- $_ := set $ports "status" (first $free) -}}
{{- end -}}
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

{{- include "zonewise.normalizeValues" . -}}
{{- with .Values.prometheusRule }}
{{- if and .enabled (include "zonewise.isOn" $) }}
{{- $rules := list }}
{{- $seconds := mul .certificateExpiryHours 3600 | toString }}
{{- range $.Files.Get "files/alerts.yaml" | fromYamlArray }}
{{- $off := or (has .alert $.Values.prometheusRule.disabled) (and .controller (not $.Values.controller.enabled)) }}
{{- if not $off }}
{{- $expr := .expr | replace "SELECTOR" (include "zonewise.metricsSelector" $) | replace "EXPIRY_SECONDS" $seconds | replace "TOLERANCE" (toString $.Values.nodeInfoTolerance) }}
{{- $runbook := printf "%s#%s" (include "zonewise.runbook" $) (lower .alert) }}
{{- $annotations := merge (dict "runbook_url" $runbook) .annotations }}
{{- $labels := merge dict $.Values.prometheusRule.alertLabels .labels }}
{{- $rules = append $rules (dict "alert" .alert "expr" $expr "for" .for "labels" $labels "annotations" $annotations) }}
{{- end }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "zonewise.metadata" (dict "context" $ "name" (include "zonewise.fullname" $) "namespace" (.namespace | default (include "zonewise.namespace" $)) "labels" .labels "annotations" .annotations) | nindent 2 }}
spec:
  groups:
    - name: {{ include "zonewise.clusterScopedName" $ | quote }}
      rules:
        {{- concat $rules .extraRules | default list | toYaml | nindent 8 }}
{{- end }}
{{- end }}

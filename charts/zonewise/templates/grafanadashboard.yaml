{{- include "zonewise.normalizeValues" . -}}
{{- with .Values.grafanaDashboard }}
{{- if .enabled }}
{{- $dashboard := $.Files.Get "files/dashboard.json" | trim }}
{{- $runbook := include "zonewise.runbook" $ }}
{{- /* Grafana would take a path in the checkout for one of its own. */}}
{{- if contains "://" $runbook }}
{{- $link := dict "title" "Alerts" "type" "link" "url" (print $runbook "#alerts") "targetBlank" true }}
{{- $dashboard = replace `"links": []` (printf `"links": [%s]` (toJson $link)) $dashboard }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "zonewise.metadata" (dict "context" $ "name" (printf "%s-dashboard" (include "zonewise.fullname" $)) "namespace" (.namespace | default (include "zonewise.namespace" $)) "labels" .labels "annotations" .annotations) | nindent 2 }}
data:
  {{ include "zonewise.clusterScopedName" $ }}.json: |-
    {{- $dashboard | nindent 4 }}
{{- end }}
{{- end }}

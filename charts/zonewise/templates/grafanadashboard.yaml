{{- include "zonewise.normalizeValues" . -}}
{{- with .Values.grafanaDashboard }}
{{- if .enabled }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "zonewise.metadata" (dict "context" $ "name" (printf "%s-dashboard" (include "zonewise.fullname" $)) "namespace" (.namespace | default (include "zonewise.namespace" $)) "labels" .labels "annotations" .annotations) | nindent 2 }}
data:
  {{ include "zonewise.clusterScopedName" $ }}.json: |-
    {{- $.Files.Get "files/dashboard.json" | trim | nindent 4 }}
{{- end }}
{{- end }}

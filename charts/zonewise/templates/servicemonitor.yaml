{{- include "zonewise.normalizeValues" . -}}
{{- with .Values.serviceMonitor }}
{{- if .enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "zonewise.metadata" (dict "context" $ "name" (include "zonewise.fullname" $) "namespace" (.namespace | default (include "zonewise.namespace" $)) "labels" .labels "annotations" .annotations) | nindent 2 }}
spec:
  namespaceSelector:
    matchNames:
      - {{ include "zonewise.namespace" $ | quote }}
  selector:
    matchLabels:
      {{- include "zonewise.selectorLabels" $ | nindent 6 }}
  {{- with .targetLabels }}
  targetLabels:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with .podTargetLabels }}
  podTargetLabels:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  endpoints:
    - port: metrics
      path: /metrics
      scheme: http
      {{- if .honorLabels }}
      honorLabels: true
      {{- end }}
      interval: {{ .interval }}
      scrapeTimeout: {{ .scrapeTimeout }}
      {{- with .relabelings }}
      relabelings:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .metricRelabelings }}
      metricRelabelings:
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
{{- end }}

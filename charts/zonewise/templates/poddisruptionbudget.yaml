{{- include "zonewise.normalizeValues" . -}}
{{- if .Values.podDisruptionBudget.enabled }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "zonewise.metadata" (dict "context" . "name" (include "zonewise.fullname" .) "namespace" (include "zonewise.namespace" .)) | nindent 2 }}
spec:
  {{- with .Values.podDisruptionBudget.minAvailable }}
  minAvailable: {{ toJson . }}
  {{- else }}
  maxUnavailable: {{ toJson .Values.podDisruptionBudget.maxUnavailable }}
  {{- end }}
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "zonewise.selectorLabels" . | nindent 6 }}
{{- end }}

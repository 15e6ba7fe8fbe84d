{{- include "zonewise.normalizeValues" . -}}
apiVersion: v1
kind: Service
metadata:
  {{- include "zonewise.metadata" (dict "context" . "name" (include "zonewise.fullname" .) "namespace" (include "zonewise.namespace" .) "labels" (merge (include "zonewise.serverLabels" . | fromYaml) .Values.service.labels) "annotations" .Values.service.annotations) | nindent 2 }}
spec:
  type: ClusterIP
  {{- with .Values.service.ipFamilyPolicy }}
  ipFamilyPolicy: {{ . }}
  {{- end }}
  {{- with .Values.service.ipFamilies }}
  ipFamilies:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  selector:
    {{- include "zonewise.selectorLabels" . | nindent 4 }}
  ports:
    - name: webhook
      port: {{ int64 .Values.service.port }}
      targetPort: webhook
      protocol: TCP
      appProtocol: https
    - name: metrics
      port: {{ int64 .Values.service.metricsPort }}
      targetPort: metrics
      protocol: TCP
      appProtocol: http

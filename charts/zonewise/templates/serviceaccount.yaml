{{- include "zonewise.normalizeValues" . -}}
{{- if .Values.serviceAccount.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "zonewise.metadata" (dict "context" . "name" (include "zonewise.serviceAccountName" .) "namespace" (include "zonewise.namespace" .) "labels" .Values.serviceAccount.labels "annotations" .Values.serviceAccount.annotations) | nindent 2 }}
# zonewise's pods override this in their spec.
automountServiceAccountToken: false
{{- end }}

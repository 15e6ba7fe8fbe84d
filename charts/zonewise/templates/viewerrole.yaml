{{- include "zonewise.normalizeValues" . -}}
{{- if .Values.rbac.viewerRole }}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "zonewise.metadata" (dict "context" . "name" (printf "%s-viewer" (include "zonewise.fullname" .)) "namespace" (include "zonewise.namespace" .)) | nindent 2 }}
rules:
  # Read the installation's settings, also in mode Off.
  - apiGroups: [apps]
    resources: [deployments]
    verbs: [list]
  # Find a replica.
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list]
  # A port-forward over WebSocket needs both verbs.
  - apiGroups: [""]
    resources: [pods/portforward]
    verbs: [get, create]
{{- end }}

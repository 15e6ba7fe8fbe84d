{{- include "zonewise.normalizeValues" . -}}
{{- if and .Values.rbac.create .Values.controller.enabled (include "zonewise.isOn" .) }}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "zonewise.metadata" (dict "context" . "name" (include "zonewise.fullname" .) "namespace" (include "zonewise.namespace" .)) | nindent 2 }}
rules:
  # Leader election. RBAC can't restrict create by name.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [{{ include "zonewise.fullname" . | quote }}]
    verbs: [get, update]
  # For owner references: the Lease and the Secret are deleted with the Deployment.
  - apiGroups: [apps]
    resources: [deployments]
    resourceNames: [{{ include "zonewise.fullname" . | quote }}]
    verbs: [get]
  {{- if include "zonewise.isSelfManaged" . }}
  # Self-managed certificates.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [{{ include "zonewise.certificateSecret" . | quote }}]
    verbs: [get, update]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "zonewise.metadata" (dict "context" . "name" (include "zonewise.fullname" .) "namespace" (include "zonewise.namespace" .)) | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "zonewise.fullname" . | quote }}
subjects:
  - kind: ServiceAccount
    name: {{ include "zonewise.serviceAccountName" . | quote }}
    namespace: {{ include "zonewise.namespace" . | quote }}
{{- end }}

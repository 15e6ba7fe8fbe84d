{{- if include "zonewise.hasTest" . }}
{{- $fullname := include "zonewise.fullname" . }}
{{- $namespace := include "zonewise.namespace" . }}
{{- $check := include "zonewise.checkName" . }}
{{- $clusterCheck := printf "%s.%s" $namespace $check }}
{{- $before := dict "helm.sh/hook" "test" "helm.sh/hook-weight" "-1" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded,hook-failed" }}
{{- $pod := dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" "linkerd.io/inject" "disabled" }}
{{- /* A sidecar would keep the test pod from completing. */}}
{{- $outOfMesh := dict "sidecar.istio.io/inject" "false" "kuma.io/sidecar-injection" "disabled" }}
{{- if not .Values.helmTest.serviceAccountName }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "zonewise.hookMetadata" (dict "context" . "name" $check "namespace" $namespace "annotations" $before) | nindent 2 }}
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  {{- include "zonewise.hookMetadata" (dict "context" . "name" $clusterCheck "annotations" $before) | nindent 2 }}
rules:
  # Find nodes without a zone or CPU, opted-in Services and drifted slices.
  - apiGroups: [""]
    resources: [namespaces, nodes, services]
    verbs: [list]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list]
  # Detect the data plane.
  - apiGroups: [apps]
    resources: [daemonsets]
    verbs: [list]
  # Check whether Cilium follows zone hints.
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [cilium-config]
    verbs: [get]
  # Find all webhooks for slices, including zonewise's.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingwebhookconfigurations, validatingwebhookconfigurations]
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  {{- include "zonewise.hookMetadata" (dict "context" . "name" $clusterCheck "annotations" $before) | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $clusterCheck | quote }}
subjects:
  - kind: ServiceAccount
    name: {{ $check | quote }}
    namespace: {{ $namespace | quote }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "zonewise.hookMetadata" (dict "context" . "name" $check "namespace" $namespace "annotations" $before) | nindent 2 }}
rules:
  - apiGroups: [""]
    resources: [services]
    resourceNames: [{{ $fullname | quote }}]
    verbs: [get]
  # List zonewise's own slices, and create a slice as a dry run.
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list, create]
  # Find the leader.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [{{ $fullname | quote }}]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "zonewise.hookMetadata" (dict "context" . "name" $check "namespace" $namespace "annotations" $before) | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $check | quote }}
subjects:
  - kind: ServiceAccount
    name: {{ $check | quote }}
    namespace: {{ $namespace | quote }}
---
{{- end }}
apiVersion: v1
kind: Pod
metadata:
  {{- /* The pod's name is its hostname: no dots, at most 63 characters. */}}
  {{- $podName := printf "%s-check" ($fullname | trunc 57 | trimSuffix "-") }}
  {{- include "zonewise.hookMetadata" (dict "context" . "name" $podName "namespace" $namespace "labels" $outOfMesh "annotations" $pod) | nindent 2 }}
spec:
  restartPolicy: Never
  activeDeadlineSeconds: 120
  serviceAccountName: {{ .Values.helmTest.serviceAccountName | default $check | quote }}
  automountServiceAccountToken: true
  enableServiceLinks: false
  {{- with include "zonewise.imagePullSecrets" . }}
  imagePullSecrets:
    {{- trim . | nindent 4 }}
  {{- end }}
  securityContext:
    {{- .Values.podSecurityContext | default dict | toYaml | nindent 4 }}
  containers:
    - name: check
      image: {{ include "zonewise.image" . | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      args:
        - check
        {{- include "zonewise.checkArgs" . | nindent 8 }}
      env:
        {{- include "zonewise.decisionEnv" . | trim | nindent 8 }}
      resources:
        requests:
          cpu: 10m
          memory: 32Mi
        limits:
          memory: 128Mi
      securityContext:
        {{- .Values.securityContext | default dict | toYaml | nindent 8 }}
  {{- with .Values.nodeSelector }}
  nodeSelector:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with .Values.tolerations }}
  tolerations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}

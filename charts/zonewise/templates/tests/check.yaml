{{- include "zonewise.normalizeValues" . -}}
{{- if include "zonewise.hasTest" . }}
{{- /* The finished pod stays, because Helm 3 deletes hooks before `helm test --logs` reads their logs. */}}
{{- $annotations := dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation" }}
{{- $hook := dict "context" . "command" "check" "event" "test" "account" .Values.helmTest.serviceAccountName "annotations" $annotations "node" .Values.helmTest.nodeName }}
{{- /* Helm renders the pod before its account. With this label, kubectl can create it last. */}}
{{- $_ := set $hook "labels" (dict "zonewise.dev/part" "test") }}
{{- $_ := set $hook "name" (include "zonewise.hookName" $hook) }}
{{- include "zonewise.hookAccount" $hook }}
apiVersion: v1
kind: Pod
metadata:
  name: {{ $hook.name | quote }}
  namespace: {{ include "zonewise.namespace" . | quote }}
  {{- include "zonewise.hookPodMetadata" $hook | nindent 2 }}
spec:
  {{- include "zonewise.hookPodSpec" $hook | nindent 2 }}
  activeDeadlineSeconds: 180
{{- end }}

{{- define "zonewise.check.container" -}}
args:
  - check
  {{- include "zonewise.checkArgs" .context | nindent 2 }}
env:
  {{- include "zonewise.decisionEnv" .context | trim | nindent 2 }}
  {{- /* The pod measures its node's data plane. */}}
  {{- $fields := dict "POD" "metadata.name" "POD_UID" "metadata.uid" "POD_IPS" "status.podIPs" "NODE" "spec.nodeName" }}
  {{- if not .account }}
  {{- $_ := set $fields "ACCOUNT" "spec.serviceAccountName" }}
  {{- end }}
  {{- range $name, $path := $fields }}
  - name: ZONEWISE_TEST_{{ $name }}
    valueFrom:
      fieldRef:
        fieldPath: {{ $path }}
  {{- end }}
{{- end }}

{{- define "zonewise.check.ClusterRole" -}}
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
{{- end }}

{{- define "zonewise.check.Role" -}}
{{- $fullname := include "zonewise.fullname" .context -}}
rules:
  - apiGroups: [""]
    resources: [services]
    resourceNames: [{{ $fullname | quote }}]
    verbs: [get]
  # List zonewise's own slices, and create the slices of the dry run and of the test's Service.
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list, create]
  {{- include "zonewise.openShiftRule" .context }}
  # The test's Service, and the account that owns it. RBAC can't restrict create by name.
  - apiGroups: [""]
    resources: [services]
    verbs: [create]
  - apiGroups: [""]
    resources: [services]
    resourceNames: [{{ .name | quote }}]
    verbs: [delete]
  - apiGroups: [""]
    resources: [serviceaccounts]
    resourceNames: [{{ include "zonewise.hookAccountName" . | quote }}]
    verbs: [get]
  # Read the installation's settings.
  - apiGroups: [apps]
    resources: [deployments]
    resourceNames: [{{ $fullname | quote }}]
    verbs: [get]
  # Find the leader.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [{{ $fullname | quote }}]
    verbs: [get]
{{- end }}

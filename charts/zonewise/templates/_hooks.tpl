{{/*
Parts that the helm test and the cleanup Job share. Each takes a dictionary: context, command (zonewise's subcommand), event (of
Helm) and account (an existing ServiceAccount, or empty).
*/}}

{{/*
Also takes the keys of zonewise.metadata. The app name differs, so that the selector of the replicas does not match a hook's pod.
*/}}
{{- define "zonewise.hookMetadata" -}}
{{- $name := include "zonewise.suffixed" (list (include "zonewise.name" .context) .command) -}}
{{- include "zonewise.metadata" (set (omit . "appName") "appName" $name) -}}
{{- end -}}

{{/*
Joins a name and a suffix within the 63 characters of a label or a hostname.
*/}}
{{- define "zonewise.suffixed" -}}
{{- first . | trunc (last . | len | sub 62 | int) | trimAll "-" }}-{{ last . -}}
{{- end -}}

{{/*
No fullname contains a dot, so a hook can't delete the ServiceAccount of another release.
*/}}
{{- define "zonewise.hookAccountName" -}}
{{- .account | default (printf "%s.%s" (include "zonewise.fullname" .context) .command) -}}
{{- end -}}

{{- define "zonewise.hookPodName" -}}
{{- include "zonewise.suffixed" (list (include "zonewise.fullname" .context) .command) -}}
{{- end -}}

{{/*
A ServiceAccount with roles that exist only while the hook runs. The templates zonewise.COMMAND.ClusterRole and zonewise.COMMAND.Role
hold the rules.

Up to Helm 4.2, `helm test --logs` takes the name of every test hook for the name of a pod, and fails if there is none. So these objects
form one hook, a List with the name of the pod. They repeat its annotations for tools that unpack Lists, such as Kustomize.
*/}}
{{- define "zonewise.hookAccount" -}}
{{- if not .account }}
{{- $account := include "zonewise.hookAccountName" . }}
{{- $namespace := include "zonewise.namespace" .context }}
{{- $annotations := dict "helm.sh/hook" .event "helm.sh/hook-weight" "-1" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded,hook-failed" }}
{{- $namespaced := dict "context" .context "command" .command "annotations" $annotations "name" $account "namespace" $namespace }}
{{- $clusterScoped := set (omit $namespaced "namespace") "name" (printf "%s.%s" $namespace $account) }}
apiVersion: v1
kind: List
metadata:
  name: {{ include "zonewise.hookPodName" . | quote }}
  annotations:
    {{- toYaml $annotations | nindent 4 }}
items:
  - apiVersion: v1
    kind: ServiceAccount
    metadata:
      {{- include "zonewise.hookMetadata" $namespaced | nindent 6 }}
    automountServiceAccountToken: false
  {{- range $kind, $metadata := dict "ClusterRole" $clusterScoped "Role" $namespaced }}
  - apiVersion: rbac.authorization.k8s.io/v1
    kind: {{ $kind }}
    metadata:
      {{- include "zonewise.hookMetadata" $metadata | nindent 6 }}
    {{- include (printf "zonewise.%s.%s" $.command $kind) $.context | nindent 4 }}
  - apiVersion: rbac.authorization.k8s.io/v1
    kind: {{ $kind }}Binding
    metadata:
      {{- include "zonewise.hookMetadata" $metadata | nindent 6 }}
    roleRef:
      apiGroup: rbac.authorization.k8s.io
      kind: {{ $kind }}
      name: {{ $metadata.name | quote }}
    subjects:
      - kind: ServiceAccount
        name: {{ $account | quote }}
        namespace: {{ $namespace | quote }}
  {{- end }}
---
{{- end }}
{{- end -}}

{{/*
The metadata and spec of a hook's pod. Also takes annotations. It ends inside the container, which the caller completes.
*/}}
{{- define "zonewise.hookPod" -}}
{{- $values := .context.Values -}}
{{- $name := include "zonewise.hookPodName" . -}}
{{- /* A sidecar would keep the pod from completing. */ -}}
{{- $labels := dict "sidecar.istio.io/inject" "false" "kuma.io/sidecar-injection" "disabled" -}}
{{- $annotations := merge (dict "linkerd.io/inject" "disabled") (.annotations | default dict) -}}
metadata:
  {{- include "zonewise.hookMetadata" (dict "context" .context "command" .command "name" $name "namespace" (include "zonewise.namespace" .context) "labels" $labels "annotations" $annotations) | nindent 2 }}
spec:
  restartPolicy: Never
  serviceAccountName: {{ include "zonewise.hookAccountName" . | quote }}
  automountServiceAccountToken: true
  enableServiceLinks: false
  {{- with include "zonewise.imagePullSecrets" .context }}
  imagePullSecrets:
    {{- trim . | nindent 4 }}
  {{- end }}
  securityContext:
    {{- $values.podSecurityContext | default dict | toYaml | nindent 4 }}
  {{- with $values.nodeSelector }}
  nodeSelector:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with $values.tolerations }}
  tolerations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  containers:
    - name: {{ .command }}
      image: {{ include "zonewise.image" .context | quote }}
      imagePullPolicy: {{ include "zonewise.imagePullPolicy" .context }}
      securityContext:
        {{- $values.securityContext | default dict | toYaml | nindent 8 }}
{{- end -}}

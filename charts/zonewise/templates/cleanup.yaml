{{- include "zonewise.normalizeValues" . -}}
{{- if include "zonewise.hasCleanup" . }}
{{- /* A pre-delete hook that fails keeps the release. After a post-delete hook, Helm removes it in any case. */}}
{{- $hook := dict "context" . "command" "cleanup" "event" "post-delete" "account" .Values.cleanup.serviceAccountName }}
{{- /* Do not add helm.sh/hook-output-log-policy: it makes Flux's helm-controller panic (fluxcd/helm-controller#1562). */}}
{{- $annotations := dict "helm.sh/hook" "post-delete" "helm.sh/hook-delete-policy" "before-hook-creation" }}
{{- $_ := set $hook "name" (include "zonewise.hookName" $hook) }}
{{- include "zonewise.hookAccount" $hook }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "zonewise.hookMetadata" (dict "context" . "command" "cleanup" "name" $hook.name "namespace" (include "zonewise.namespace" .) "annotations" $annotations) | nindent 2 }}
spec:
  activeDeadlineSeconds: {{ include "zonewise.cleanup.seconds" . }}
  # Only the log reports a failure, so the Job outlives the release.
  ttlSecondsAfterFinished: 3600
  template:
    metadata:
      {{- include "zonewise.hookPodMetadata" $hook | nindent 6 }}
    spec:
      {{- include "zonewise.hookPodSpec" $hook | nindent 6 }}
{{- end }}

{{- define "zonewise.cleanup.seconds" -}}
{{- include "zonewise.seconds" (.Values.cleanup.timeout | default "120s") -}}
{{- end }}

{{- define "zonewise.cleanup.container" -}}
{{- $fullname := include "zonewise.fullname" .context -}}
args:
  - cleanup
  - --deployment={{ $fullname }}
  - {{ printf "--replica-selector=%s" (include "zonewise.selectorText" (dict "matchLabels" (include "zonewise.selectorLabels" .context | fromYaml))) | quote }}
  {{- if eq (include "zonewise.mode" .context) "Observe" }}
  - --observed
  {{- end }}
  # Helm reports an error if the Job reaches its deadline. A quarter of the time is left for the pod to start.
  - --timeout={{ div (mul (include "zonewise.cleanup.seconds" .context) 3) 4 }}s
  - --all-namespaces
  - --yes
  {{- if .context.Values.safetyNet.enabled }}
  - --safety-net=true
  {{- end }}
  - --traffic-distribution={{ .context.Values.trafficDistribution }}
  - --default-mode={{ .context.Values.defaultMode }}
  {{- with .context.Values.ignoredSliceManagers }}
  - --ignored-slice-managers={{ join "," . }}
  {{- end }}
  - --own-service={{ include "zonewise.namespace" .context }}/{{ $fullname }}
  {{- with include "zonewise.selectorText" .context.Values.webhook.objectSelector }}
  - {{ printf "--selector=%s" . | quote }}
  {{- end }}
  {{- with include "zonewise.selectorText" .context.Values.webhook.namespaceSelector }}
  - {{ printf "--namespace-selector=%s" . | quote }}
  {{- end }}
{{- end }}

{{- define "zonewise.cleanup.ClusterRole" -}}
rules:
  # Do nothing while any zonewise is installed.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingwebhookconfigurations]
    verbs: [list]
  # Find the opted-in Services, and read each again before a write.
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [list]
  - apiGroups: [""]
    resources: [services]
    verbs: [list, get]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list, patch]
  {{- include "zonewise.openShiftRule" .context }}
{{- end }}

{{- define "zonewise.cleanup.Role" -}}
rules:
  # Check that this installation is gone, and wait for its replicas.
  - apiGroups: [apps]
    resources: [deployments]
    resourceNames: [{{ include "zonewise.fullname" .context | quote }}]
    verbs: [get]
  - apiGroups: [""]
    resources: [pods]
    verbs: [list]
{{- end }}

{{- /* A label selector in kubectl's syntax. */}}
{{- define "zonewise.selectorText" -}}
{{- $terms := list -}}
{{- range $key, $value := .matchLabels -}}
{{- $terms = append $terms (printf "%s=%s" $key $value) -}}
{{- end -}}
{{- range .matchExpressions -}}
{{- $bySet := printf "%s %s (%s)" .key (lower .operator) (join "," .values) -}}
{{- $terms = append $terms (get (dict "Exists" .key "DoesNotExist" (print "!" .key)) .operator | default $bySet) -}}
{{- end -}}
{{- join "," $terms -}}
{{- end }}

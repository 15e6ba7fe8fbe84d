{{- include "zonewise.normalizeValues" . -}}
{{- if .Values.cleanup.enabled }}
{{- $hook := dict "context" . "command" "cleanup" "event" "pre-delete" "account" .Values.cleanup.serviceAccountName }}
{{- /* Do not add helm.sh/hook-output-log-policy: it makes Flux's helm-controller panic (fluxcd/helm-controller#1562). */}}
{{- $annotations := dict "helm.sh/hook" "pre-delete" "helm.sh/hook-delete-policy" "before-hook-creation" }}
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
  {{- /*
  kubectl and Kustomize apply a hook like any other object, so zonewise checks that Helm created the
  Job. The user's own account need not be able to read the Job (docs/security.md#the-cleanup-job),
  so it gets that check only in a manifest that was rendered without a cluster.
  */}}
  {{- if or (include "zonewise.isOffline" .context) (not .account) }}
  - --helm-hook={{ .name }}
  {{- end }}
  - --webhook-configuration={{ include "zonewise.clusterScopedName" .context }}
  - --deployment={{ $fullname }}
  # A Job that reaches its deadline fails the uninstall. A quarter of the time is left for the pod to start.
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
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingwebhookconfigurations, validatingwebhookconfigurations]
    resourceNames: [{{ include "zonewise.clusterScopedName" .context | quote }}]
    verbs: [delete]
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
  - apiGroups: [apps]
    resources: [deployments/scale]
    resourceNames: [{{ include "zonewise.fullname" .context | quote }}]
    verbs: [patch]
  # Check that Helm created the Job.
  - apiGroups: [batch]
    resources: [jobs]
    resourceNames: [{{ .name | quote }}]
    verbs: [get]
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

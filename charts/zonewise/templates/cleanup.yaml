{{- include "zonewise.upgradeValues" . -}}
{{- if .Values.cleanup.enabled }}
{{- $hook := dict "context" . "command" "cleanup" "event" "pre-delete" "account" .Values.cleanup.serviceAccountName }}
{{- $annotations := dict "helm.sh/hook" "pre-delete" "helm.sh/hook-delete-policy" "before-hook-creation" "helm.sh/hook-output-log-policy" "hook-succeeded,hook-failed" }}
{{- include "zonewise.hookAccount" $hook }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "zonewise.hookMetadata" (dict "context" . "command" "cleanup" "name" (include "zonewise.hookName" $hook) "namespace" (include "zonewise.namespace" .) "annotations" $annotations) | nindent 2 }}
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
{{- $fullname := include "zonewise.fullname" . -}}
args:
  - cleanup
  # kubectl and Kustomize apply a hook like any other object, so the Job may also start at an install.
  - --only-at-uninstall
  - --webhook-configuration={{ include "zonewise.clusterScopedName" . }}
  - --deployment={{ $fullname }}
  # A Job that reaches its deadline fails the uninstall. A quarter of the time is left for the pod to start.
  - --timeout={{ div (mul (include "zonewise.cleanup.seconds" .) 3) 4 }}s
  - --all-namespaces
  - --yes
  - --traffic-distribution={{ .Values.trafficDistribution }}
  - --default-mode={{ .Values.defaultMode }}
  {{- with .Values.ignoredSliceManagers }}
  - --ignored-slice-managers={{ join "," . }}
  {{- end }}
  - --own-service={{ include "zonewise.namespace" . }}/{{ $fullname }}
  {{- with include "zonewise.selectorText" .Values.webhook.objectSelector }}
  - {{ printf "--selector=%s" . | quote }}
  {{- end }}
  {{- with include "zonewise.selectorText" .Values.webhook.namespaceSelector }}
  - {{ printf "--namespace-selector=%s" . | quote }}
  {{- end }}
resources:
  {{- toYaml .Values.resources | nindent 2 }}
{{- end }}

{{- define "zonewise.cleanup.ClusterRole" -}}
rules:
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingwebhookconfigurations, validatingwebhookconfigurations]
    resourceNames: [{{ include "zonewise.clusterScopedName" . | quote }}]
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
  {{- include "zonewise.openShiftRule" . }}
{{- end }}

{{- define "zonewise.cleanup.Role" -}}
rules:
  - apiGroups: [apps]
    resources: [deployments/scale]
    resourceNames: [{{ include "zonewise.fullname" . | quote }}]
    verbs: [patch]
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

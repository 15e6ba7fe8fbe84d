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
{{- /*
kubectl and Kustomize apply a hook like any other object, so zonewise checks that Helm created the Job. A 0.1.1 image lacks that check.
It ignores the variable, so it can still uninstall. It fails on the flag, so it removes nothing in a manifest that Helm never runs.
An existing account may lack the permission to read the Job, which 0.1.1 did not need, so it gets no variable.
*/ -}}
{{- $isOffline := include "zonewise.isOffline" .context -}}
{{- $namesHook := not (or $isOffline .account) -}}
{{- if or $namesHook .context.Values.safetyNet.enabled -}}
env:
  {{- if $namesHook }}
  - name: ZONEWISE_HELM_HOOK
    value: {{ .name | quote }}
  {{- end }}
  {{- /* An image before 0.1.6 would refuse the flag, and so block the uninstall. */}}
  {{- if .context.Values.safetyNet.enabled }}
  - name: ZONEWISE_SAFETY_NET
    value: "true"
  {{- end }}
{{ end -}}
args:
  - cleanup
  {{- if $isOffline }}
  - --helm-hook={{ .name }}
  {{- end }}
  - --webhook-configuration={{ include "zonewise.clusterScopedName" .context }}
  - --deployment={{ $fullname }}
  # A Job that reaches its deadline fails the uninstall. A quarter of the time is left for the pod to start.
  - --timeout={{ div (mul (include "zonewise.cleanup.seconds" .context) 3) 4 }}s
  - --all-namespaces
  - --yes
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

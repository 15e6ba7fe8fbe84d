{{- include "zonewise.normalizeValues" . -}}
{{- if include "zonewise.validates" . }}
{{- $context := . }}
{{- $namespace := include "zonewise.namespace" . }}
{{- $annotated := include "zonewise.annotatedConditions" . }}
{{- $hinted := printf "%s\n%s" (include "zonewise.hintedConditions" .) (include "zonewise.sliceConditions" .) }}
{{- $services := dict "name" "services.zonewise.dev" "group" "" "resource" "services" "scope" "Namespaced" "conditions" $annotated }}
{{- $namespaces := dict "name" "namespaces.zonewise.dev" "group" "" "resource" "namespaces" "scope" "Cluster" "conditions" $annotated }}
{{- $slices := dict "name" "hints.zonewise.dev" "group" "discovery.k8s.io" "resource" "endpointslices" "scope" "Namespaced" "conditions" $hinted }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  {{- include "zonewise.metadata" (dict "context" . "name" (include "zonewise.clusterScopedName" .) "labels" (merge (dict "zonewise.dev/part" "webhook") .Values.webhook.labels) "annotations" (include "zonewise.webhookAnnotations" . | fromYaml)) | nindent 2 }}
webhooks:
  {{- range list $services $namespaces $slices }}
  - name: {{ .name }}
    admissionReviewVersions: [v1]
    sideEffects: None
    failurePolicy: Ignore
    matchPolicy: Equivalent
    timeoutSeconds: {{ int64 $context.Values.webhook.timeoutSeconds }}
    clientConfig:
      # If omitted here, zonewise or an injector sets caBundle, and upgrades preserve it.
      {{- with $context.Values.certificates.provided.caBundle }}
      caBundle: {{ b64enc . }}
      {{- end }}
      service:
        name: {{ include "zonewise.fullname" $context | quote }}
        namespace: {{ $namespace | quote }}
        path: /validate
        port: {{ int64 $context.Values.service.port }}
    rules:
      - apiGroups: [{{ .group | quote }}]
        apiVersions: [v1]
        resources: [{{ .resource }}]
        operations: [CREATE, UPDATE]
        scope: {{ .scope }}
    {{- with $context.Values.webhook.namespaceSelector }}
    namespaceSelector:
      {{- toYaml . | nindent 6 }}
    {{- end }}
    {{- /* Slices inherit the labels of their Service. Namespaces only use the namespaceSelector. */}}
    {{- with ne .resource "namespaces" | ternary $context.Values.webhook.objectSelector dict }}
    objectSelector:
      {{- toYaml . | nindent 6 }}
    {{- end }}
    matchConditions:
      {{- include "zonewise.personConditions" . | nindent 6 }}
      {{- .conditions | nindent 6 }}
  {{- end }}
{{- end }}
{{- define "zonewise.personConditions" -}}
# Writes by programs are not validated, so they are not sent.
- name: is-by-a-person
  expression: "!request.userInfo.username.startsWith('system:') || request.userInfo.username == 'system:admin'"
- name: is-not-being-deleted
  expression: "!has(object.metadata.deletionTimestamp)"
{{- end }}
{{- define "zonewise.annotatedConditions" -}}
# Labels and other prefixes get a warning. A write that removes the last annotation counts, too. On CREATE there is no old object.
- name: has-a-topology-annotation
  expression: "[object, oldObject].exists(it, it != null && (it.metadata.?annotations.orValue({}).exists(key, key.contains('zonewise') || key in ['service.kubernetes.io/topology-mode', 'service.kubernetes.io/topology-aware-hints']) || it.metadata.?labels.orValue({}).exists(key, key.contains('zonewise.dev/') || key in ['service.kubernetes.io/topology-mode', 'service.kubernetes.io/topology-aware-hints'])))"
{{- end }}
{{- define "zonewise.hintedConditions" -}}
# A write that removes hints counts, too. On CREATE there is no old object.
- name: has-hints
  expression: "[object, oldObject].exists(slice, slice != null && slice.?endpoints.orValue(null) != null && slice.endpoints.exists(endpoint, has(endpoint.hints)))"
{{- end }}

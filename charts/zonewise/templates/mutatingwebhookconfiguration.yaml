{{- include "zonewise.normalizeValues" . -}}
{{- if include "zonewise.isOn" . }}
{{- $namespace := include "zonewise.namespace" . }}
{{- $fullname := include "zonewise.fullname" . }}
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  {{- include "zonewise.metadata" (dict "context" . "name" (include "zonewise.clusterScopedName" .) "labels" (merge (dict "zonewise.dev/part" "webhook") .Values.webhook.labels) "annotations" (include "zonewise.webhookAnnotations" . | fromYaml)) | nindent 2 }}
webhooks:
  # Never rename this webhook. zonewise's field manager owns its caBundle, so the old entry would remain, incomplete,
  # and the API server would reject the upgrade.
  - name: endpointslices.zonewise.dev
    admissionReviewVersions: [v1]
    sideEffects: None
    failurePolicy: Ignore
    matchPolicy: Equivalent
    reinvocationPolicy: {{ .Values.webhook.reinvocationPolicy }}
    timeoutSeconds: {{ int64 .Values.webhook.timeoutSeconds }}
    clientConfig:
      # If omitted here, zonewise or an injector sets caBundle, and upgrades preserve it.
      {{- with .Values.certificates.provided.caBundle }}
      caBundle: {{ b64enc . }}
      {{- end }}
      service:
        name: {{ $fullname | quote }}
        namespace: {{ $namespace | quote }}
        path: /mutate
        port: {{ int64 .Values.service.port }}
    rules:
      - apiGroups: [discovery.k8s.io]
        apiVersions: [v1]
        resources: [endpointslices]
        operations: [CREATE, UPDATE]
        scope: Namespaced
    {{- with .Values.webhook.namespaceSelector }}
    namespaceSelector:
      {{- toYaml . | nindent 6 }}
    {{- end }}
    {{- with .Values.webhook.objectSelector }}
    objectSelector:
      {{- toYaml . | nindent 6 }}
    {{- end }}
    matchConditions:
      {{- include "zonewise.sliceConditions" . | nindent 6 }}
{{- end }}
{{- define "zonewise.sliceConditions" -}}
- name: is-an-address
  expression: "object.addressType != 'FQDN'"
- name: has-a-service
  expression: "'kubernetes.io/service-name' in object.metadata.?labels.orValue({})"
- name: is-not-the-api-servers-own
  expression: {{ include "zonewise.excludeService" (list "default" "kubernetes") | quote }}
- name: is-not-zonewises-own
  expression: {{ include "zonewise.excludeService" (list (include "zonewise.namespace" .) (include "zonewise.fullname" .)) | quote }}
{{- with .Values.webhook.matchConditions }}
{{ toYaml . }}
{{- end }}
{{- end }}
{{- define "zonewise.excludeService" -}}
!(request.namespace == '{{ index . 0 }}' && object.metadata.?labels.orValue({})[?'kubernetes.io/service-name'].orValue('') == '{{ index . 1 }}')
{{- end }}

{{- include "zonewise.normalizeValues" . -}}
{{- /* Also with rbac.create=false: self-managed certificates need the permission, whoever grants it. */}}
{{- if and (include "zonewise.isOn" .) (include "zonewise.isSelfManaged" .) .Values.certificates.selfManaged.admissionPolicy }}
{{- $name := include "zonewise.clusterScopedName" . }}
# RBAC can't limit a patch to one field, so this policy does. It names the fields that may change,
# and so also protects those that a later Kubernetes adds.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  {{- include "zonewise.metadata" (dict "context" . "name" $name) | nindent 2 }}
spec:
  failurePolicy: Fail
  # The API server's defaults are spelled out, so that GitOps tools find no difference.
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [admissionregistration.k8s.io]
        apiVersions: [v1]
        resources: [mutatingwebhookconfigurations, validatingwebhookconfigurations]
        resourceNames: [{{ $name | quote }}]
        operations: [UPDATE]
        scope: Cluster
  matchConditions:
    - name: is-by-a-replica
      expression: {{ printf "request.userInfo.username == 'system:serviceaccount:%s:%s'" (include "zonewise.namespace" .) (include "zonewise.serviceAccountName" .) | quote }}
  # dyn() lets an expression iterate over an object's fields.
  variables:
    - name: webhooks
      expression: dyn(object).?webhooks.orValue([])
    - name: oldWebhooks
      expression: dyn(oldObject).?webhooks.orValue([])
  validations:
    - message: zonewise may change only caBundle, and may not add, remove or reorder webhooks
      reason: Forbidden
      expression: variables.webhooks.map(it, it.name) == variables.oldWebhooks.map(it, it.name)
    - message: zonewise may change only caBundle, and no other field of a webhook
      reason: Forbidden
      expression: |-
        variables.webhooks.all(new, variables.oldWebhooks.all(old, new.name != old.name || [new, old].all(either,
          either.all(key, key == 'clientConfig' || new[?key] == old[?key]) &&
          either.clientConfig.all(key, key == 'caBundle' || new.clientConfig[?key] == old.clientConfig[?key]))))
    # The emergency stop finds the configurations by a label, and a finalizer would block it.
    - message: zonewise may change only caBundle, and no metadata
      reason: Forbidden
      expression: |-
        [dyn(object.metadata), dyn(oldObject.metadata)].all(either, either.all(key,
          key in ['generation', 'managedFields'] || dyn(object.metadata)[?key] == dyn(oldObject.metadata)[?key]))
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  {{- include "zonewise.metadata" (dict "context" . "name" $name) | nindent 2 }}
spec:
  policyName: {{ $name | quote }}
  validationActions: [Deny]
{{- end }}

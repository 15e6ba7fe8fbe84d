{{- include "zonewise.normalizeValues" . -}}
{{- if eq .Values.certificates.mode "cert-manager" }}
{{- $settings := .Values.certificates.certManager }}
{{- $certificate := include "zonewise.certificateSecret" . }}
{{- $ca := printf "%s-ca" (include "zonewise.fullname" .) }}
{{- $issuer := $settings.issuerRef | default (dict "name" $ca "kind" "Issuer" "group" "cert-manager.io") }}
{{- if not $settings.issuerRef }}
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  {{- include "zonewise.metadata" (dict "context" . "name" (printf "%s-self-signed" $ca) "namespace" (include "zonewise.namespace" .)) | nindent 2 }}
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "zonewise.metadata" (dict "context" . "name" $ca "namespace" (include "zonewise.namespace" .)) | nindent 2 }}
spec:
  isCA: true
  commonName: zonewise-ca
  secretName: {{ $ca | quote }}
  duration: {{ $settings.caDuration }}
  revisionHistoryLimit: 1
  privateKey:
    algorithm: ECDSA
    size: 256
    # Reuse the key: the old and the new CA then verify the same certificates, so no call fails during renewal.
    rotationPolicy: Never
  issuerRef:
    group: cert-manager.io
    kind: Issuer
    name: {{ printf "%s-self-signed" $ca | quote }}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  {{- include "zonewise.metadata" (dict "context" . "name" $ca "namespace" (include "zonewise.namespace" .)) | nindent 2 }}
spec:
  ca:
    secretName: {{ $ca | quote }}
---
{{- end }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "zonewise.metadata" (dict "context" . "name" $certificate "namespace" (include "zonewise.namespace" .)) | nindent 2 }}
spec:
  secretName: {{ $certificate | quote }}
  dnsNames:
    - {{ include "zonewise.dnsName" . | quote }}
  usages: [digital signature, server auth]
  duration: {{ $settings.duration }}
  renewBefore: {{ $settings.renewBefore }}
  revisionHistoryLimit: 1
  privateKey:
    algorithm: ECDSA
    size: 256
    rotationPolicy: Always
  issuerRef:
    {{- toYaml $issuer | nindent 4 }}
{{- end }}

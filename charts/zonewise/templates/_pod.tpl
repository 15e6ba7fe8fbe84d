{{/*
The fields that the specs of all pods share: the replicas, the helm test and the cleanup Job. A policy that admits the replicas must
also admit the Job, or the hints stay after an uninstall.
*/}}
{{- define "zonewise.podSpec" -}}
automountServiceAccountToken: true
enableServiceLinks: false
{{- with include "zonewise.imagePullSecrets" . }}
imagePullSecrets:
  {{- trim . | nindent 2 }}
{{- end }}
securityContext:
  {{- include "zonewise.podSecurityContext" . | nindent 2 }}
{{- range $field := list "priorityClassName" "runtimeClassName" "nodeSelector" "tolerations" "dnsPolicy" "dnsConfig" "hostAliases" }}
{{- with get $.Values $field }}
{{ dict $field . | toYaml }}
{{- end }}
{{- end }}
{{- end -}}

{{/*
The fields that zonewise's container has in all pods. The name is among them, because podAnnotations can refer to it.
*/}}
{{- define "zonewise.container" -}}
name: zonewise
image: {{ include "zonewise.image" . | quote }}
imagePullPolicy: {{ include "zonewise.imagePullPolicy" . }}
securityContext:
  {{- toYaml .Values.securityContext | nindent 2 }}
{{- end -}}

{{/*
OpenShift assigns IDs from the range of the namespace, and rejects the default ones. Other clusters keep them, because extraContainers
may have an image that runs as root, and extraVolumes may be readable only by the group.
*/}}
{{- define "zonewise.podSecurityContext" -}}
{{- $context := deepCopy .Values.podSecurityContext -}}
{{- if include "zonewise.isOpenShift" . -}}
{{- range list "runAsUser" "runAsGroup" "fsGroup" -}}
{{- if eq (get $context . | int) 65532 -}}
{{- $_ := unset $context . -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- $lowest := min .Values.ports.webhook .Values.ports.metrics -}}
{{- if and (lt (int $lowest) 1024) (not .Values.hostNetwork) -}}
{{- $sysctl := dict "name" "net.ipv4.ip_unprivileged_port_start" "value" (toString $lowest) -}}
{{- $_ := set $context "sysctls" (append ($context.sysctls | default list) $sysctl) -}}
{{- end -}}
{{- toYaml $context -}}
{{- end -}}

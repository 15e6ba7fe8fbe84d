{{/*
The chart's name, or its alias in an umbrella chart. An alias may contain capitals and underscores; object names may not.
*/}}
{{- define "zonewise.chartName" -}}
{{- .Chart.Name | lower | replace "_" "-" | trimAll "-" | default "zonewise" -}}
{{- end -}}

{{- define "zonewise.name" -}}
{{- .Values.nameOverride | default (include "zonewise.chartName" .) | trunc 63 | trimAll "-" -}}
{{- end -}}

{{/*
The base name of all objects. It must be a valid Service name: at most 63 characters, a letter first, no dots.
*/}}
{{- define "zonewise.fullname" -}}
{{- if .Values.fullnameOverride -}}
{{- .Values.fullnameOverride -}}
{{- else -}}
{{- $name := .Values.nameOverride | default (include "zonewise.chartName" .) -}}
{{- $full := contains $name .Release.Name | ternary .Release.Name (printf "%s-%s" .Release.Name $name) | replace "." "-" -}}
{{- $full = regexMatch "^[a-z]" $full | ternary $full (printf "z-%s" $full) -}}
{{- $full | trunc 63 | trimAll "-" -}}
{{- end -}}
{{- end -}}

{{- define "zonewise.namespace" -}}
{{- .Values.namespaceOverride | default .Release.Namespace -}}
{{- end -}}

{{/*
The name of cluster-scoped objects. Neither part can contain a dot, so the name is unique to a release.
*/}}
{{- define "zonewise.clusterScopedName" -}}
{{- $namespace := include "zonewise.namespace" . -}}
{{- $fullname := include "zonewise.fullname" . -}}
{{- eq $namespace $fullname | ternary $fullname (printf "%s.%s" $namespace $fullname) -}}
{{- end -}}

{{- define "zonewise.selectorLabels" -}}
app.kubernetes.io/name: {{ include "zonewise.name" . | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{/*
The commands find the server by this label if an alias or nameOverride changes its name.
*/}}
{{- define "zonewise.serverLabels" -}}
zonewise.dev/part: server
{{- end -}}

{{- define "zonewise.chartLabels" -}}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" (include "zonewise.chartName" .) .Chart.Version | replace "+" "_" | trunc 63 | trimAll "-" }}
{{- end -}}

{{- define "zonewise.podLabels" -}}
{{- $own := include "zonewise.selectorLabels" . | fromYaml -}}
{{- $version := dict "app.kubernetes.io/version" .Chart.AppVersion -}}
{{- merge $own (include "zonewise.serverLabels" . | fromYaml) .Values.podLabels .Values.commonLabels $version | toYaml -}}
{{- end -}}

{{- define "zonewise.podAnnotations" -}}
{{- $mesh := include "zonewise.meshAnnotations" . | fromYaml -}}
{{- with merge dict .Values.podAnnotations .Values.commonAnnotations $mesh -}}
{{- toYaml . -}}
{{- end -}}
{{- end -}}

{{/*
Metadata of an object. Takes a dictionary: context, name, namespace (unless cluster-scoped), labels, annotations and an optional
appName. Selector labels take precedence, then the object's labels, then commonLabels.
*/}}
{{- define "zonewise.metadata" -}}
{{- $own := include "zonewise.selectorLabels" .context | fromYaml -}}
{{- $chart := include "zonewise.chartLabels" .context | fromYaml -}}
{{- with .appName -}}
{{- $_ := set $own "app.kubernetes.io/name" . -}}
{{- end -}}
name: {{ .name | quote }}
{{- with .namespace }}
namespace: {{ . | quote }}
{{- end }}
labels:
  {{- merge $own (.labels | default dict) .context.Values.commonLabels $chart | toYaml | nindent 2 }}
{{- with merge dict (.annotations | default dict) .context.Values.commonAnnotations }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{/*
Off and off are false in YAML unless they are quoted.
*/}}
{{- define "zonewise.mode" -}}
{{- kindIs "bool" .Values.mode | ternary "Off" .Values.mode -}}
{{- end -}}

{{- define "zonewise.validation" -}}
{{- kindIs "bool" .Values.validation.mode | ternary "off" .Values.validation.mode -}}
{{- end -}}

{{/*
Whether to register the validating webhooks.
*/}}
{{- define "zonewise.validates" -}}
{{- if and (include "zonewise.isOn" .) (ne (include "zonewise.validation" .) "off") }}true{{ end -}}
{{- end -}}

{{/*
The registry that goes before image.repository. It is empty if the repository starts with that registry, or with a host while no
other value names one. As in container runtimes, a host has a dot or a port, or is localhost.
*/}}
{{- define "zonewise.imageRegistry" -}}
{{- $image := .Values.image -}}
{{- $global := .Values.global.imageRegistry | default "" | toString | trimAll "/" -}}
{{- $registry := $global | default $image.registry -}}
{{- $hasHost := regexMatch `^([^/]*[.:][^/]*|localhost)/` $image.repository -}}
{{- $isDefault := and (not $global) (eq $registry "ghcr.io") -}}
{{- $isRepeated := hasPrefix (print (lower $registry) "/") $image.repository -}}
{{- if not (and $hasHost (or $isDefault $isRepeated)) -}}
{{- $registry -}}
{{- end -}}
{{- end -}}

{{/*
The image. A published chart names its own in Chart.yaml, with a digest. That one replaces the default of the values,
unless the nodes have a preloaded copy. Update bots append the digest to the tag.
*/}}
{{- define "zonewise.image" -}}
{{- $image := .Values.image -}}
{{- $name := $image.repository -}}
{{- with include "zonewise.imageRegistry" . -}}
{{- $name = printf "%s/%s" . $name -}}
{{- end -}}
{{- $tagParts := splitn "@" 2 $image.tag -}}
{{- $tag := $tagParts._0 | default .Chart.AppVersion -}}
{{- $digest := $image.digest | default $tagParts._1 -}}
{{- $published := index .Chart.Annotations "artifacthub.io/images" -}}
{{- $isDefault := and (eq $name "ghcr.io/zonewise/zonewise") (eq $tag .Chart.AppVersion) (not $digest) -}}
{{- if and $published $isDefault (ne $image.pullPolicy "Never") -}}
{{- (fromYamlArray $published | first).image -}}
{{- else -}}
{{- $name }}:{{ $tag -}}
{{- with $digest }}@{{ . }}{{ end -}}
{{- end -}}
{{- end -}}

{{/*
"true" if no node may pull the image. The project does not own ghcr.io/zonewise, and whoever registers it would get a
mutating webhook in the cluster. Reused values keep that address, so a new default would not help. A digest is safe.
Nor does the project own the default repository on Docker Hub, where a name without a registry points.
*/}}
{{- define "zonewise.imageIsUntrusted" -}}
{{- $image := include "zonewise.image" . -}}
{{- $isDefaultAddress := regexMatch `^(?i)ghcr\.io\.?(:443)?/zonewise/` $image -}}
{{- $isDockerHub := regexMatch `^(?i)(((index|registry-1)\.)?docker\.io\.?(:443)?/)?zonewise/zonewise:` $image -}}
{{- if and (or $isDefaultAddress $isDockerHub) (not (contains "@" $image)) -}}
true
{{- end -}}
{{- end -}}

{{- define "zonewise.imagePullPolicy" -}}
{{- if include "zonewise.imageIsUntrusted" . -}}
Never
{{- else -}}
{{- .Values.image.pullPolicy -}}
{{- end -}}
{{- end -}}

{{- define "zonewise.imagePullSecrets" -}}
{{- range concat .Values.imagePullSecrets (kindIs "slice" .Values.global.imagePullSecrets | ternary .Values.global.imagePullSecrets list) }}
{{- $name := . }}
{{- if kindIs "map" . }}
{{- $name = .name }}
{{- end }}
{{- with $name }}
- name: {{ quote . }}
{{- end }}
{{- end }}
{{- end -}}

{{- define "zonewise.serviceAccountName" -}}
{{- .Values.serviceAccount.name | default (include "zonewise.fullname" .) -}}
{{- end -}}

{{- define "zonewise.dnsName" -}}
{{- printf "%s.%s.svc" (include "zonewise.fullname" .) (include "zonewise.namespace" .) -}}
{{- end -}}

{{/*
The Secret with the server certificate. Each mode has its own Secret, so a change of mode causes no conflict.
*/}}
{{- define "zonewise.certificateSecret" -}}
{{- $fullname := include "zonewise.fullname" . -}}
{{- $certificates := .Values.certificates -}}
{{- if eq $certificates.mode "provided" -}}
{{- $certificates.provided.secretName -}}
{{- else -}}
{{- eq $certificates.mode "cert-manager" | ternary (printf "%s-cert-manager" $fullname) (printf "%s-certificates" $fullname) -}}
{{- end -}}
{{- end -}}

{{/*
The annotations of both webhook configurations. AKS's admissions enforcer edits each namespaceSelector. If the chart sets that field too,
Helm 4 fails its next upgrade with a conflict, so the chart then turns the enforcer off.
*/}}
{{- define "zonewise.webhookAnnotations" -}}
{{- $annotations := deepCopy .Values.webhook.annotations -}}
{{- if eq .Values.certificates.mode "cert-manager" -}}
{{- $certificate := printf "%s/%s" (include "zonewise.namespace" .) (include "zonewise.certificateSecret" .) -}}
{{- $_ := set $annotations "cert-manager.io/inject-ca-from" $certificate -}}
{{- end -}}
{{- if .Values.webhook.namespaceSelector -}}
{{- $annotations = merge $annotations (dict "admissions.enforcer/disabled" "true") -}}
{{- end -}}
{{- toYaml $annotations -}}
{{- end -}}

{{- define "zonewise.isSelfManaged" -}}
{{- if eq .Values.certificates.mode "self-managed" }}true{{ end -}}
{{- end -}}

{{/*
Empty with mode Off, which removes pods and permissions. The Deployment stays, because it owns the certificates.
*/}}
{{- define "zonewise.isOn" -}}
{{- if ne (include "zonewise.mode" .) "Off" }}true{{ end -}}
{{- end -}}

{{- define "zonewise.isOpenShift" -}}
{{- $setting := toString .Values.rbac.openShift -}}
{{- if or (eq $setting "true") (and (eq $setting "auto") (.Capabilities.APIVersions.Has "security.openshift.io/v1")) }}true{{ end -}}
{{- end -}}

{{/*
The rule for each account that writes slices. OpenShift refuses pod addresses and changed hints without it. Empty on other platforms.
*/}}
{{- define "zonewise.openShiftRule" -}}
{{- if include "zonewise.isOpenShift" . }}
  # OpenShift requires this to change a slice with pod addresses.
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices/restricted]
    verbs: [create]
{{- end -}}
{{- end -}}

{{/*
A number in decimal notation: templates would print a small number as 1e-06.
*/}}
{{- define "zonewise.decimal" -}}
{{- kindIs "float64" . | ternary (toJson .) (toString .) -}}
{{- end -}}

{{/*
Flags that affect decisions. --excluded-node-labels is passed even if empty, because the program's default would apply otherwise.
*/}}
{{- define "zonewise.decisionArgs" -}}
- --mode={{ include "zonewise.mode" . }}
{{- if .Values.safetyNet.enabled }}
- --safety-net=true
{{- end }}
- --traffic-distribution={{ .Values.trafficDistribution }}
- --default-mode={{ .Values.defaultMode }}
{{- with include "zonewise.decimal" .Values.overloadThreshold }}
- --overload-threshold={{ . }}
{{- end }}
- --region-label={{ .Values.regionLabel }}
- --region-overload={{ include "zonewise.decimal" .Values.regionOverload }}
- --node-grace={{ .Values.nodeGrace }}
- --freeze-not-ready={{ include "zonewise.decimal" .Values.freezeNotReady }}
- --excluded-node-labels={{ join "," .Values.excludedNodeLabels }}
{{- with .Values.ignoredSliceManagers }}
- --ignored-slice-managers={{ join "," . }}
{{- end }}
- --capacity={{ .Values.capacity }}
{{- with .Values.capacityNodeSelector }}
- {{ printf "--capacity-node-selector=%s" . | quote }}
{{- end }}
- --node-info-tolerance={{ include "zonewise.decimal" .Values.nodeInfoTolerance }}
- --callers-across-namespaces={{ .Values.callersAcrossNamespaces }}
- --weights-from={{ include "zonewise.weightsFrom" . }}
- --safe-start={{ and .Values.safeStart .Values.controller.enabled }}
{{- if include "zonewise.hasCpuTarget" . }}
- --target-cpu-utilization={{ .Values.targetCpuUtilization }}
{{- end }}
- --own-service={{ include "zonewise.namespace" . }}/{{ include "zonewise.fullname" . }}
{{- end }}

{{/*
Flags for `zonewise explain` and `zonewise check`: decisionArgs and the --keep-* flags of extraArgs.
*/}}
{{- define "zonewise.explainArgs" -}}
{{ include "zonewise.decisionArgs" . }}
{{- range .Values.extraArgs }}
{{- if hasPrefix "--keep-" . }}
- {{ . | quote }}
{{- end }}
{{- end }}
{{- end }}

{{/*
explainArgs as environment variables, which a command under `kubectl exec` inherits.
*/}}
{{- define "zonewise.decisionEnv" -}}
{{- range include "zonewise.explainArgs" . | fromYamlArray }}
{{- $flag := splitn "=" 2 . }}
- name: ZONEWISE_{{ trimPrefix "--" $flag._0 | replace "-" "_" | upper }}
  value: {{ $flag._1 | quote }}
{{- end }}
{{- end }}

{{/*
The arguments of `zonewise check`, for the helm test and for NOTES.
*/}}
{{- define "zonewise.checkArgs" -}}
- --namespace={{ include "zonewise.namespace" . }}
- --webhook-configuration={{ include "zonewise.clusterScopedName" . }}
- --lease-name={{ include "zonewise.fullname" . }}
{{- end }}

{{/*
Quotes a YAML list of arguments for a shell.
*/}}
{{- define "zonewise.shell" -}}
{{- $words := list -}}
{{- range fromYamlArray . -}}
{{- $isPlain := regexMatch "^[-A-Za-z0-9_./:=,]+$" . -}}
{{- $words = append $words ($isPlain | ternary . (printf "'%s'" (replace "'" "'\\''" .))) -}}
{{- end -}}
{{- join " " $words -}}
{{- end }}

{{/*
Whether to render the helm test. It needs permissions, from the chart or from an existing ServiceAccount.
*/}}
{{- define "zonewise.hasTest" -}}
{{- $permitted := or .Values.rbac.create .Values.helmTest.serviceAccountName -}}
{{- if and .Values.helmTest.enabled $permitted (include "zonewise.isOn" .) }}true{{ end -}}
{{- end -}}

{{/*
Whether to render the cleanup Job. With auto, Helm itself must be installing the chart: other tools apply a hook at once, or can
wait for it without end. Argo CD passes the cluster's kinds to `helm template`, so only a lookup tells. It returns a list, even
an empty one, only from a cluster.
*/}}
{{- define "zonewise.hasCleanup" -}}
{{- $setting := toString .Values.cleanup.enabled -}}
{{- if eq $setting "true" -}}
true
{{- else if and (eq $setting "auto") (or .Values.rbac.create .Values.cleanup.serviceAccountName) -}}
{{- if lookup "v1" "Service" (include "zonewise.namespace" .) "" }}true{{ end -}}
{{- end -}}
{{- end -}}

{{- define "zonewise.weightsFrom" -}}
{{- if eq .Values.weightsFrom "auto" -}}
{{- and .Values.measureLoad .Values.controller.enabled | ternary "load" "capacity" -}}
{{- else -}}
{{- .Values.weightsFrom -}}
{{- end -}}
{{- end -}}

{{- define "zonewise.readsMetricsApi" -}}
{{- if and (or .Values.measureLoad .Values.safetyNet.enabled (eq .Values.weightsFrom "load")) (not .Values.prometheus.loadQuery) }}true{{ end -}}
{{- end -}}

{{- define "zonewise.servesStatus" -}}
{{- if and .Values.statusApi.enabled (or .Values.statusApi.onHostNetwork (not .Values.hostNetwork)) }}true{{ end -}}
{{- end -}}

{{- define "zonewise.args" -}}
{{- $fullname := include "zonewise.fullname" . -}}
{{- $namespace := include "zonewise.namespace" . -}}
- --validation={{ include "zonewise.validation" . }}
{{- if and (include "zonewise.validates" .) .Values.controller.enabled }}
- --validating-webhook-configuration={{ include "zonewise.clusterScopedName" . }}
{{- end }}
- --controller={{ .Values.controller.enabled }}
{{- if .Values.controller.enabled }}
- --callers-settle={{ int64 .Values.callersSettleSeconds }}s
- --measure-load={{ .Values.measureLoad }}
- --load-window={{ int64 .Values.loadWindowSeconds }}s
- --lease-namespace={{ $namespace }}
- --lease-name={{ $fullname }}
- --owner-deployment={{ $fullname }}
{{- end }}
- --webhook-configuration={{ include "zonewise.clusterScopedName" . }}
{{- if include "zonewise.isSelfManaged" . }}
- --certificate-secret={{ include "zonewise.certificateSecret" . }}
- --certificate-names={{ include "zonewise.dnsName" . }}
- --certificate-lifetime={{ .Values.certificates.selfManaged.certificateLifetime }}
- --ca-lifetime={{ .Values.certificates.selfManaged.caLifetime }}
{{- else }}
- --tls-cert-file=/certificates/tls.crt
- --tls-private-key-file=/certificates/tls.key
{{- end }}
{{- with .Values.clientAuthentication }}
{{- if .caConfigMap }}
- --client-ca-file=/client-ca/{{ .caKey }}
{{- with .subjectNames }}
- {{ printf "--client-subject-names=%s" (join "," .) | quote }}
{{- end }}
{{- end }}
{{- end }}
- --webhook-bind-address={{ .Values.listenAddress }}:{{ int64 .Values.ports.webhook }}
- --metrics-bind-address={{ .Values.listenAddress }}:{{ int64 .Values.ports.metrics }}
- --status-api={{ include "zonewise.servesStatus" . | default "false" }}
- --status-bind-address=127.0.0.1:{{ int64 .Values.ports.status }}
- --service-metrics={{ int64 .Values.serviceMetrics }}
- --shutdown-delay-duration={{ int64 .Values.shutdownDelaySeconds }}s
- {{ printf "--log-level=%s" .Values.log.level | quote }}
- --log-format={{ .Values.log.format }}
{{- include "zonewise.prometheusArgs" . }}
{{- end -}}

{{- define "zonewise.meshAnnotations" -}}
{{- if .Values.serviceMesh.skipWebhookPort }}
config.linkerd.io/skip-inbound-ports: {{ .Values.ports.webhook | quote }}
traffic.sidecar.istio.io/excludeInboundPorts: {{ .Values.ports.webhook | quote }}
traffic.kuma.io/exclude-inbound-ports: {{ .Values.ports.webhook | quote }}
{{- end }}
{{- end -}}

{{- define "zonewise.affinity" -}}
{{- if .Values.affinity -}}
{{- toYaml .Values.affinity -}}
{{- else if .Values.hostNetwork -}}
podAntiAffinity:
  requiredDuringSchedulingIgnoredDuringExecution:
    - topologyKey: kubernetes.io/hostname
      labelSelector:
        matchLabels:
          {{- include "zonewise.selectorLabels" . | nindent 10 }}
{{- end -}}
{{- end -}}

{{- define "zonewise.topologySpreadConstraints" -}}
{{- $selector := dict "matchLabels" (include "zonewise.selectorLabels" . | fromYaml) -}}
{{- $constraints := list -}}
{{- range .Values.topologySpreadConstraints -}}
{{- $constraints = append $constraints (kindIs "map" .labelSelector | ternary . (merge (dict "labelSelector" $selector) .)) -}}
{{- end -}}
{{- toYaml $constraints -}}
{{- end -}}

{{/*
maxUnavailable and maxSurge. With hostNetwork, the old pod must release its ports before the new pod starts.
*/}}
{{- define "zonewise.rollingUpdate" -}}
{{- $rollingUpdate := dict "maxUnavailable" (.Values.hostNetwork | ternary 1 0) "maxSurge" (.Values.hostNetwork | ternary 0 1) -}}
{{- range $key, $value := .Values.strategy.rollingUpdate -}}
{{- if ne (toString $value) "" -}}
{{- $_ := set $rollingUpdate $key $value -}}
{{- end -}}
{{- end -}}
{{- toYaml $rollingUpdate -}}
{{- end -}}

{{/*
The page that explains the alerts. Only a published chart has an address of its own. Reused values can hold a former default
under github.com/zonewise, which the project does not own, so that counts as no value.
*/}}
{{- define "zonewise.runbook" -}}
{{- $url := .Values.prometheusRule.runbookUrl -}}
{{- if and $url (ne $url "https://github.com/zonewise/zonewise/blob/main/docs/troubleshooting.md") -}}
{{- $url -}}
{{- else -}}
{{- with index .Chart.Annotations "zonewise.dev/address" }}{{ . }}/{{ end }}docs/troubleshooting.md
{{- end -}}
{{- end -}}

{{- define "zonewise.metricsSelector" -}}
{{- .Values.prometheusRule.selector | default (printf "namespace=%q,job=%q" (include "zonewise.namespace" .) (include "zonewise.fullname" .)) -}}
{{- end -}}

{{- define "zonewise.volumes" -}}
{{- if not (include "zonewise.isSelfManaged" .) }}
- name: certificates
  secret:
    secretName: {{ include "zonewise.certificateSecret" . | quote }}
{{- end }}
{{- with .Values.clientAuthentication }}
{{- if .caConfigMap }}
- name: client-ca
  configMap:
    name: {{ .caConfigMap | quote }}
    items:
      - key: {{ .caKey | quote }}
        path: {{ .caKey | quote }}
{{- end }}
{{- end }}
{{- with include "zonewise.prometheusFiles" . }}
- name: prometheus-access
  projected:
    sources:
      {{- trim . | nindent 6 }}
{{- end }}
{{- with .Values.extraVolumes }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{- define "zonewise.volumeMounts" -}}
{{- if not (include "zonewise.isSelfManaged" .) }}
- name: certificates
  mountPath: /certificates
  readOnly: true
{{- end }}
{{- if .Values.clientAuthentication.caConfigMap }}
- name: client-ca
  mountPath: /client-ca
  readOnly: true
{{- end }}
{{- if include "zonewise.prometheusFiles" . }}
- name: prometheus-access
  mountPath: /prometheus-access
  readOnly: true
{{- end }}
{{- with .Values.extraVolumeMounts }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{/* Not empty if targetCpuUtilization sets a target. */}}
{{- define "zonewise.hasCpuTarget" -}}
{{- if ne (lower (toString .Values.targetCpuUtilization)) "none" }}true{{ end }}
{{- end }}

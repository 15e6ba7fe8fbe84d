{{/*
Checks that values.schema.json can't express with a useful message. Each check is a template that prints one error per line.
Formats are checked first, because the other checks assume well-formed values.
*/}}
{{- define "zonewise.validate" -}}
{{- $malformed := print (include "zonewise.validate.formats" .) (include "zonewise.validate.threshold" .) -}}
{{- include "zonewise.refuse" (list "These values are malformed" $malformed) -}}
{{- $messages := "" -}}
{{- range list "failurePolicy" "image" "ports" "certificates" "clientAuthentication" "lifetimes" "arguments" "environment" "volumes" "containers" "matchConditions" "disruptionBudget" "viewerRole" "cleanup" "extraRules" "shutdown" "strategy" "scraping" "hostNetwork" "ipFamilies" "serviceAccount" "pullSecrets" "dns" "alerts" "prometheus" -}}
{{- $messages = printf "%s\n%s" $messages (include (printf "zonewise.validate.%s" .) $) -}}
{{- end -}}
{{- include "zonewise.refuse" (list "These values conflict" $messages) -}}
{{- end -}}

{{/*
Fails if there are errors. Takes a heading and the errors, one per line.
*/}}
{{- define "zonewise.refuse" -}}
{{- $problems := list -}}
{{- range index . 1 | splitList "\n" -}}
{{- with trim . -}}
{{- $problems = append $problems (printf "- %s" .) -}}
{{- end -}}
{{- end -}}
{{- if $problems -}}
{{- fail (printf "\n\n%s:\n%s\n" (index . 0) (join "\n" $problems)) -}}
{{- end -}}
{{- end -}}

{{- define "zonewise.validate.formats" -}}
{{- range .Files.Get "files/formats.yaml" | fromYamlArray -}}
{{- $format := . -}}
{{- range $name := .values -}}
{{- $found := $.Values -}}
{{- range splitList "." $name -}}
{{- $found = get ($found | default dict) . -}}
{{- end -}}
{{- $isList := kindIs "slice" $found -}}
{{- range $isList | ternary $found (list $found) -}}
{{- $skip := and $format.numbers (not (kindIs "string" .)) -}}
{{- $text := include "zonewise.decimal" . -}}
{{- $isUnset := and (eq $text "") (has $name ($format.empty | default list)) -}}
{{- if not (or $skip $isUnset (regexMatch $format.pattern $text)) }}
{{ $name }} {{ $isList | ternary "has" "is" }} {{ $text | trunc 60 | printf "%q" }}: {{ $format.remedy }}
{{- end }}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/*
Whoever writes 10 probably means 10%, but it would be 1000%. YAML turns 10.0 into 10, so the remedy is a percentage.
*/}}
{{- define "zonewise.validate.threshold" -}}
{{- $text := include "zonewise.decimal" .Values.overloadThreshold -}}
{{- if regexMatch "^([2-9]|10)$" $text }}
overloadThreshold is {{ $text }}, which is ambiguous: set it to {{ $text }}% or to {{ $text }}00%.
{{- end }}
{{- end -}}

{{- define "zonewise.validate.failurePolicy" -}}
{{- if ne .Values.webhook.failurePolicy "Ignore" }}
webhook.failurePolicy is {{ .Values.webhook.failurePolicy }}: it must be Ignore, or no EndpointSlice of the cluster could be written while zonewise is unavailable.
{{- end }}
{{- end -}}

{{- define "zonewise.validate.image" -}}
{{- $registry := include "zonewise.imageRegistry" . -}}
{{- if and $registry (contains ":" .Values.image.repository) }}
image.repository starts with a host and a port, but image.registry or global.imageRegistry names {{ $registry }}: remove the host from image.repository, or leave the registry empty.
{{- end }}
{{- end -}}

{{- define "zonewise.validate.ports" -}}
{{- with .Values.ports }}
{{- if eq (int .webhook) (int .metrics) }}
ports.webhook and ports.metrics are both {{ .webhook }}: use different ports.
{{- end }}
{{- if and (include "zonewise.servesStatus" $) (has (int .status) (list (int .webhook) (int .metrics))) }}
ports.status is {{ .status }}, as is ports.webhook or ports.metrics: use different ports.
{{- end }}
{{- if and $.Values.hostNetwork (lt (int (min .webhook .metrics)) 1024) }}
ports.webhook or ports.metrics is below 1024 with hostNetwork: only root may open it on a node; set both to 1024 or higher.
{{- end }}
{{- end }}
{{- with .Values.service }}
{{- if eq (int .port) (int .metricsPort) }}
service.port and service.metricsPort are both {{ .port }}: use different ports.
{{- end }}
{{- end }}
{{- end -}}

{{/*
Describes the annotations that request CA injection into the webhook configuration, such as cert-manager.io/inject-ca-from or
OpenShift's service.beta.openshift.io/inject-cabundle.
*/}}
{{- define "zonewise.injectors" -}}
{{- $messages := list -}}
{{- range $name, $annotations := dict "webhook.annotations" .Values.webhook.annotations "commonAnnotations" .Values.commonAnnotations -}}
{{- $injectors := list -}}
{{- range $key, $_ := $annotations -}}
{{- if regexMatch "inject-[a-z-]*ca" $key -}}
{{- $injectors = append $injectors $key -}}
{{- end -}}
{{- end -}}
{{- if $injectors -}}
{{- $messages = append $messages (printf "%s has %s" $name (join ", " $injectors)) -}}
{{- end -}}
{{- end -}}
{{- join " and " $messages -}}
{{- end -}}

{{- define "zonewise.validate.certificates" -}}
{{- $mode := .Values.certificates.mode -}}
{{- $provided := .Values.certificates.provided -}}
{{- $injectors := include "zonewise.injectors" . -}}
{{- if eq $mode "provided" }}
{{- if not $provided.secretName }}
certificates.mode is provided, but certificates.provided.secretName is empty: name the Secret with tls.crt and tls.key.
{{- end }}
{{- if and (not $provided.caBundle) (not $injectors) (include "zonewise.isOn" .) }}
certificates.mode is provided, but certificates.provided.caBundle is empty and webhook.annotations has nothing that would inject it, such as cert-manager.io/inject-ca-from-secret: the API server would trust no certificate. Use --set-file certificates.provided.caBundle=ca.crt.
{{- end }}
{{- if and $provided.caBundle $injectors }}
certificates.provided.caBundle is set, and {{ $injectors }}, which would inject another: remove one of them.
{{- end }}
{{- else if or $provided.secretName $provided.caBundle }}
certificates.provided is set, but certificates.mode is {{ $mode }}: set certificates.mode=provided, or leave certificates.provided empty.
{{- end }}
{{- if and (eq $mode "self-managed") $injectors }}
{{ $injectors }}, but certificates.mode is self-managed: zonewise and the injector would overwrite each other's CA bundle. Remove the annotation, or set certificates.mode=provided.
{{- end }}
{{- if and (eq $mode "cert-manager") $injectors }}
{{ $injectors }}, but certificates.mode is cert-manager, which injects its own CA: remove the annotation, or set certificates.mode=provided.
{{- end }}
{{- if and (eq $mode "self-managed") (not .Values.controller.enabled) }}
controller.enabled is false, but certificates.mode is self-managed: the controller issues the certificates. Set controller.enabled=true, or certificates.mode to cert-manager or provided.
{{- end }}
{{- if and .Values.safetyNet.enabled (not .Values.controller.enabled) }}
safetyNet.enabled is true, but controller.enabled is false: only the controller's leader measures. Set controller.enabled=true, or safetyNet.enabled=false.
{{- end }}
{{- if and .Values.safetyNet.enabled .Values.prometheus.loadQuery }}
safetyNet.enabled is true, but prometheus.loadQuery is set: the safety net needs the pods' CPU, which the query replaces. Leave prometheus.loadQuery empty, or set safetyNet.enabled=false.
{{- end }}
{{- if and (eq .Values.weightsFrom "load") (not .Values.controller.enabled) }}
weightsFrom is load, but controller.enabled is false: only the controller's leader measures. Set controller.enabled=true, or weightsFrom=capacity.
{{- end }}
{{- with .Values.certificates.certManager.issuerRef }}
{{- if ne $mode "cert-manager" }}
certificates.certManager.issuerRef is set, but certificates.mode is {{ $mode }}: set certificates.mode=cert-manager, or leave certificates.certManager.issuerRef empty.
{{- end }}
{{- if not .name }}
certificates.certManager.issuerRef has no name: set certificates.certManager.issuerRef.name to the name of your Issuer or ClusterIssuer.
{{- end }}
{{- end }}
{{- end -}}

{{- define "zonewise.validate.clientAuthentication" -}}
{{- with .Values.clientAuthentication }}
{{- if and .subjectNames (not .caConfigMap) }}
clientAuthentication.subjectNames is set without clientAuthentication.caConfigMap: only a CA can verify the names. Name the ConfigMap with that CA, or leave clientAuthentication.subjectNames empty.
{{- end }}
{{- end }}
{{- end -}}

{{- define "zonewise.hours" -}}
{{- trimSuffix "h" . -}}
{{- end -}}

{{/*
The remedy if a CA's lifetime is less than twice the certificate's. Takes the names of both values and the certificate's lifetime.
The maximum lifetime is 100 years.
*/}}
{{- define "zonewise.lifetimeRemedy" -}}
{{- $twice := include "zonewise.hours" (index . 2) | int | mul 2 -}}
{{- if gt (int $twice) 876000 -}}
Set {{ index . 1 }} to 438000h or less.
{{- else -}}
Set {{ index . 0 }} to {{ $twice }}h or more.
{{- end -}}
{{- end -}}

{{- define "zonewise.validate.lifetimes" -}}
{{- with .Values.certificates.selfManaged }}
{{- if lt (include "zonewise.hours" .caLifetime | int) (include "zonewise.hours" .certificateLifetime | int | mul 2 | int) }}
certificates.selfManaged.caLifetime ({{ .caLifetime }}) is less than twice certificates.selfManaged.certificateLifetime ({{ .certificateLifetime }}): a server certificate never outlives its CA. {{ include "zonewise.lifetimeRemedy" (list "certificates.selfManaged.caLifetime" "certificates.selfManaged.certificateLifetime" .certificateLifetime) }}
{{- end }}
{{- end }}
{{- with .Values.certificates.certManager }}
{{- if ge (include "zonewise.hours" .renewBefore | int) (include "zonewise.hours" .duration | int) }}
certificates.certManager.renewBefore ({{ .renewBefore }}) is not less than certificates.certManager.duration ({{ .duration }}). Set it to less, such as a third of the duration.
{{- end }}
{{- if lt (include "zonewise.hours" .caDuration | int) (include "zonewise.hours" .duration | int | mul 2 | int) }}
certificates.certManager.caDuration ({{ .caDuration }}) is less than twice certificates.certManager.duration ({{ .duration }}). {{ include "zonewise.lifetimeRemedy" (list "certificates.certManager.caDuration" "certificates.certManager.duration" .duration) }}
{{- end }}
{{- end }}
{{- end -}}

{{- define "zonewise.reservedFlags" -}}
{{- $flags := (.Files.Get "files/reserved-flags.yaml" | fromYaml).always -}}
{{- range printf "%s\n%s" (include "zonewise.decisionArgs" .) (include "zonewise.args" .) | fromYamlArray -}}
{{- $flags = append $flags (splitList "=" . | first) -}}
{{- end -}}
{{- $flags | uniq | toJson -}}
{{- end -}}

{{/*
The remedy for a reserved flag. Takes a dict with the context and the flag.
*/}}
{{- define "zonewise.flagRemedy" -}}
{{- $files := .context.Files -}}
{{- $value := get ($files.Get "files/reserved-flags.yaml" | fromYaml).values .flag -}}
{{- $namesake := .flag | trimPrefix "--" | camelcase | untitle -}}
{{- if and (not $value) (hasKey ($files.Get "files/fallback-values.yaml" | fromYaml) $namesake) -}}
{{- $value = $namesake -}}
{{- end -}}
{{- with $value -}}
which the chart sets: set {{ . }} instead.
{{- else -}}
which the chart sets or which does not apply in a pod: remove it.
{{- end -}}
{{- end -}}

{{- define "zonewise.validate.arguments" -}}
{{- $reserved := include "zonewise.reservedFlags" . | fromJsonArray -}}
{{- $known := .Files.Get "files/flags.yaml" | fromYamlArray -}}
{{- $seen := list -}}
{{- range .Values.extraArgs }}
{{- $flag := splitList "=" . | first }}
{{- if not (or (has $flag $known) (has $flag $reserved)) }}
extraArgs has {{ $flag }}, which is not a flag of this version: remove it, or look up its name in docs/reference.md.
{{- end }}
{{- if has $flag $reserved }}
extraArgs has {{ $flag }}, {{ include "zonewise.flagRemedy" (dict "context" $ "flag" $flag) }}
{{- end }}
{{- if has $flag $seen }}
extraArgs has {{ $flag }} twice: remove one of them.
{{- end }}
{{- $seen = append $seen $flag }}
{{- end }}
{{- end -}}

{{- define "zonewise.validate.environment" -}}
{{- $reserved := include "zonewise.reservedFlags" . | fromJsonArray -}}
{{- range .Values.extraEnv }}
{{- if not (regexMatch "^\\S+$" .name) }}
extraEnv has {{ printf "%q" .name }}: give each variable a name without spaces.
{{- end }}
{{- $flag := printf "--%s" (.name | trimPrefix "ZONEWISE_" | lower | replace "_" "-") }}
{{- if and (hasPrefix "ZONEWISE_" .name) (has $flag $reserved) }}
extraEnv has {{ .name }}, {{ include "zonewise.flagRemedy" (dict "context" $ "flag" $flag) }}
{{- end }}
{{- if hasPrefix "ZONEWISE_KEEP_" .name }}
extraEnv has {{ .name }}: give {{ $flag }} in extraArgs, so that the helm test gets it too.
{{- end }}
{{- end }}
{{- end -}}

{{- define "zonewise.validate.volumes" -}}
{{- $seen := list -}}
{{- range .Values.extraVolumes }}
{{- if has .name $seen }}
extraVolumes has {{ .name }} twice: give each volume its own name.
{{- end }}
{{- $seen = append $seen .name }}
{{- if not (regexMatch "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" .name) }}
extraVolumes has {{ printf "%q" .name }}: give each volume a name of lower-case letters, digits and dashes.
{{- end }}
{{- if or (has .name (list "certificates" "client-ca")) (and (eq .name "prometheus-access") (include "zonewise.prometheusFiles" $)) }}
extraVolumes has {{ .name }}, a name that the chart uses: choose another.
{{- end }}
{{- end }}
{{- end -}}

{{- define "zonewise.validate.containers" -}}
{{- $seen := list "zonewise" -}}
{{- range $value := list "extraInitContainers" "extraContainers" }}
{{- range index $.Values $value }}
{{- if has .name $seen }}
{{ $value }} has {{ .name }}, the name of another container in the pod: choose another.
{{- end }}
{{- $seen = append $seen .name }}
{{- end }}
{{- end }}
{{- end -}}

{{- define "zonewise.validate.matchConditions" -}}
{{- $seen := list -}}
{{- range list "person" "hinted" "slice" }}
{{- range include (printf "zonewise.%sConditions" .) $ | fromYamlArray }}
{{- if has .name $seen }}
webhook.matchConditions has {{ .name }}, the name of another condition of the webhooks: choose another.
{{- end }}
{{- $seen = append $seen .name }}
{{- end }}
{{- end }}
{{- end -}}

{{- define "zonewise.validate.disruptionBudget" -}}
{{- with .Values.podDisruptionBudget }}
{{- if and .enabled .minAvailable }}
{{- $replicas := int $.Values.replicaCount }}
{{- $pods := int .minAvailable }}
{{- if kindIs "string" .minAvailable }}
{{- /* Kubernetes rounds a percentage up. */}}
{{- $pods = div (trimSuffix "%" .minAvailable | mul $replicas | add 99) 100 }}
{{- end }}
{{- if ge $pods $replicas }}
podDisruptionBudget.minAvailable ({{ .minAvailable }}) allows no eviction with replicaCount {{ $replicas }}: a drain would never end. Lower it, or raise replicaCount.
{{- end }}
{{- if ne (.maxUnavailable | default 1 | toString) "1" }}
podDisruptionBudget.minAvailable and podDisruptionBudget.maxUnavailable are both set: remove one of them.
{{- end }}
{{- else if and .enabled (not .maxUnavailable) }}
podDisruptionBudget.minAvailable and podDisruptionBudget.maxUnavailable are both empty: set one of them.
{{- end }}
{{- end }}
{{- end -}}

{{- define "zonewise.validate.viewerRole" -}}
{{- if and .Values.rbac.viewerRole (not .Values.rbac.create) }}
rbac.viewerRole is true, but rbac.create is false: set rbac.create=true, or create the Role in docs/security.md yourself.
{{- end }}
{{- end -}}

{{- define "zonewise.validate.cleanup" -}}
{{- if and (eq (toString .Values.cleanup.enabled) "true") (not .Values.rbac.create) (not .Values.cleanup.serviceAccountName) }}
cleanup.enabled is true, but rbac.create is false: set cleanup.serviceAccountName to a ServiceAccount with the permissions in docs/security.md.
{{- end }}
{{- end -}}

{{- define "zonewise.validate.extraRules" -}}
{{- range $index, $rule := .Values.prometheusRule.extraRules }}
{{- if eq (empty .alert) (empty .record) }}
prometheusRule.extraRules[{{ $index }}] needs exactly one name: set either alert or record.
{{- end }}
{{- end }}
{{- end -}}

{{- define "zonewise.validate.shutdown" -}}
{{- $sleep := int (((.Values.lifecycle).preStop).sleep).seconds -}}
{{- $minimum := add (int .Values.shutdownDelaySeconds) $sleep 11 -}}
{{- if lt (int .Values.terminationGracePeriodSeconds) (int $minimum) }}
terminationGracePeriodSeconds ({{ .Values.terminationGracePeriodSeconds }}) is not more than shutdownDelaySeconds ({{ .Values.shutdownDelaySeconds }}) plus the 10 seconds that a request may take{{ with $sleep }} plus lifecycle.preStop.sleep.seconds ({{ . }}){{ end }}: the pod would be killed during a request. Set terminationGracePeriodSeconds to {{ $minimum }} or more.
{{- end }}
{{- end -}}

{{- define "zonewise.validate.strategy" -}}
{{- $zero := list "0" "0%" -}}
{{- with include "zonewise.rollingUpdate" . | fromYaml }}
{{- if and (eq $.Values.strategy.type "RollingUpdate") (has (toString .maxUnavailable) $zero) (has (toString .maxSurge) $zero) }}
strategy.rollingUpdate.maxUnavailable and strategy.rollingUpdate.maxSurge are both 0: no pod could ever be replaced. Set one of them to 1 or more.{{ if $.Values.hostNetwork }} With hostNetwork maxSurge is 0 unless you set it.{{ end }}
{{- end }}
{{- end }}
{{- end -}}

{{- define "zonewise.seconds" -}}
{{- $unit := regexFind "[smh]$" . -}}
{{- mul (trimSuffix $unit . | int) (get (dict "s" 1 "m" 60 "h" 3600) $unit) -}}
{{- end -}}

{{- define "zonewise.validate.scraping" -}}
{{- with .Values.serviceMonitor }}
{{- if gt (include "zonewise.seconds" .scrapeTimeout | int) (include "zonewise.seconds" .interval | int) }}
serviceMonitor.scrapeTimeout ({{ .scrapeTimeout }}) is more than serviceMonitor.interval ({{ .interval }}): Prometheus refuses that. Set it to {{ .interval }} or less.
{{- end }}
{{- end }}
{{- end -}}

{{- define "zonewise.validate.hostNetwork" -}}
{{- if and .Values.hostNetwork .Values.networkPolicy.enabled }}
networkPolicy.enabled has no effect on pods with hostNetwork: set networkPolicy.enabled=false.
{{- end }}
{{- /* Mode Off opens no port, and an emergency stop must not be refused. */}}
{{- if and .Values.hostNetwork (include "zonewise.isOn" .) }}
{{- $holders := dict "10248" "the kubelet" "10250" "the kubelet" "10249" "kube-proxy" "10256" "kube-proxy" }}
{{- range $name, $port := .Values.ports }}
{{- $holder := get $holders (toString $port) }}
{{- $isOpen := or (ne $name "status") (include "zonewise.servesStatus" $) }}
{{- if and $isOpen $holder }}
ports.{{ $name }} is {{ $port }} with hostNetwork: {{ $holder }} uses that port on every node. Choose a port that is free on the nodes.
{{- end }}
{{- end }}
{{- end }}
{{- end -}}

{{- define "zonewise.validate.ipFamilies" -}}
{{- with .Values.service }}
{{- if and (gt (len .ipFamilies) 1) (has .ipFamilyPolicy (list "" "SingleStack")) }}
service.ipFamilies names two families: set service.ipFamilyPolicy to PreferDualStack or RequireDualStack.
{{- end }}
{{- end }}
{{- end -}}

{{- define "zonewise.validate.serviceAccount" -}}
{{- if and (not .Values.serviceAccount.create) (not .Values.serviceAccount.name) }}
serviceAccount.create is false and serviceAccount.name is empty: name the ServiceAccount to use.
{{- end }}
{{- end -}}

{{- define "zonewise.validate.pullSecrets" -}}
{{- with .Values.global.imagePullSecrets }}
{{- if not (kindIs "slice" .) }}
global.imagePullSecrets is {{ toString . | trunc 60 | printf "%q" }}: set it to a list of names of Secrets.
{{- end }}
{{- end }}
{{- end -}}

{{- define "zonewise.validate.dns" -}}
{{- if and (eq .Values.dnsPolicy "None") (not .Values.dnsConfig.nameservers) }}
dnsPolicy is None, but dnsConfig.nameservers is empty: name the servers, or choose another dnsPolicy.
{{- end }}
{{- end -}}

{{- define "zonewise.validate.alerts" -}}
{{- if .Values.prometheusRule.enabled }}
{{- $names := list -}}
{{- range .Files.Get "files/alerts.yaml" | fromYamlArray -}}
{{- $names = append $names .alert -}}
{{- end -}}
{{- range .Values.prometheusRule.disabled }}
{{- if not (has . $names) }}
prometheusRule.disabled has {{ . }}, which is not an alert of this chart: choose from {{ join ", " $names }}.
{{- end }}
{{- end }}
{{- if not (has "ZonewiseCertificateExpiresSoon" .Values.prometheusRule.disabled) }}
{{- $hours := int .Values.prometheusRule.certificateExpiryHours -}}
{{- $lifetime := .Values.certificates.selfManaged.certificateLifetime -}}
{{- if and (include "zonewise.isSelfManaged" .) (ge (mul 3 $hours) (include "zonewise.hours" $lifetime | int64)) }}
prometheusRule.certificateExpiryHours ({{ $hours }}) is not less than a third of certificates.selfManaged.certificateLifetime ({{ $lifetime }}): the alert would fire before each renewal. Set it to less, or add ZonewiseCertificateExpiresSoon to prometheusRule.disabled.
{{- end }}
{{- $certManager := .Values.certificates.certManager -}}
{{- if and (eq .Values.certificates.mode "cert-manager") (ge $hours (include "zonewise.hours" $certManager.renewBefore | int)) }}
prometheusRule.certificateExpiryHours ({{ $hours }}) is not less than certificates.certManager.renewBefore ({{ $certManager.renewBefore }}): the alert would fire before each renewal. Set it to less, or add ZonewiseCertificateExpiresSoon to prometheusRule.disabled.
{{- end }}
{{- end }}
{{- end }}
{{- end -}}

# Formats of values, for templates/_validate.tpl. A pattern in values.schema.json would give no useful error message.
# `pattern` applies to a value, or to each item of a list. `remedy` ends the error message. With `numbers: true`, only
# strings are checked here, and the schema checks numbers. The values in `empty` may also be empty.
- values: [fullnameOverride]
  pattern: '^([a-z]([-a-z0-9]*[a-z0-9])?)?$'
  remedy: set it to a name of lower-case letters, digits and dashes that begins with a letter, as names of Services do.
- values: [nameOverride, namespaceOverride, serviceMonitor.namespace, prometheusRule.namespace, grafanaDashboard.namespace]
  pattern: '^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$'
  remedy: set it to a name of lower-case letters, digits and dashes.
- values:
    - certificates.certManager.issuerRef.name
    - certificates.provided.secretName
    - clientAuthentication.caConfigMap
    - prometheus.secretHeaders.secretName
    - prometheus.bearerToken.secretName
    - prometheus.basicAuth.secretName
    - prometheus.ca.secretName
    - prometheus.ca.configMapName
    - priorityClassName
    - runtimeClassName
    - serviceAccount.name
    - helmTest.serviceAccountName
    - helmTest.nodeName
    - cleanup.serviceAccountName
  pattern: '^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$'
  remedy: set it to an object's name, of lower-case letters, digits, dashes and dots.
- values: [overloadThreshold, regionOverload]
  empty: [overloadThreshold]
  pattern: '^(10(\.0{1,6})?|[0-9]|[0-9]?\.[0-9]{1,6}|(1000|[0-9]{1,3}(\.[0-9]{1,4})?)%)$'
  remedy: set it to a decimal from 0 to 10 with at most six decimal places, such as 0.2, or to a percentage such as 20%.
- values: [targetCpuUtilization]
  pattern: '^(none|None|1|0?\.(0[1-9]|[1-9])[0-9]{0,4}|(100|[1-9][0-9]?(\.[0-9]{1,4})?)%)$'
  remedy: set it to a percentage from 1% to 100%, such as 80%, or to none.
- values: [freezeNotReady]
  pattern: '^(1(\.0+)?|0|0?\.[0-9]+|(100|[0-9]{1,2}(\.[0-9]{1,4})?)%)$'
  remedy: set it to a decimal from 0 to 1, such as 0.55, or to a percentage such as 55%.
- values: [nodeInfoTolerance]
  pattern: '^(1(\.0{1,6})?|0(\.[0-9]{1,6})?)$'
  remedy: set it to a decimal from 0 to 1 with at most six decimal places, such as 0.05.
- values: [nodeGrace]
  pattern: '^([0-9]{1,5}h([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?|[0-9]{1,7}m([0-9]{1,9}s)?([0-9]{1,12}ms)?|[0-9]{1,9}s([0-9]{1,12}ms)?|[0-9]{1,12}ms)$'
  remedy: set it to a duration such as 60s, 90m or 1h30m, hours first.
- values: [excludedNodeLabels]
  pattern: '^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$'
  remedy: give only the label's key, such as node-role.kubernetes.io/infra.
- values: [regionLabel]
  pattern: '^(([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?$'
  remedy: give only the label's key, such as topology.kubernetes.io/region, or leave it empty.
- values: [ignoredSliceManagers]
  pattern: '^([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?$'
  remedy: give the value of a slice's label endpointslice.kubernetes.io/managed-by, such as endpointslice-mesh-controller.cilium.io.
- values: [capacityNodeSelector]
  pattern: '^( *(!? *([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?|([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])? *(==?|!=) *([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?|([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])? +(not)?in *\( *([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)? *(, *([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)? *)*\)) *(, *(!? *([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?|([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])? *(==?|!=) *([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?|([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])? +(not)?in *\( *([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)? *(, *([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)? *)*\)) *)*)?$'
  remedy: set it to a label selector, such as pool=web,!spot.
- values: [log.level]
  pattern: '^([A-Za-z0-9_:-]+=)?(off|error|warn|info|debug|trace)(,([A-Za-z0-9_:-]+=)?(off|error|warn|info|debug|trace))*$'
  remedy: set it to off, error, warn, info, debug or trace, or to a filter such as zonewise=debug,kube=warn.
- values: [extraArgs]
  pattern: '^--[a-z][a-z0-9-]*='
  remedy: write it as --flag=value, such as --drift-qps=5.
- values: [image.registry]
  pattern: '^[^\s/]*$'
  remedy: set it to the registry's host alone, such as registry.example.com or localhost:5000; a path goes into image.repository.
- values: [image.repository]
  pattern: '^([a-z0-9][-a-z0-9.]*:[1-9][0-9]{0,4}/)?[a-z0-9][-a-z0-9._/]*$'
  remedy: set it to the image's name in lower case, such as team/zonewise or registry.example.com/team/zonewise; the tag goes into image.tag.
- values: [image.tag]
  pattern: '^([A-Za-z0-9_][A-Za-z0-9_.-]{0,127}(@sha256:[a-f0-9]{64})?)?$'
  remedy: 'set it to a tag such as 0.1.1, which may end with @sha256: and 64 hexadecimal digits.'
- values: [image.digest]
  pattern: '^(sha256:[a-f0-9]{64})?$'
  remedy: 'set it to sha256: and 64 hexadecimal digits, or leave it empty.'
- values:
    - certificates.selfManaged.certificateLifetime
    - certificates.selfManaged.caLifetime
    - certificates.certManager.duration
    - certificates.certManager.renewBefore
    - certificates.certManager.caDuration
  pattern: '^([1-9][0-9]{0,4}|[1-7][0-9]{5}|8[0-6][0-9]{4}|87[0-5][0-9]{3}|876000)h$'
  remedy: set it to whole hours from 1h to 876000h, such as 2160h, which is 90 days.
- values: [certificates.provided.caBundle]
  pattern: '^(\s*-----BEGIN CERTIFICATE-----[\s\S]*)?$'
  remedy: give the certificates as PEM, not base64, with --set-file certificates.provided.caBundle=ca.crt.
- values: [clientAuthentication.caKey]
  pattern: '^[-_a-zA-Z0-9][-._a-zA-Z0-9]*$'
  remedy: set it to a key of the ConfigMap, such as ca.crt.
- values: [prometheus.secretHeaders.key, prometheus.bearerToken.key, prometheus.basicAuth.key, prometheus.ca.key]
  pattern: '^[-_a-zA-Z0-9][-._a-zA-Z0-9]*$'
  remedy: set it to a key of the Secret or ConfigMap, such as token.
- values: [prometheus.matchers]
  pattern: '^ *[A-Za-z_][A-Za-z0-9_]* *(=|!=|=~|!~) *"([^"\\\n]|\\.)*" *$'
  remedy: give one matcher per item, with the value in double quotes, such as cluster="prod".
- values: [prometheus.window]
  pattern: '^([1-9][0-9]{0,3}m|([1-9][0-9]?|[1-6][0-9]{2}|7[0-3][0-9]|74[0-4])h|([1-9]|[12][0-9]|3[01])d|[1-4]w)$'
  remedy: set it to a duration of one unit from 1m to 31d, such as 24h or 7d.
- values: [prometheus.pricePerGB]
  pattern: '^([0-9]{1,2}(\.[0-9]{1,6})?)?$'
  remedy: set it to dollars below 100 with at most six decimal places, such as 0.02, or leave it empty.
- values: [clientAuthentication.subjectNames]
  pattern: '^[^,\s]+$'
  remedy: give one name per item, without commas and spaces.
- values: [strategy.rollingUpdate.maxUnavailable]
  numbers: true
  pattern: '^((0|[1-9][0-9]?|100)%)?$'
  remedy: set it to a number or to a percentage up to 100%, such as 25%.
- values: [strategy.rollingUpdate.maxSurge]
  numbers: true
  pattern: '^((0|[1-9][0-9]{0,8})%)?$'
  remedy: set it to a number or to a percentage such as 25%.
- values: [podDisruptionBudget.maxUnavailable, podDisruptionBudget.minAvailable]
  numbers: true
  pattern: '^(([1-9][0-9]?|100)%)?$'
  remedy: set it to a positive number or to a percentage up to 100%, such as 50%.
- values: [serviceMonitor.interval, serviceMonitor.scrapeTimeout]
  pattern: '^[1-9][0-9]*[smh]$'
  remedy: set it to a duration of one unit, such as 30s or 1m.
- values: [prometheusRule.runbookUrl]
  pattern: '^(https?://\S+)?$'
  remedy: set it to a URL, https://….
- values: [cleanup.timeout]
  pattern: '^(([2-9][0-9]|[1-9][0-9]{2,4})s|[1-9][0-9]{0,3}[mh])?$'
  remedy: set it to a duration of one unit and at least 20s, such as 120s or 4m.

# For templates/_validate.tpl, which refuses a flag in extraArgs or extraEnv if the chart passes it with the present values.

# These flags are refused with any values.
always:
  - --ca-lifetime
  - --capacity-node-selector
  - --certificate-lifetime
  - --certificate-names
  - --certificate-secret
  - --client-ca-file
  - --client-subject-names
  - --context
  - --from-files
  - --ignored-slice-managers
  - --kubeconfig
  - --lease-name
  - --lease-namespace
  - --owner-deployment
  - --panic-on-service
  - --replica-name
  - --safe-start
  - --safety-net
  - --tls-cert-file
  - --tls-private-key-file
  - --validating-webhook-configuration
  - --watch-life-seconds
  - --webhook-configuration

# The value to set instead. A flag needs no entry if a top-level value has its name, as nodeGrace has that of --node-grace.
values:
  --ca-lifetime: certificates.selfManaged.caLifetime
  --callers-settle: callersSettleSeconds
  --certificate-lifetime: certificates.selfManaged.certificateLifetime
  --certificate-names: fullnameOverride
  --certificate-secret: certificates.mode
  --client-ca-file: clientAuthentication.caConfigMap
  --client-subject-names: clientAuthentication.subjectNames
  --controller: controller.enabled
  --load-query: prometheus.loadQuery
  --load-window: loadWindowSeconds
  --log-format: log.format
  --log-level: log.level
  --metrics-bind-address: listenAddress and ports.metrics
  --price-per-gb: prometheus.pricePerGB
  --prometheus-ca-file: prometheus.ca
  --prometheus-header: prometheus.headers
  --prometheus-header-file: prometheus.secretHeaders
  --prometheus-interval: prometheus.intervalSeconds
  --prometheus-match: prometheus.matchers
  --prometheus-password-file: prometheus.basicAuth
  --prometheus-token-file: prometheus.bearerToken
  --prometheus-url: prometheus.url
  --prometheus-username: prometheus.basicAuth
  --prometheus-window: prometheus.window
  --safety-net: safetyNet.enabled
  --shutdown-delay-duration: shutdownDelaySeconds
  --status-api: statusApi.enabled
  --status-bind-address: ports.status
  --tls-cert-file: certificates.mode and certificates.provided
  --tls-private-key-file: certificates.mode and certificates.provided
  --traffic-query: prometheus.trafficQuery
  --validation: validation.mode
  --webhook-bind-address: listenAddress and ports.webhook

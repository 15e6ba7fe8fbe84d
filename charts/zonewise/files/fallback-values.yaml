# What a missing value becomes, for templates/_normalize.tpl. A value is missing if the user leaves its key empty, or if
# `helm upgrade --reuse-values` replaces values.yaml with that of an older chart. Lists, maps and optional objects become none, and
# other values get their default. A test compares this file with values.yaml.
global: {}
nameOverride: ""
fullnameOverride: ""
namespaceOverride: ""
commonLabels: {}
commonAnnotations: {}
mode: Active
validation:
  mode: warn
trafficDistribution: None
defaultMode: None
overloadThreshold: 0.2
regionLabel: topology.kubernetes.io/region
regionOverload: 1
nodeGrace: 60s
freezeNotReady: 0.55
excludedNodeLabels: []
ignoredSliceManagers: []
capacity: cpu
capacityNodeSelector: ""
nodeInfoTolerance: 0
callersAcrossNamespaces: true
callersSettleSeconds: 60
# These two differ from values.yaml, so that reused values keep the load loop off.
measureLoad: false
weightsFrom: capacity
loadWindowSeconds: 60
readPodResources: true
targetCpuUtilization: none
controller:
  enabled: true
log:
  level: info
  format: json
extraArgs: []
prometheus:
  url: ""
  headers: {}
  secretHeaders:
    secretName: ""
    key: headers
  bearerToken:
    secretName: ""
    key: token
    serviceAccount: false
  basicAuth:
    username: ""
    secretName: ""
    key: password
  ca:
    secretName: ""
    configMapName: ""
    key: ca.crt
  matchers: []
  window: 24h
  intervalSeconds: 3600
  trafficQuery: ""
  loadQuery: ""
  pricePerGB: ""
image:
  registry: ""
  repository: zonewise/zonewise
  tag: ""
  digest: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []
certificates:
  mode: self-managed
  selfManaged:
    certificateLifetime: 2160h
    caLifetime: 8760h
  certManager:
    issuerRef: {}
    duration: 2160h
    renewBefore: 720h
    caDuration: 87600h
  provided:
    secretName: ""
    caBundle: ""
clientAuthentication:
  caConfigMap: ""
  caKey: ca.crt
  subjectNames: []
webhook:
  timeoutSeconds: 1
  failurePolicy: Ignore
  reinvocationPolicy: Never
  namespaceSelector: {}
  objectSelector: {}
  matchConditions: []
  annotations: {}
  labels: {}
replicaCount: 2
strategy:
  type: RollingUpdate
  rollingUpdate: {}
revisionHistoryLimit: 3
minReadySeconds: 0
podDisruptionBudget:
  enabled: false
  maxUnavailable: 1
  minAvailable: ""
resources: {}
shutdownDelaySeconds: 15
terminationGracePeriodSeconds: 30
lifecycle: {}
startupProbe: {}
livenessProbe: {}
readinessProbe: {}
deploymentAnnotations: {}
podAnnotations: {}
podLabels: {}
podSecurityContext: {}
securityContext: {}
priorityClassName: ""
runtimeClassName: ""
nodeSelector: {}
tolerations: []
affinity: {}
topologySpreadConstraints: []
extraEnv: []
extraEnvFrom: []
extraVolumes: []
extraVolumeMounts: []
extraContainers: []
extraInitContainers: []
hostNetwork: false
dnsPolicy: ""
dnsConfig: {}
hostAliases: []
listenAddress: "[::]"
ports:
  webhook: 8443
  metrics: 8080
  status: 8081
statusApi:
  enabled: true
  onHostNetwork: false
service:
  port: 443
  metricsPort: 8080
  ipFamilyPolicy: ""
  ipFamilies: []
  annotations: {}
  labels: {}
serviceMesh:
  skipWebhookPort: true
networkPolicy:
  enabled: false
  ingressFrom: []
  egress: []
  annotations: {}
serviceAccount:
  create: true
  name: ""
  annotations: {}
  labels: {}
rbac:
  create: true
  openShift: auto
  viewerRole: false
serviceMetrics: 0
serviceMonitor:
  enabled: false
  namespace: ""
  labels: {}
  annotations: {}
  targetLabels: []
  podTargetLabels: []
  honorLabels: false
  interval: 30s
  scrapeTimeout: 10s
  relabelings: []
  metricRelabelings: []
prometheusRule:
  enabled: false
  namespace: ""
  labels: {}
  annotations: {}
  selector: ""
  disabled: []
  extraRules: []
  alertLabels: {}
  runbookUrl: https://github.com/zonewise/zonewise/blob/main/docs/troubleshooting.md
  certificateExpiryHours: 168
grafanaDashboard:
  enabled: false
  namespace: ""
  labels: {}
  annotations: {}
helmTest:
  enabled: false
  serviceAccountName: ""
cleanup:
  enabled: false
  timeout: 120s
  serviceAccountName: ""
extraObjects: []

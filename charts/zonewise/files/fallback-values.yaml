# `make chart-files` generates this file from values.yaml, by the rules in tests/chart/generated.rs.
#
# What a missing value becomes, for templates/_normalize.tpl. A value is missing if the user leaves its key empty, or if
# `helm upgrade --reuse-values` replaces values.yaml with that of an older chart.
affinity: {}
callersAcrossNamespaces: false
callersSettleSeconds: 60
capacity: cpu
capacityNodeSelector: ""
certificates:
  certManager:
    caDuration: 87600h
    duration: 2160h
    issuerRef: {}
    renewBefore: 720h
  mode: self-managed
  provided:
    caBundle: ""
    secretName: ""
  selfManaged:
    admissionPolicy: true
    caLifetime: 8760h
    certificateLifetime: 2160h
cleanup:
  enabled: auto
  serviceAccountName: ""
  timeout: 120s
clientAuthentication:
  caConfigMap: ""
  caKey: ca.crt
  subjectNames: []
commonAnnotations: {}
commonLabels: {}
controller:
  enabled: true
defaultMode: None
deploymentAnnotations: {}
dnsConfig: {}
dnsPolicy: ""
excludedNodeLabels: []
extraArgs: []
extraContainers: []
extraEnv: []
extraEnvFrom: []
extraInitContainers: []
extraObjects: []
extraVolumeMounts: []
extraVolumes: []
freezeNotReady: 0.55
fullnameOverride: ""
global: {}
grafanaDashboard:
  annotations: {}
  enabled: false
  labels: {}
  namespace: ""
helmTest:
  enabled: false
  nodeName: ""
  serviceAccountName: ""
hostAliases: []
hostNetwork: false
ignoredSliceManagers: []
image:
  digest: ""
  pullPolicy: IfNotPresent
  registry: ""
  repository: zonewise/zonewise
  tag: ""
imagePullSecrets: []
lifecycle: {}
listenAddress: "[::]"
livenessProbe: {}
loadWindowSeconds: 60
log:
  format: json
  level: info
measureLoad: false
minReadySeconds: 0
mode: Active
nameOverride: ""
namespaceOverride: ""
networkPolicy:
  annotations: {}
  egress: []
  enabled: false
  ingressFrom: []
nodeGrace: 60s
nodeInfoTolerance: 0
nodeSelector: {}
overloadThreshold: ""
podAnnotations: {}
podDisruptionBudget:
  enabled: false
  maxUnavailable: 1
  minAvailable: ""
podLabels: {}
podSecurityContext: {}
ports:
  metrics: 8080
  status: 8081
  webhook: 8443
priorityClassName: ""
prometheus:
  basicAuth:
    key: password
    secretName: ""
    username: ""
  bearerToken:
    key: token
    secretName: ""
    serviceAccount: false
  ca:
    configMapName: ""
    key: ca.crt
    secretName: ""
  headers: {}
  intervalSeconds: 3600
  loadQuery: ""
  matchers: []
  pricePerGB: ""
  secretHeaders:
    key: headers
    secretName: ""
  trafficQuery: ""
  url: ""
  window: 24h
prometheusRule:
  alertLabels: {}
  annotations: {}
  certificateExpiryHours: 168
  disabled: []
  enabled: false
  extraRules: []
  labels: {}
  namespace: ""
  runbookUrl: ""
  selector: ""
rbac:
  create: true
  openShift: auto
  viewerRole: false
readPodResources: true
readinessProbe: {}
regionLabel: topology.kubernetes.io/region
regionOverload: 0
replicaCount: 2
resources: {}
revisionHistoryLimit: 3
runtimeClassName: ""
safeStart: true
safetyNet:
  enabled: auto
securityContext: {}
service:
  annotations: {}
  ipFamilies: []
  ipFamilyPolicy: ""
  labels: {}
  metricsPort: 8080
  port: 443
serviceAccount:
  annotations: {}
  create: true
  labels: {}
  name: ""
serviceMesh:
  skipWebhookPort: true
serviceMetrics: 0
serviceMonitor:
  annotations: {}
  enabled: false
  honorLabels: false
  interval: 30s
  labels: {}
  metricRelabelings: []
  namespace: ""
  podTargetLabels: []
  relabelings: []
  scrapeTimeout: 10s
  targetLabels: []
shutdownDelaySeconds: 15
startupProbe: {}
statusApi:
  enabled: true
  onHostNetwork: false
strategy:
  rollingUpdate: {}
  type: RollingUpdate
targetCpuUtilization: none
terminationGracePeriodSeconds: 30
tolerations: []
topologySpreadConstraints: []
trafficDistribution: None
validation:
  mode: warn
webhook:
  annotations: {}
  failurePolicy: Ignore
  labels: {}
  matchConditions: []
  namespaceSelector: {}
  objectSelector: {}
  reinvocationPolicy: Never
  timeoutSeconds: 1
weightsFrom: capacity

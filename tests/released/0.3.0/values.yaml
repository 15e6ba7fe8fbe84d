global: {}
nameOverride: ""
fullnameOverride: ""
namespaceOverride: ""
commonLabels: {}
commonAnnotations: {}
mode: Active
validation:
  mode: warn
safetyNet:
  enabled: auto
trafficDistribution: None
defaultMode: None
overloadThreshold: ""
regionLabel: topology.kubernetes.io/region
regionOverload: 0
nodeGrace: 60s
freezeNotReady: 0.55
excludedNodeLabels:
  - node-role.kubernetes.io/control-plane
  - node-role.kubernetes.io/master
ignoredSliceManagers: []
capacity: cpu
capacityNodeSelector: ""
nodeInfoTolerance: 0
callersAcrossNamespaces: false
callersSettleSeconds: 60
measureLoad: true
weightsFrom: auto
safeStart: true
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
  registry: ghcr.io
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
  enabled: true
  maxUnavailable: 1
  minAvailable: ""
resources:
  requests:
    cpu: 50m
    memory: 80Mi
  limits:
    memory: 256Mi
shutdownDelaySeconds: 15
terminationGracePeriodSeconds: 30
lifecycle: {}
startupProbe:
  periodSeconds: 2
  timeoutSeconds: 3
  failureThreshold: 30
livenessProbe:
  periodSeconds: 10
  timeoutSeconds: 5
  failureThreshold: 3
readinessProbe:
  periodSeconds: 5
  timeoutSeconds: 3
  failureThreshold: 2
deploymentAnnotations: {}
podAnnotations: {}
podLabels: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  seccompProfile:
    type: RuntimeDefault
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
priorityClassName: ""
runtimeClassName: ""
nodeSelector:
  kubernetes.io/os: linux
tolerations: []
affinity: {}
topologySpreadConstraints:
  - topologyKey: topology.kubernetes.io/zone
    maxSkew: 1
    whenUnsatisfiable: ScheduleAnyway
    matchLabelKeys: [pod-template-hash]
  - topologyKey: kubernetes.io/hostname
    maxSkew: 1
    whenUnsatisfiable: ScheduleAnyway
    matchLabelKeys: [pod-template-hash]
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
  runbookUrl: ""
  certificateExpiryHours: 168
grafanaDashboard:
  enabled: false
  namespace: ""
  labels:
    grafana_dashboard: "1"
  annotations: {}
helmTest:
  enabled: true
  serviceAccountName: ""
  nodeName: ""
cleanup:
  enabled: auto
  timeout: 120s
  serviceAccountName: ""
extraObjects: []

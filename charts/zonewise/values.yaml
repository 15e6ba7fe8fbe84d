# `make chart-readme` generates README.md from this file. values.schema.json validates the values.

# -- Global values of an umbrella chart. `imageRegistry` overrides `image.registry`; `imagePullSecrets` are added to the
# chart's own.
# @section -- Names and labels
global: {}

# -- Overrides the chart's name in names and labels.
# @section -- Names and labels
nameOverride: ""

# -- Overrides the name of the Deployment, the Service and all other objects. The certificate's DNS name contains it.
# @section -- Names and labels
fullnameOverride: ""

# -- Overrides the release's namespace. The namespace must exist.
# @section -- Names and labels
namespaceOverride: ""

# -- Labels on every object, including pods.
# @section -- Names and labels
commonLabels: {}

# -- Annotations on every object, including pods.
# @section -- Names and labels
commonAnnotations: {}

# -- `Active` patches slices. `Observe` only reports its decisions, except in Namespaces whose `zonewise.dev/mode` is
# `Active`. `Off` removes the webhook configurations, the pods and the permissions, and keeps the certificates.
# @section -- Behavior
mode: Active

validation:
  # -- How invalid annotations on Services and Namespaces, and invalid hints, are handled when a person writes them (docs/opt-in.md#validation): `off`,
  # `warn` (kubectl shows a warning) or `enforce` (the write is refused). Match conditions send only Services and Namespaces that have a topology
  # or `zonewise.dev/` annotation, and slices with hints. Writes by programs are never checked.
  # @section -- Behavior
  mode: warn

safetyNet:
  # -- Let a zone of a `PreferSameZone` (or `PreferClose`) Service borrow pods when its own would be nearly full (docs/safety-net.md). The
  # annotation `zonewise.dev/safety-net` overrides this, and both override `trafficDistribution`. It needs metrics-server and the
  # controller, and does not work with `prometheus.loadQuery`. The leader gets the permission of `measureLoad`. `auto` is `true`, unless
  # `controller.enabled` or `measureLoad` is false, or `prometheus.loadQuery` or `trafficDistribution` is set.
  # @section -- Behavior
  enabled: auto

# -- How hints are planned for Services that only have `trafficDistribution: PreferSameZone` (or `PreferClose`): zonewise's `Auto`, `Overlap` or
# `PreferZone`. With `None` Kubernetes hints them, unless the safety net or an annotation applies.
# @section -- Behavior
trafficDistribution: None

# -- How hints are planned if neither a Service nor its Namespace opts in and the Service has no `trafficDistribution`:
# `None`, or zonewise's `Auto`, `Overlap` or `PreferZone`. Cilium since 1.18 and kube-proxy 1.30 ignore these hints. There,
# `zonewise recommend` names the setting for each Service.
# `Overlap` skips the Services that hints would not help (docs/rollout.md#skipped-services). With another heuristic,
# Kubernetes' rewrites can delay all endpoints: `zonewise explain -A --default-mode Auto` warns of that.
# @section -- Behavior
defaultMode: None

# -- How far an endpoint's load may exceed the average: `0.2` or `20%`. From `200%` on, write a percentage. Empty means 20 %,
# which Overlap raises up to 34 % while the pods have spare CPU.
# @section -- Behavior
overloadThreshold: ""

# -- The Node label that holds the region. With two or more regions, hints keep traffic in its region while the ceiling
# allows. `""` treats the cluster as one region; `null` keeps the default.
# @section -- Behavior
regionLabel: topology.kubernetes.io/region

# -- Keeps traffic in its region until that region's load is this far above the average; `1` is 100 %.
# Above it, a Service gets no hints. With `0`, the overload threshold holds across regions.
# @section -- Behavior
regionOverload: 0

# -- How long a new node without a zone or CPU is ignored, such as `90s` or `1m30s` (largest unit first).
# @section -- Behavior
nodeGrace: 60s

# -- Capacity is frozen while more than this fraction of the nodes is NotReady.
# @section -- Behavior
freezeNotReady: 0.55

# -- A node with one of these label keys adds no capacity. `[]` excludes no node.
# @section -- Behavior
excludedNodeLabels:
  - node-role.kubernetes.io/control-plane
  - node-role.kubernetes.io/master

# -- zonewise neither hints nor counts EndpointSlices whose label `endpointslice.kubernetes.io/managed-by` has one of
# these values. Set this only if your data plane ignores these slices: kube-proxy reads all slices.
# @section -- Behavior
ignoredSliceManagers: []

# -- How to measure a zone's capacity: `cpu` (the allocatable CPU of its nodes) or `nodes` (their number).
# @section -- Behavior
capacity: cpu

# -- Label selector for the nodes that add capacity, such as `pool=web,!spot`. Empty selects all nodes.
# @section -- Behavior
capacityNodeSelector: ""

# -- Fraction of the counted nodes that may lack a zone or CPU; zonewise ignores these nodes. At 0, one such node stops
# the hints of the Services whose weights do not follow the load, as in Kubernetes.
# @section -- Behavior
nodeInfoTolerance: 0

# -- Count callers that `zonewise.dev/callers` names in other Namespaces. Whoever may annotate a Service can then learn how many
# ready endpoints any other Service has in each zone. With `false`, a Service that names one uses none of its callers.
# @section -- Behavior
callersAcrossNamespaces: false

# -- How long a caller's ready endpoints by zone must stay unchanged before they change the weights; at most 600.
# @section -- Behavior
callersSettleSeconds: 60

# -- Measure the load of opted-in Services from their pods' CPU, and let the leader list `pods.metrics.k8s.io`. Without metrics-server or
# the controller, this has no effect. `prometheus.loadQuery` is another source, and needs no permission. An empty key means `false`.
# @section -- Behavior
measureLoad: true

# -- The default of `zonewise.dev/weights-from`. With `load`, the weights of Overlap Services without `zonewise.dev/zone-weights` follow their
# measured load, and the leader gets the permission of `measureLoad`. `auto` is `load` with `measureLoad` and the controller, else `capacity`.
# An empty key means `capacity`.
# @section -- Behavior
weightsFrom: auto

# -- Give a Service's first hints a spread of 100 % if its weights follow its load. The leader narrows the spread once it has measured the
# pods, so new hints become local only in steps. Without metrics, the spread stays.
# Without the controller, this has no effect. A missing or empty key means `true`.
# @section -- Behavior
safeStart: true

# -- How often the leader reads the pods' load; from 1 to 3600.
# @section -- Behavior
loadWindowSeconds: 60

# -- Let the leader get pods, to read their CPU limits and requests. The safety net needs them: without this value, it protects only
# Services with `zonewise.dev/cpu-capacity`. Busy pods of opted-in Services also get a spread sooner. **The permission reveals the
# environment values of every pod.**
# @section -- Behavior
readPodResources: true

# -- The default of `zonewise.dev/target-cpu-utilization`, such as `80%`. The load loop then raises a Service's threshold while its busiest
# pod would stay below this share of its CPU request. The safety net needs no target.
# @section -- Behavior
targetCpuUtilization: none

controller:
  # -- Run the controller: one replica leads, resubmits drifted slices and posts events on Services and nodes. Without it, hints follow
  # nodes only when slices are written, and the chart grants none of its permissions. Self-managed certificates need it.
  # @section -- Behavior
  enabled: true

log:
  # -- `error`, `warn`, `info`, `debug`, `trace`, `off`, or a filter such as `zonewise=debug,kube=warn`.
  # @section -- Behavior
  level: info
  # -- `json` or `text`.
  # @section -- Behavior
  format: json

# -- More flags for `zonewise serve`, each as `--flag=value`, such as `--drift-qps=5`. The chart refuses flags that it
# sets from other values. `--keep-overload` and `--keep-in-zone` affect decisions, so the helm test gets them too.
# @section -- Behavior
extraArgs: []

prometheus:
  # -- Prometheus, Thanos, Mimir or VictoriaMetrics to read bytes from, with any path prefix and parameters, such as
  # `http://prometheus-operated.monitoring:9090`. With it, zonewise reports each Service's cost (docs/recommend.md#dollars).
  # @section -- Bytes and load from Prometheus
  url: ""
  # -- HTTP headers that are no secret, such as `X-Scope-OrgID: team-a`. They appear in the pod's arguments.
  # @section -- Bytes and load from Prometheus
  headers: {}
  secretHeaders:
    # -- Existing Secret with more headers, one `NAME: VALUE` a line.
    # @section -- Bytes and load from Prometheus
    secretName: ""
    # -- Key of the headers in that Secret.
    # @section -- Bytes and load from Prometheus
    key: headers
  bearerToken:
    # -- Existing Secret with a bearer token.
    # @section -- Bytes and load from Prometheus
    secretName: ""
    # -- Key of the token in that Secret.
    # @section -- Bytes and load from Prometheus
    key: token
    # -- Send the pod's own token, as OpenShift and kube-rbac-proxy expect. Whoever receives it can act as zonewise, so
    # `prometheus.url` must start with `https://`.
    # @section -- Bytes and load from Prometheus
    serviceAccount: false
  basicAuth:
    # -- User name for basic authentication.
    # @section -- Bytes and load from Prometheus
    username: ""
    # -- Existing Secret with the password.
    # @section -- Bytes and load from Prometheus
    secretName: ""
    # -- Key of the password in that Secret.
    # @section -- Bytes and load from Prometheus
    key: password
  ca:
    # -- Existing Secret with the CA of the server's certificate.
    # @section -- Bytes and load from Prometheus
    secretName: ""
    # -- Existing ConfigMap with that CA, instead of a Secret.
    # @section -- Bytes and load from Prometheus
    configMapName: ""
    # -- Key of the CA certificate.
    # @section -- Bytes and load from Prometheus
    key: ca.crt
  # -- Label matchers that select this cluster in a shared store, such as `cluster="prod"`.
  # @section -- Bytes and load from Prometheus
  matchers: []
  # -- The time over which bytes are averaged.
  # @section -- Bytes and load from Prometheus
  window: 24h
  # -- How often each replica reads the bytes; from 1 to 86400. Bytes are dropped once they are 12 intervals old.
  # @section -- Bytes and load from Prometheus
  intervalSeconds: 3600
  # -- Query for bytes a second by `namespace`, `service` and optionally the client's `zone`. Empty uses cAdvisor's bytes of pods.
  # @section -- Bytes and load from Prometheus
  trafficQuery: ""
  # -- Query for any measure of load by `namespace` and `pod`, which looks back at most 1h. It replaces metrics-server and the permission to read it (docs/opt-in.md#load-from-prometheus).
  # @section -- Bytes and load from Prometheus
  loadQuery: ""
  # -- Dollars for 10⁹ bytes between zones, both directions together. Empty follows the list price of the nodes' cloud (docs/recommend.md#the-price).
  # @section -- Bytes and load from Prometheus
  pricePerGB: ""

image:
  # -- Host of the image's registry, or empty for an image that is preloaded on the nodes. Build your own image, and set
  # registry and repository (docs/installation.md#the-image). A published chart replaces the default by its own image.
  # @section -- Image
  registry: ghcr.io
  # -- Repository of the image in the registry. A name that starts with a host, such as `registry.example.com/team/zonewise`, is the
  # whole name, unless `image.registry` or `global.imageRegistry` names another host.
  # @section -- Image
  repository: zonewise/zonewise
  # -- Tag of the image, with or without `@sha256:…`. Quote it: YAML reads `1.0` and `0123` as other numbers.
  # @default -- the chart's appVersion
  # @section -- Image
  tag: ""
  # -- Digest of the image, `sha256:…`. It takes precedence over the tag.
  # @section -- Image
  digest: ""
  # -- `Always`, `IfNotPresent` or `Never`. An image under `ghcr.io/zonewise` without a digest always gets `Never`, because
  # the project does not own that address. So does the default repository on Docker Hub, or with an empty registry.
  # @section -- Image
  pullPolicy: IfNotPresent

# -- Secrets for the registry, as `[{name: NAME}]`.
# @section -- Image
imagePullSecrets: []

certificates:
  # -- Source of the webhook's certificate. `self-managed`: zonewise issues it and sets the CA bundle. `cert-manager`:
  # cert-manager issues it and injects the CA bundle. `provided`: you supply both in `certificates.provided`.
  # @section -- Certificates
  mode: self-managed
  selfManaged:
    # -- Lifetime of a server certificate, in whole hours. zonewise renews it after two thirds of this time.
    # @section -- Certificates
    certificateLifetime: 2160h
    # -- Lifetime of a CA, in whole hours: at least twice `certificateLifetime`, at most 876000h (100 years). zonewise
    # renews the CA after two thirds of this time; the old and the new CA overlap.
    # @section -- Certificates
    caLifetime: 8760h
    # -- Create a ValidatingAdmissionPolicy that lets zonewise change only the `caBundle` of its webhook configurations, also with
    # `rbac.create=false`. Set `false` only if you may not create one (docs/security.md#self-managed-certificates).
    # @section -- Certificates
    admissionPolicy: true
  certManager:
    # -- Issuer to use, such as `{name: corporate-ca, kind: ClusterIssuer}`. `kind` defaults to an Issuer in zonewise's
    # namespace. The issuer must set `ca.crt` in the Secret. If empty, the chart creates an Issuer with its own CA.
    # @section -- Certificates
    issuerRef: {}
    # -- Lifetime of a server certificate, in whole hours.
    # @section -- Certificates
    duration: 2160h
    # -- How long before expiry cert-manager renews the certificate, in whole hours.
    # @section -- Certificates
    renewBefore: 720h
    # -- Lifetime of the chart's own CA, in whole hours. A renewal keeps the private key.
    # @section -- Certificates
    caDuration: 87600h
  provided:
    # -- Secret of type `kubernetes.io/tls` in zonewise's namespace, with a certificate for `SERVICE.NAMESPACE.svc`.
    # zonewise reloads `tls.crt` and `tls.key` when they change.
    # @section -- Certificates
    secretName: ""
    # -- CA bundle that verifies the certificate, as PEM: `--set-file certificates.provided.caBundle=ca.crt`. Leave it
    # empty if `webhook.annotations` requests injection, with `cert-manager.io/inject-ca-from-secret` or another key
    # that matches `inject-…ca`.
    # @section -- Certificates
    caBundle: ""

clientAuthentication:
  # -- ConfigMap with the CA of the API server's client certificate. If set, clients need a certificate from this CA,
  # and you must configure the API server to present one (docs/operations.md#client-certificates).
  # @section -- Certificates
  caConfigMap: ""
  # -- Key of the CA certificate in that ConfigMap.
  # @section -- Certificates
  caKey: ca.crt
  # -- Allowed common names or SANs of a client certificate. Empty allows any name.
  # @section -- Certificates
  subjectNames: []

webhook:
  # -- Timeout of each webhook call, in seconds. A write can wait this long despite `failurePolicy: Ignore`. With
  # validation on, a person who writes hints can wait for two calls in sequence.
  # @section -- Webhook configuration
  timeoutSeconds: 1
  # -- Must be `Ignore`. With `Fail`, an unavailable webhook would block all writes of EndpointSlices.
  # @section -- Webhook configuration
  failurePolicy: Ignore
  # -- `Never` or `IfNeeded`: whether the API server calls zonewise again after another webhook changes the slice. The
  # second call has its own timeout.
  # @section -- Webhook configuration
  reinvocationPolicy: Never
  # -- The API server calls zonewise only for matching namespaces. Empty selects all. A selector turns off AKS's admissions
  # enforcer for zonewise, so on AKS it must exclude `kube-system`.
  # @section -- Webhook configuration
  namespaceSelector: {}
  # -- The API server calls zonewise only for matching slices, which inherit the labels of their Service. Empty selects
  # all. `{matchLabels: {zonewise.dev/hints: enabled}}` limits the impact of a hanging webhook (docs/operations.md#if-the-webhook-hangs).
  # @section -- Webhook configuration
  objectSelector: {}
  # -- More CEL conditions that a slice must meet, as `[{name: NAME, expression: CEL}]`. Prefer the selectors: zonewise
  # does not evaluate conditions, so it reports excluded slices of opted-in Services as drifted.
  # @section -- Webhook configuration
  matchConditions: []
  # -- Annotations of the webhook configuration, such as `admissions.enforcer/disabled: "true"` on AKS.
  # @section -- Webhook configuration
  annotations: {}
  # -- Labels of the webhook configuration.
  # @section -- Webhook configuration
  labels: {}

# -- Number of replicas. All serve the webhook, and one is the leader.
# @section -- Pods
replicaCount: 2

# -- Update strategy of the Deployment. `rollingUpdate` defaults to `maxUnavailable: 0` and `maxSurge: 1`. With
# `hostNetwork` it defaults to `maxUnavailable: 1` and `maxSurge: 0`, because the old pod must release its ports first.
# @section -- Pods
strategy:
  type: RollingUpdate
  rollingUpdate: {}

# -- Number of old ReplicaSets to keep for `kubectl rollout undo`.
# @section -- Pods
revisionHistoryLimit: 3

# -- Seconds that a new pod must be ready before a rollout continues.
# @section -- Pods
minReadySeconds: 0

podDisruptionBudget:
  # -- Create a PodDisruptionBudget. Pods that are not ready never block a drain.
  # @section -- Pods
  enabled: true
  # -- Number or percentage of pods that may be unavailable. At least 1, so that a single replica never blocks a drain.
  # @section -- Pods
  maxUnavailable: 1
  # -- Number or percentage of pods that must stay available. It replaces `maxUnavailable`, and must allow one eviction.
  # @section -- Pods
  minAvailable: ""

# -- CPU and memory of each replica, the helm test and the cleanup Job. The defaults suit up to 14,000 Services of 10 endpoints, or 5,000
# that follow their load; docs/operations.md#memory has the formulas for more. There is no CPU limit, because throttling
# delays responses.
# @section -- Pods
resources:
  requests:
    cpu: 50m
    memory: 80Mi
  limits:
    memory: 256Mi

# -- Seconds to keep serving after SIGTERM, so that API servers stop calling the pod first. At most a day.
# @section -- Pods
shutdownDelaySeconds: 15

# -- Seconds until a terminating pod is killed. Must exceed `shutdownDelaySeconds` plus the request timeout of 10
# seconds.
# @section -- Pods
terminationGracePeriodSeconds: 30

# -- Lifecycle hooks of the container. The image has no shell, so use `sleep` or `httpGet`. `shutdownDelaySeconds`
# already delays the shutdown.
# @section -- Pods
lifecycle: {}

# -- Timing of the startup probe (`/healthz`).
# @section -- Pods
startupProbe:
  periodSeconds: 2
  timeoutSeconds: 3
  failureThreshold: 30

# -- Timing of the liveness probe (`/healthz`).
# @section -- Pods
livenessProbe:
  periodSeconds: 10
  timeoutSeconds: 5
  failureThreshold: 3

# -- Timing of the readiness probe (`/readyz`).
# @section -- Pods
readinessProbe:
  periodSeconds: 5
  timeoutSeconds: 3
  failureThreshold: 2

# -- Annotations of the Deployment.
# @section -- Pods
deploymentAnnotations: {}

# -- Annotations of the replicas, the helm test and the cleanup Job's pod. A sidecar would keep the last two from completing, so they get
# neither `dapr.io/enabled` nor a label or annotation with `inject` in its key, unless its value is `false` or `disabled`.
# @section -- Pods
podAnnotations: {}

# -- Labels of the replicas, the helm test and the cleanup Job's pod.
# @section -- Pods
podLabels: {}

# -- Security context of pods. It meets the Pod Security Standard `restricted`. On OpenShift (`rbac.openShift`), the chart
# leaves out each ID that is 65532.
# @section -- Pods
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  seccompProfile:
    type: RuntimeDefault

# -- Security context of the container.
# @section -- Pods
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]

# -- PriorityClass of pods.
# @section -- Pods
priorityClassName: ""

# -- RuntimeClass of pods.
# @section -- Pods
runtimeClassName: ""

# -- Node selector of the replicas, the helm test and the cleanup Job. The image needs Linux. For a label without a value, write `""`:
# an empty key is left out.
# @section -- Pods
nodeSelector:
  kubernetes.io/os: linux

# -- Tolerations of the replicas, the helm test and the cleanup Job.
# @section -- Pods
tolerations: []

# -- Affinity of the replicas. With `hostNetwork`, the default keeps them on separate nodes. The helm test and the cleanup Job get
# only `nodeAffinity`.
# @section -- Pods
affinity: {}

# -- Topology spread constraints of pods. A missing `labelSelector` selects the replicas.
# @section -- Pods
topologySpreadConstraints:
  - topologyKey: topology.kubernetes.io/zone
    maxSkew: 1
    whenUnsatisfiable: ScheduleAnyway
    matchLabelKeys: [pod-template-hash]
  - topologyKey: kubernetes.io/hostname
    maxSkew: 1
    whenUnsatisfiable: ScheduleAnyway
    matchLabelKeys: [pod-template-hash]

# -- More environment variables. The chart refuses a variable if its flag comes from another value or affects decisions.
# @section -- Pods
extraEnv: []

# -- ConfigMaps and Secrets with more environment variables.
# @section -- Pods
extraEnvFrom: []

# -- More volumes.
# @section -- Pods
extraVolumes: []

# -- More volume mounts.
# @section -- Pods
extraVolumeMounts: []

# -- More containers in the replicas' pods. They get the token of zonewise's ServiceAccount.
# @section -- Pods
extraContainers: []

# -- Init containers of the replicas' pods.
# @section -- Pods
extraInitContainers: []

# -- Use the node's network, for clusters whose API server can't reach pods. This needs one node per replica and changes
# the defaults of `strategy`. The Pod Security Standards `baseline` and `restricted` forbid it.
# @section -- Network
hostNetwork: false

# -- DNS policy of pods.
# @default -- `ClusterFirst`, with hostNetwork `ClusterFirstWithHostNet`
# @section -- Network
dnsPolicy: ""

# -- DNS settings of pods.
# @section -- Network
dnsConfig: {}

# -- Entries for the pods' `/etc/hosts`, as `[{ip: ADDRESS, hostnames: [NAME]}]`.
# @section -- Network
hostAliases: []

# -- Address to listen on. `[::]` accepts IPv6 and IPv4, and falls back to `0.0.0.0` on a node without IPv6. `0.0.0.0`
# accepts only IPv4.
# @section -- Network
listenAddress: "[::]"

ports:
  # -- Container port of the webhook (HTTPS). Some private control planes can only reach 443 and 10250. With `hostNetwork`,
  # the chart refuses the ports of the kubelet and of kube-proxy, such as 10250.
  # For a port below 1024, the chart sets the pod's sysctl `net.ipv4.ip_unprivileged_port_start`.
  # @section -- Network
  webhook: 8443
  # -- Container port for metrics and probes (HTTP).
  # @section -- Network
  metrics: 8080
  # -- Container port of the status API, at least 1024. It listens only on 127.0.0.1. The default moves to the next free port
  # if `ports.webhook` or `ports.metrics` has it.
  # @section -- Network
  status: 8081

statusApi:
  # -- Serve the read-only status API, which the command line reads through a port-forward (docs/api.md).
  # @section -- Network
  enabled: true
  # -- Also serve it with `hostNetwork`. Every process on the node's network can then read it (docs/security.md).
  # @section -- Network
  onHostNetwork: false

service:
  # -- Port of the Service for the webhook.
  # @section -- Network
  port: 443
  # -- Port of the Service for metrics.
  # @section -- Network
  metricsPort: 8080
  # -- `SingleStack`, `PreferDualStack` or `RequireDualStack`. Empty uses the cluster's default.
  # @section -- Network
  ipFamilyPolicy: ""
  # -- IP families in order: `IPv4`, `IPv6`. Empty uses the cluster's default.
  # @section -- Network
  ipFamilies: []
  # -- Annotations of the Service.
  # @section -- Network
  annotations: {}
  # -- Labels of the Service.
  # @section -- Network
  labels: {}

serviceMesh:
  # -- Exclude the webhook port from Linkerd, Istio and Kuma, because the API server is outside the mesh.
  # @section -- Network
  skipWebhookPort: true

networkPolicy:
  # -- Create a NetworkPolicy that allows ingress only to the webhook and metrics ports.
  # @section -- Network
  enabled: false
  # -- Peers that may reach both ports; empty allows any source. Include Prometheus and every API server, usually as an
  # `ipBlock`. On GKE and AKS, also select the `konnectivity-agent` pods in `kube-system`, which relay its calls.
  # An API server that is blocked waits for the timeout and stores slices without hints.
  # @section -- Network
  ingressFrom: []
  # -- Egress rules, which must allow the API server, and DNS and the server of `prometheus.url` if that is set. Empty allows all egress.
  # @section -- Network
  egress: []
  # -- Annotations of the NetworkPolicy.
  # @section -- Network
  annotations: {}

serviceAccount:
  # -- Create a ServiceAccount.
  # @section -- Permissions
  create: true
  # -- Name of the ServiceAccount.
  # @default -- the fullname
  # @section -- Permissions
  name: ""
  # -- Annotations of the ServiceAccount.
  # @section -- Permissions
  annotations: {}
  # -- Labels of the ServiceAccount.
  # @section -- Permissions
  labels: {}

rbac:
  # -- Create roles and bindings, also for the helm test. docs/security.md explains each permission.
  # @section -- Permissions
  create: true
  # -- Whether the cluster is OpenShift: `true`, `false`, or `auto` to detect it. `helm template` can't detect it, so set `true` there.
  # The controller and the cleanup Job may then `create` `endpointslices/restricted`, and the pods get no fixed user or group.
  # @section -- Permissions
  openShift: auto
  # -- Create the Role `FULLNAME-viewer`, which may list Deployments and port-forward to the replicas. You bind it. It
  # reaches every port of every pod in the namespace (docs/security.md).
  # @section -- Permissions
  viewerRole: false

# -- Export the planned outcome of each of at most this many Services, opted-in Services first, each group by bytes. Each
# address type of a Service adds four series per replica, and seven with `prometheus.url`. A measured Service adds three more.
# @section -- Monitoring
serviceMetrics: 0

serviceMonitor:
  # -- Create a ServiceMonitor. Needs the Prometheus operator.
  # @section -- Monitoring
  enabled: false
  # -- Namespace of the ServiceMonitor.
  # @default -- zonewise's namespace
  # @section -- Monitoring
  namespace: ""
  # -- Labels of the ServiceMonitor, for example to match your Prometheus's selector.
  # @section -- Monitoring
  labels: {}
  # -- Annotations of the ServiceMonitor.
  # @section -- Monitoring
  annotations: {}
  # -- Labels of the Service to copy to the metrics.
  # @section -- Monitoring
  targetLabels: []
  # -- Labels of the pods to copy to the metrics.
  # @section -- Monitoring
  podTargetLabels: []
  # -- Keep a metric's own label if the target has a label of the same name.
  # @section -- Monitoring
  honorLabels: false
  # -- Scrape interval.
  # @section -- Monitoring
  interval: 30s
  # -- Scrape timeout, at most `interval`.
  # @section -- Monitoring
  scrapeTimeout: 10s
  # -- Relabelings of targets.
  # @section -- Monitoring
  relabelings: []
  # -- Relabelings of metrics.
  # @section -- Monitoring
  metricRelabelings: []

prometheusRule:
  # -- Create a PrometheusRule with alerts (docs/troubleshooting.md). Needs the Prometheus operator.
  # @section -- Monitoring
  enabled: false
  # -- Namespace of the PrometheusRule.
  # @default -- zonewise's namespace
  # @section -- Monitoring
  namespace: ""
  # -- Labels of the PrometheusRule, for example to match your Prometheus's selector.
  # @section -- Monitoring
  labels: {}
  # -- Annotations of the PrometheusRule.
  # @section -- Monitoring
  annotations: {}
  # -- PromQL label matchers that select zonewise's metrics.
  # @default -- `namespace="NAMESPACE",job="FULLNAME"`, as set by the ServiceMonitor
  # @section -- Monitoring
  selector: ""
  # -- Names of alerts to disable.
  # @section -- Monitoring
  disabled: []
  # -- More alerting or recording rules, added unchanged to the chart's group.
  # @section -- Monitoring
  extraRules: []
  # -- Labels on each of the chart's own alerts.
  # @section -- Monitoring
  alertLabels: {}
  # -- URL of the runbook. Each alert appends its name as an anchor, and the dashboard links to it.
  # @default -- `docs/troubleshooting.md`, in a published chart with its address
  # @section -- Monitoring
  runbookUrl: ""
  # -- Alert if a certificate expires within this many hours. Must be less than a third of the certificate's lifetime.
  # For a lifetime of 3 hours or less, disable ZonewiseCertificateExpiresSoon.
  # @section -- Monitoring
  certificateExpiryHours: 168

grafanaDashboard:
  # -- Create a ConfigMap with a dashboard for Grafana's sidecar.
  # @section -- Monitoring
  enabled: false
  # -- Namespace of the ConfigMap.
  # @default -- zonewise's namespace
  # @section -- Monitoring
  namespace: ""
  # -- Labels of the ConfigMap, which the sidecar selects.
  # @section -- Monitoring
  labels:
    grafana_dashboard: "1"
  # -- Annotations of the ConfigMap, such as `grafana_folder`.
  # @section -- Monitoring
  annotations: {}

helmTest:
  # -- Add a `helm test` pod that runs `zonewise check` with a temporary ServiceAccount and roles, and measures whether its
  # node follows hints. With `rbac.create=false`, the test exists only if you set `helmTest.serviceAccountName`.
  # @section -- Helm test
  enabled: true
  # -- Existing ServiceAccount in zonewise's namespace for the test, with the permissions in docs/security.md. If empty,
  # the chart creates one.
  # @section -- Helm test
  serviceAccountName: ""
  # -- The node whose data plane the test measures, whatever `nodeSelector` and `affinity` say. If empty, the scheduler chooses.
  # @section -- Helm test
  nodeName: ""

cleanup:
  # -- Remove the stored hints in a Job at the end of `helm uninstall` (docs/remove.md): `true`, `false` or `auto`. `auto` omits
  # the Job if the chart is rendered without a cluster, as by `helm template` and Argo CD, or if the Job would have no ServiceAccount.
  # @section -- Uninstall
  enabled: auto
  # -- Deadline of the Job, at least `20s`. zonewise stops after three quarters of it. From `5m` on, raise Helm's
  # `--timeout` too.
  # @section -- Uninstall
  timeout: 120s
  # -- Existing ServiceAccount in zonewise's namespace for the Job, with the permissions in docs/security.md. If empty,
  # the chart creates one.
  # @section -- Uninstall
  serviceAccountName: ""

# -- More objects to install, each as a map or a string. Helm renders them as templates, so they can use `.Release` and
# `.Values`.
# @section -- Other objects
extraObjects: []

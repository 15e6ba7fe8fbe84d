{{- include "zonewise.normalizeValues" . -}}
{{- if and .Values.rbac.create (include "zonewise.isOn" .) }}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  {{- include "zonewise.metadata" (dict "context" . "name" (include "zonewise.clusterScopedName" .)) | nindent 2 }}
rules:
  {{- if and (include "zonewise.validates" .) .Values.controller.enabled }}
  # The same access as to the mutating configuration below.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingwebhookconfigurations]
    resourceNames: [{{ include "zonewise.clusterScopedName" . | quote }}]
    verbs: [get{{ if include "zonewise.isSelfManaged" . }}, patch{{ end }}]
  {{- end }}
  # The inputs of decisions.
  - apiGroups: [""]
    resources: [namespaces, nodes, services]
    verbs: [list, watch]
  # Patches resubmit drifted slices and remove hints after an opt-out. Mode Observe needs them for Namespaces whose mode
  # is Active.
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list, watch{{ if .Values.controller.enabled }}, patch{{ end }}]
  {{- if .Values.controller.enabled }}
  {{- include "zonewise.openShiftRule" . }}
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create]
  # An inherited Overlap skips the backends of routes. The leader reads these only while it manages a Service.
  - apiGroups: [networking.k8s.io]
    resources: [ingresses]
    verbs: [list]
  - apiGroups: [gateway.networking.k8s.io]
    resources: [httproutes, grpcroutes, tlsroutes, tcproutes, udproutes, referencegrants]
    verbs: [list]
  - apiGroups: [elbv2.k8s.aws, eks.amazonaws.com]
    resources: [targetgroupbindings]
    verbs: [list]
  - apiGroups: [networking.istio.io]
    resources: [virtualservices]
    verbs: [list]
  - apiGroups: [projectcontour.io]
    resources: [httpproxies]
    verbs: [list]
  - apiGroups: [k8s.nginx.org]
    resources: [virtualservers, virtualserverroutes, transportservers]
    verbs: [list]
  - apiGroups: [traefik.io, traefik.containo.us]
    resources: [ingressroutes, ingressroutetcps, ingressrouteudps, traefikservices]
    verbs: [list]
  # It also skips Services whose hints the data plane would ignore, or whose connections it would reset.
  - apiGroups: [apps]
    resources: [daemonsets]
    verbs: [list]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [cilium-config]
    verbs: [get]
  - apiGroups: [cilium.io]
    resources: [ciliumnodeconfigs]
    verbs: [list]
  - apiGroups: [crd.projectcalico.org]
    resources: [felixconfigurations]
    verbs: [get]
  {{- if include "zonewise.readsMetricsApi" . }}
  # The CPU usage of pods, which reveals each zone's demand.
  - apiGroups: [metrics.k8s.io]
    resources: [pods]
    verbs: [list]
  {{- if .Values.readPodResources }}
  # The CPU limits and requests of one pod of each workload.
  - apiGroups: [""]
    resources: [pods]
    verbs: [get]
  {{- end }}
  {{- end }}
  {{- end }}
  # Read the selectors and verify the CA bundle. With self-managed certificates, also set the bundle.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingwebhookconfigurations]
    resourceNames: [{{ include "zonewise.clusterScopedName" . | quote }}]
    verbs: [get{{ if include "zonewise.isSelfManaged" . }}, patch{{ end }}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  {{- include "zonewise.metadata" (dict "context" . "name" (include "zonewise.clusterScopedName" .)) | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ include "zonewise.clusterScopedName" . | quote }}
subjects:
  - kind: ServiceAccount
    name: {{ include "zonewise.serviceAccountName" . | quote }}
    namespace: {{ include "zonewise.namespace" . | quote }}
{{- end }}

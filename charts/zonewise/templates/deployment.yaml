{{- include "zonewise.upgradeValues" . -}}
{{- /* The commands read the selectors here if the webhook configuration is gone, as in the emergency stop. */}}
{{- $selectors := dict "namespaceSelector" (.Values.webhook.namespaceSelector | default dict) "objectSelector" (.Values.webhook.objectSelector | default dict) }}
{{- if .Values.webhook.matchConditions }}
{{- $_ := set $selectors "hasConditions" true }}
{{- end }}
{{- $annotations := merge (dict "zonewise.dev/webhook-selectors" (toJson $selectors)) (.Values.deploymentAnnotations | default dict) -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "zonewise.metadata" (dict "context" . "name" (include "zonewise.fullname" .) "namespace" (include "zonewise.namespace" .) "labels" (include "zonewise.serverLabels" . | fromYaml) "annotations" $annotations) | nindent 2 }}
spec:
  replicas: {{ include "zonewise.isOn" . | empty | ternary 0 (int64 .Values.replicaCount) }}
  revisionHistoryLimit: {{ int64 .Values.revisionHistoryLimit }}
  {{- with .Values.minReadySeconds }}
  minReadySeconds: {{ int64 . }}
  {{- end }}
  strategy:
    type: {{ .Values.strategy.type }}
    {{- if eq .Values.strategy.type "RollingUpdate" }}
    rollingUpdate:
      {{- include "zonewise.rollingUpdate" . | nindent 6 }}
    {{- end }}
  selector:
    matchLabels:
      {{- include "zonewise.selectorLabels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "zonewise.podLabels" . | nindent 8 }}
      {{- with include "zonewise.podAnnotations" . }}
      annotations:
        {{- . | nindent 8 }}
      {{- end }}
    spec:
      {{- with include "zonewise.imagePullSecrets" . }}
      imagePullSecrets:
        {{- trim . | nindent 8 }}
      {{- end }}
      serviceAccountName: {{ include "zonewise.serviceAccountName" . | quote }}
      automountServiceAccountToken: true
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ int64 .Values.terminationGracePeriodSeconds }}
      {{- if .Values.hostNetwork }}
      hostNetwork: true
      {{- end }}
      {{- with .Values.dnsPolicy | default (ternary "ClusterFirstWithHostNet" "" .Values.hostNetwork) }}
      dnsPolicy: {{ . }}
      {{- end }}
      {{- with .Values.dnsConfig }}
      dnsConfig:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.hostAliases }}
      hostAliases:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . | quote }}
      {{- end }}
      {{- with .Values.runtimeClassName }}
      runtimeClassName: {{ . | quote }}
      {{- end }}
      securityContext:
        {{- include "zonewise.podSecurityContext" . | nindent 8 }}
      {{- with .Values.extraInitContainers }}
      initContainers:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: zonewise
          image: {{ include "zonewise.image" . | quote }}
          imagePullPolicy: {{ include "zonewise.imagePullPolicy" . }}
          args:
            - serve
            {{- include "zonewise.args" . | nindent 12 }}
            {{- range .Values.extraArgs }}
            {{- if not (hasPrefix "--keep-" .) }}
            - {{ . | quote }}
            {{- end }}
            {{- end }}
          env:
            # With hostNetwork, the hostname is the node's name, not the pod's.
            - name: ZONEWISE_REPLICA_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            {{- include "zonewise.decisionEnv" . | trim | nindent 12 }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- with .Values.extraEnvFrom }}
          envFrom:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            - name: webhook
              containerPort: {{ int64 .Values.ports.webhook }}
              protocol: TCP
            - name: metrics
              containerPort: {{ int64 .Values.ports.metrics }}
              protocol: TCP
            {{- if include "zonewise.servesStatus" . }}
            - name: status
              containerPort: {{ int64 .Values.ports.status }}
              protocol: TCP
            {{- end }}
          startupProbe:
            httpGet:
              path: /healthz
              port: metrics
            {{- toYaml .Values.startupProbe | nindent 12 }}
          livenessProbe:
            httpGet:
              path: /healthz
              port: metrics
            {{- toYaml .Values.livenessProbe | nindent 12 }}
          readinessProbe:
            httpGet:
              path: /readyz?exclude=terminating
              port: metrics
            {{- toYaml .Values.readinessProbe | nindent 12 }}
          {{- with .Values.lifecycle }}
          lifecycle:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          resources:
            {{- .Values.resources | default dict | toYaml | nindent 12 }}
          securityContext:
            {{- .Values.securityContext | default dict | toYaml | nindent 12 }}
          {{- with include "zonewise.volumeMounts" . | fromYamlArray }}
          volumeMounts:
            {{- toYaml . | nindent 12 }}
          {{- end }}
        {{- with .Values.extraContainers }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with include "zonewise.volumes" . | fromYamlArray }}
      volumes:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with include "zonewise.affinity" . }}
      affinity:
        {{- . | nindent 8 }}
      {{- end }}
      {{- if .Values.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- include "zonewise.topologySpreadConstraints" . | nindent 8 }}
      {{- end }}

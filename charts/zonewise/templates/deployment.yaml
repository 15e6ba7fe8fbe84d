{{- include "zonewise.normalizeValues" . -}}
{{- /* The commands read the selectors here if the webhook configuration is gone, as in the emergency stop. */}}
{{- $selectors := dict "namespaceSelector" .Values.webhook.namespaceSelector "objectSelector" .Values.webhook.objectSelector }}
{{- if .Values.webhook.matchConditions }}
{{- $_ := set $selectors "hasConditions" true }}
{{- end }}
{{- $annotations := merge (dict "zonewise.dev/webhook-selectors" (toJson $selectors)) .Values.deploymentAnnotations -}}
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
      {{- include "zonewise.podSpec" . | nindent 6 }}
      serviceAccountName: {{ include "zonewise.serviceAccountName" . | quote }}
      terminationGracePeriodSeconds: {{ int64 .Values.terminationGracePeriodSeconds }}
      {{- if .Values.hostNetwork }}
      hostNetwork: true
      {{- if not .Values.dnsPolicy }}
      dnsPolicy: ClusterFirstWithHostNet
      {{- end }}
      {{- end }}
      {{- with .Values.extraInitContainers }}
      initContainers:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - {{ include "zonewise.container" . | indent 10 | trim }}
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
                  # The API server adds this default. Without it, a server-side apply conflicts with another field manager.
                  apiVersion: v1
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
            {{- with .Values.startupProbe }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          livenessProbe:
            httpGet:
              path: /healthz
              port: metrics
            {{- with .Values.livenessProbe }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          readinessProbe:
            httpGet:
              path: /readyz?exclude=terminating
              port: metrics
            {{- with .Values.readinessProbe }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- with .Values.lifecycle }}
          lifecycle:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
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
      {{- with include "zonewise.affinity" . }}
      affinity:
        {{- . | nindent 8 }}
      {{- end }}
      {{- if .Values.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- include "zonewise.topologySpreadConstraints" . | nindent 8 }}
      {{- end }}

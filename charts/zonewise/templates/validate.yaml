{{- include "zonewise.normalizeValues" . -}}
{{- include "zonewise.validate" . -}}

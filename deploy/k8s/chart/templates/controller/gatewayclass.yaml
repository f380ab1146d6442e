{{- /* The values are absent after `helm upgrade --reuse-values` from a release that lacked them. */}}
{{- define "konsul.gatewayAPI" -}}
{{- $enabled := toString (.Values.gatewayAPI).enabled }}
{{- $possible := and .Values.rbac.enabled (.Capabilities.APIVersions.Has "gateway.networking.k8s.io/v1/GatewayClass") }}
{{- if and .Values.controller.enabled (or (eq $enabled "true") (and (eq $enabled "auto") $possible)) }}true{{ end }}
{{- end }}

{{- if include "konsul.gatewayAPI" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "konsul.metadata" (list . "controller" "konsul-gateway-parameters") | nindent 2 }}
{{- with .Values.gatewayAPI.parameters }}
data:
  {{- range $key, $value := . }}
  {{ $key }}: {{ toYaml $value | quote }}
  {{- end }}
{{- end }}
---
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata:
  {{- include "konsul.clusterMetadata" (list . "controller" (.Values.gatewayAPI.className | default "konsul")) | nindent 2 }}
spec:
  controllerName: konsul.io/mesh-controller
  parametersRef: {group: "", kind: ConfigMap, namespace: {{ .Release.Namespace | quote }}, name: konsul-gateway-parameters}
{{- end }}

{{- if .Values.metrics.dashboards.enabled }}
{{- $metadata := include "konsul.metadata" (list . "monitor" "konsul-dashboards") | fromYaml }}
{{- $_ := set $metadata.labels "grafana_dashboard" "1" -}}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- toYaml $metadata | nindent 2 }}
data:
  {{- /* Grafana's sidecar writes the files of all ConfigMaps to one folder. */}}
  {{- range $path, $_ := .Files.Glob "grafana/*.json" }}
  konsul-{{ base $path }}: |
    {{- $.Files.Get $path | trim | nindent 4 }}
  {{- end }}
{{- end }}

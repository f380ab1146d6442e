{{- if .Values.metrics.prometheusRule.enabled }}
{{- $metadata := include "konsul.metadata" (list . "monitor" "konsul-rules") | fromYaml }}
{{- $_ := mergeOverwrite $metadata.labels .Values.metrics.serviceMonitor.labels -}}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- toYaml $metadata | nindent 2 }}
spec:
  {{- .Files.Get "prometheus/rules.yml" | nindent 2 }}
{{- end }}

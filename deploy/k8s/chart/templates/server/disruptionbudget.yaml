{{- if .Values.podDisruptionBudget.enabled -}}
# Keeps quorum: node drains evict one server at a time.
{{ include "konsul.disruptionBudget" (list . "server") }}
{{- end }}

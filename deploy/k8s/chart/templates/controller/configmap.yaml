{{- if .Values.controller.enabled }}
{{- $v := .Values }}
{{- $redis := dict "address" (include "konsul.redisAddress" .) "tls" $v.redis.external.tls "user" $v.redis.external.user
  "passwordSecret" (include "konsul.redisSecret" .) }}
{{- with include "konsul.redisUserSecret" . }}{{ $_ := set $redis "userSecret" . }}{{ end }}
{{- $config := dict "proxyImage" (include "konsul.image" (list . "konsul-proxy")) "initImage" (include "konsul.image" (list . "konsul-init"))
  "imagePullPolicy" $v.image.pullPolicy "imagePullSecrets" $v.image.pullSecrets
  "server" (include "konsul.servers" (list . "grpc")) "authMethod" (include "konsul.authMethod" .)
  "resources" $v.injector.resources "logLevel" $v.logLevel "logFormat" $v.logFormat "transparentProxy" $v.injector.transparentProxy
  "prometheusAnnotations" $v.metrics.enabled "enabled" $v.injector.enabled "redis" $redis "env" $v.injector.env }}
{{- with $v.clusterName }}{{ $_ := set $config "clusterName" . }}{{ end }}
{{- if ($v.cni).enabled }}{{ $_ := set $config "cni" true }}{{ end }}
{{- if $v.tracing.endpoint }}
{{- /* --set makes a fraction a string. */}}
{{- $_ := set $config "tracing" (set (deepCopy $v.tracing) "sampleRatio" (float64 $v.tracing.sampleRatio)) }}
{{- end -}}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "konsul.metadata" (list . "controller" "konsul-injector") | nindent 2 }}
data:
  config.json: |
    {{- toPrettyJson $config | nindent 4 }}
  {{- if $v.acl.enabled }}
  # For a KonsulCluster with agent.mode daemonset.
  agent.json: {{ include "konsul.agentSet" . | fromYaml | toJson | quote }}
  {{- end }}
{{- end }}

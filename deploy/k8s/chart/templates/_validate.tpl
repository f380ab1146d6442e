{{/* Refuses values that contradict each other or would have no effect. values.schema.json checks names and types. */}}
{{- define "konsul.validate" }}
{{- $v := .Values }}
{{- $federation := $v.global.federation }}
{{- $secondary := include "konsul.isSecondary" . }}
{{- $join := or $federation.primaryServers $federation.primaryGateways }}
{{- $redis := include "konsul.redisAddress" . }}
{{- /* A parent chart passes its own globals down, so the schema cannot refuse unknown ones. */}}
{{- if .Chart.IsRoot }}
{{- range $key, $_ := omit $v.global "primaryDatacenter" "federation" }}
  {{- fail (printf "global.%s is not a value of this chart" $key) }}
{{- end }}
{{- end }}
{{- if and $v.controller.enabled (not $v.tls.enabled) }}
  {{- fail "controller.enabled requires tls.enabled: the controller only connects to the servers over HTTPS" }}
{{- else if and (or $v.meshGateway.enabled $v.ingressGateway.enabled ($v.terminatingGateway).enabled $redis) (not $v.controller.enabled) }}
  {{- fail "gateways and Redis require controller.enabled: the controller hands the CA roots and credentials to the proxies" }}
{{- else if and $v.agent.enabled (not (and $v.acl.enabled $v.controller.enabled)) }}
  {{- fail "agent.enabled requires acl.enabled and controller.enabled: agents serve the HTTP API on every node's address" }}
{{- else if and $v.metrics.serviceMonitor.enabled (not $v.metrics.enabled) }}
  {{- fail "metrics.serviceMonitor.enabled requires metrics.enabled" }}
{{- else if and $v.tracing.endpoint (not $v.controller.enabled) }}
  {{- fail "tracing.endpoint requires controller.enabled: without it, the release runs no proxies" }}
{{- else if and $v.acl.existingSecret (not $v.acl.enabled) }}
  {{- fail "acl.existingSecret requires acl.enabled" }}
{{- else if and $v.tls.existingSecret (not $v.tls.enabled) }}
  {{- fail "tls.existingSecret requires tls.enabled" }}
{{- else if and (or $secondary $federation.createFederationSecret $join $federation.throughMeshGateways) (not $federation.enabled) }}
  {{- fail "another global.primaryDatacenter and the other federation values require global.federation.enabled" }}
{{- else if and $federation.throughMeshGateways (not $v.meshGateway.enabled) }}
  {{- fail "global.federation.throughMeshGateways requires meshGateway.enabled" }}
{{- else if and $v.meshGateway.wanAddress (not $v.meshGateway.enabled) }}
  {{- fail "meshGateway.wanAddress requires meshGateway.enabled" }}
{{- else if and $secondary (not $join) }}
  {{- fail (printf "a secondary datacenter requires global.federation.primaryServers: HOST:8503 of servers in %s, or primaryGateways: HOST:8443 of its mesh gateways" $v.global.primaryDatacenter) }}
{{- else if and $join (not $secondary) }}
  {{- fail "global.federation.primaryServers or primaryGateways requires a global.primaryDatacenter other than datacenter" }}
{{- else if and $secondary $federation.createFederationSecret }}
  {{- fail "global.federation.createFederationSecret is for the primary datacenter; copy its Secret to this one" }}
{{- else if and (omit $v.etcd "endpoints" | values | compact) (not $v.etcd.endpoints) }}
  {{- fail "the other etcd values require etcd.endpoints" }}
{{- else if ne (empty $v.etcd.user) (empty $v.etcd.passwordSecret) }}
  {{- fail "etcd.user and etcd.passwordSecret must be set together" }}
{{- else if and $v.redis.enabled (values $v.redis.external | compact) }}
  {{- fail "redis.enabled runs a Redis in the release; it cannot be combined with redis.external" }}
{{- else if and (or $v.redis.existingPassword (values $v.redis.external | compact)) (not $redis) }}
  {{- fail "the other Redis values require redis.enabled or redis.external.address" }}
{{- else if and $v.redis.sharedPassword (not (include "konsul.redisSecret" .)) }}
  {{- fail "redis.sharedPassword requires redis.enabled or redis.existingPassword" }}
{{- end }}
{{- with lookup "v1" "ConfigMap" .Release.Namespace "konsul-server" }}
{{- $live := get .data "konsul-server.yaml" | fromYaml }}
{{- if ne (toString $live.datacenter) $v.datacenter }}
  {{- fail (printf "datacenter cannot be changed from %s to %s: it is part of every certificate" $live.datacenter $v.datacenter) }}
{{- else if ne (empty $live.etcd_endpoints) (empty $v.etcd.endpoints) }}
  {{- fail "etcd.endpoints cannot be added or removed after installation: there is no migration between Raft and etcd" }}
{{- end }}
{{- end }}
{{- end }}

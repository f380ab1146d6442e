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
{{- $vault := merge (deepCopy (($v.ca).vault | default dict)) (dict "address" "") }}
{{- $vaultDefaults := include "konsul.vaultDefaults" . | fromJson }}
{{- $external := $v.externalServers | default dict }}
{{- $ports := print ($external.httpsPort | default 8501) "," ($external.grpcPort | default 8503) }}
{{- if and (not $external.hosts) (or $external.kubernetesURL $external.tlsServerName (ne $ports "8501,8503")) }}
  {{- fail "the other externalServers values require externalServers.hosts" }}
{{- else if and $external.hosts (not (and $v.clusterName $external.kubernetesURL $v.acl.existingSecret $v.tls.existingSecret)) }}
  {{- fail "externalServers.hosts requires clusterName, externalServers.kubernetesURL, acl.existingSecret and tls.existingSecret" }}
{{- else if and $external.hosts (or $federation.enabled $v.etcd.endpoints $v.audit.enabled $v.kek.existingSecret $v.joinToken.existingSecret $v.server.extraConfig (ne $v.server.defaultIntentionPolicy "deny")) }}
  {{- fail "with externalServers.hosts, set global.federation, etcd, audit, kek, joinToken and server where the servers run" }}
{{- else if and $external.hosts (or ($v.ca).issuerSecret $vault.address) }}
  {{- fail "with externalServers.hosts, set the CA's issuer where the servers run" }}
{{- else if and ($v.ca).issuerSecret $vault.address }}
  {{- fail "set only one of ca.issuerSecret and ca.vault.address" }}
{{- else if and (not $vault.address) (ne (merge (deepCopy $vault) $vaultDefaults | toJson) (merge (dict "address" "") $vaultDefaults | toJson)) }}
  {{- fail "the other ca.vault values require ca.vault.address" }}
{{- else if and (or $v.clusterName ($v.peering).enabled) (not $v.controller.enabled) }}
  {{- fail "clusterName and peering.enabled require controller.enabled" }}
{{- else if and ($v.peering).enabled (not (or $v.meshGateway.enabled $external.hosts)) }}
  {{- fail "peering.enabled requires meshGateway.enabled: peers connect only through mesh gateways" }}
{{- else if and ($v.peering).enabled $v.global.federation.enabled (not $v.global.federation.throughMeshGateways) }}
  {{- fail "peering.enabled in a federated datacenter requires global.federation.throughMeshGateways: both use the servers' WAN port" }}
{{- else if and $v.controller.enabled (not $v.tls.enabled) }}
  {{- fail "controller.enabled requires tls.enabled: the controller only connects to the servers over HTTPS" }}
{{- else if and (or $v.meshGateway.enabled $v.ingressGateway.enabled ($v.terminatingGateway).enabled $redis) (not $v.controller.enabled) }}
  {{- fail "gateways and Redis require controller.enabled: the controller hands the CA roots and credentials to the proxies" }}
{{- else if and $v.agent.enabled (not (and $v.acl.enabled $v.controller.enabled)) }}
  {{- fail "agent.enabled requires acl.enabled and controller.enabled: agents serve the HTTP API on every node's address" }}
{{- else if and ($v.cni).enabled (not $v.controller.enabled) }}
  {{- fail "cni.enabled requires controller.enabled: without it, no pod is meshed" }}
{{- else if and ($v.cni).enabled (not (and $v.cni.binDir $v.cni.confDir)) }}
  {{- fail "cni.enabled requires cni.binDir and cni.confDir; --reset-then-reuse-values supplies their defaults" }}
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
{{- include "konsul.validateControllerNetwork" . }}
{{- if and .Release.IsInstall (include "konsul.isImplicitPrimary" .) }}
{{- /* Tools that render without the cluster, such as Argo CD, present every upgrade as an installation. They bring their own key. */}}
{{- $offline := and $v.kek.existingSecret (not (lookup "v1" "ServiceAccount" .Release.Namespace "default")) }}
{{- if not (or $offline (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "data-konsul-server-0")) }}
  {{- fail (printf "global.federation.enabled requires global.primaryDatacenter: the datacenter to join, or %s to start a new federation" $v.datacenter) }}
{{- end }}
{{- end }}
{{- with lookup "v1" "ConfigMap" .Release.Namespace "konsul-injector" }}
{{- $name := get (get .data "config.json" | fromJson) "clusterName" }}
{{- if and $v.controller.enabled (ne $name ($v.clusterName | default "")) }}
  {{- fail (printf "clusterName cannot be changed from %q: running sidecars find their records and log in by it" $name) }}
{{- end }}
{{- end }}
{{- with lookup "v1" "ConfigMap" .Release.Namespace "konsul-server" }}
{{- if $external.hosts }}
  {{- fail "externalServers.hosts cannot be added after installation: it would delete this release's servers" }}
{{- end }}
{{- $live := get .data "konsul-server.yaml" | fromYaml }}
{{- if ne (toString $live.datacenter) $v.datacenter }}
  {{- fail (printf "datacenter cannot be changed from %s to %s: it is part of every certificate" $live.datacenter $v.datacenter) }}
{{- else if ne (empty $live.etcd_endpoints) (empty $v.etcd.endpoints) }}
  {{- fail "etcd.endpoints cannot be added or removed after installation: there is no migration between Raft and etcd" }}
{{- end }}
{{- end }}
{{- end }}

{{/* Refuses ports that the controller could not bind, and a network from which it could not reach the servers. */}}
{{- define "konsul.validateControllerNetwork" }}
{{- $v := .Values }}
{{- $ports := include "konsul.controllerPorts" . | fromYaml }}
{{- $hasDefaultPorts := and (eq (int $ports.webhook) 9443) (eq (int $ports.health) 8080) }}
{{- if and (not $v.controller.enabled) (or $v.controller.hostNetwork (not $hasDefaultPorts)) }}
  {{- fail "controller.hostNetwork, controller.webhookPort and controller.healthPort require controller.enabled" }}
{{- else if eq $ports.webhook $ports.health }}
  {{- fail "controller.webhookPort and controller.healthPort must differ" }}
{{- end }}
{{- if $v.controller.hostNetwork }}
{{- if and $v.networkPolicy.enabled (not $v.acl.enabled) }}
  {{- fail "controller.hostNetwork requires acl.enabled or networkPolicy.enabled=false: the servers would admit only pods" }}
{{- end }}
{{- $owners := dict "10248" "the kubelet" "10250" "the kubelet" "10249" "kube-proxy" "10256" "kube-proxy" }}
{{- /* A KonsulCluster can start the node agents even if agent.enabled is false. */}}
{{- $_ := set $owners (toString (int $v.agent.httpPort)) "the node agents (agent.httpPort)" }}
{{- $_ := set $owners (toString (int $v.agent.dnsPort)) "the node agents (agent.dnsPort)" }}
{{- range $name, $port := $ports }}
{{- with get $owners (toString (int $port)) }}
  {{- fail (printf "controller.%sPort %d belongs to %s on the host network; choose another" $name (int $port) .) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- /* As in values.yaml, which helm upgrade --reuse-values does not read. */ -}}
{{- define "konsul.vaultDefaults" -}}
{"pkiPath": "pki", "intermediateTTL": "8760h", "role": "konsul-server", "authMount": "kubernetes", "namespace": "", "caSecret": ""}
{{- end -}}
{{- define "konsul.serverConfig" -}}
{{- $v := .Values }}
{{- /* [::] is both IP families, or IPv4 alone where the kernel lacks IPv6. */}}
{{- $config := dict "datacenter" $v.datacenter "data_dir" "/var/lib/konsul" "grpc_addr" "[::]:8503" "dns_addr" "[::]:8600"
  "leaf_ttl" $v.server.leafTTL "default_intention_policy" $v.server.defaultIntentionPolicy "log_level" $v.logLevel "log_format" $v.logFormat }}
{{- if $v.tls.enabled }}
  {{- /* Plaintext on loopback only, for konsulctl in the pod and kubectl port-forward. */}}
  {{- $config = merge $config (dict "https_addr" "[::]:8501" "https_only" true "http_also" (list "127.0.0.1:8500")
    "tls_cert_file" "/var/run/konsul/tls/tls.crt" "tls_key_file" "/var/run/konsul/tls/tls.key" "tls_san" (list (include "konsul.serverHost" .))) }}
{{- else }}
  {{- $_ := set $config "http_addr" "[::]:8500" }}
{{- end }}
{{- if $v.acl.enabled }}
  {{- $config = merge $config (dict "acl_enabled" true "acl_default_policy" "deny") }}
{{- else }}
  {{- $_ := set $config "insecure_no_acl" true }}
{{- end }}
{{- if $v.audit.enabled }}{{ $_ := set $config "audit_file" $v.audit.file }}{{ end }}
{{- if $v.global.federation.enabled }}
  {{- $_ := set $config "primary_datacenter" ($v.global.primaryDatacenter | default $v.datacenter) }}
  {{- with concat $v.global.federation.primaryServers ($v.global.federation.primaryGateways | default list) }}
    {{- $_ := set $config "retry_join_wan" . }}
  {{- end }}
{{- end }}
{{- if or (and $v.global.federation.enabled $v.global.federation.throughMeshGateways) ($v.peering).enabled }}
  {{- $_ := set $config "wan_addr" "[::]:8302" }}
{{- end }}
{{- if $v.etcd.endpoints }}
  {{- $config = merge $config (dict "log" "etcd" "etcd_endpoints" $v.etcd.endpoints) }}
  {{- with $v.etcd.prefix }}{{ $_ := set $config "etcd_prefix" . }}{{ end }}
  {{- with $v.etcd.user }}{{ $config = merge $config (dict "etcd_user" . "etcd_password_file" "/var/run/konsul/etcd-user/password") }}{{ end }}
  {{- if $v.etcd.caSecret }}{{ $_ := set $config "etcd_ca_cert" "/var/run/konsul/etcd-ca/ca.crt" }}{{ end }}
  {{- if $v.etcd.clientCertSecret }}
    {{- $config = merge $config (dict "etcd_cert" "/var/run/konsul/etcd-client/tls.crt" "etcd_key" "/var/run/konsul/etcd-client/tls.key") }}
  {{- end }}
{{- else }}
  {{- $_ := set $config "raft_addr" "[::]:7000" }}
{{- end }}
{{- if ($v.ca).issuerSecret }}
  {{- $config = merge $config (dict "ca_issuer_cert" (list "/var/run/konsul/issuer") "ca_issuer_key" "/var/run/konsul/issuer/tls.key") }}
{{- end }}
{{- if (($v.ca).vault).address }}
  {{- $vault := merge (deepCopy $v.ca.vault) (include "konsul.vaultDefaults" . | fromJson) }}
  {{- $config = merge $config (dict "ca_vault_addr" $vault.address "ca_vault_pki_path" $vault.pkiPath "ca_vault_ttl" $vault.intermediateTTL
    "ca_vault_auth_method" "kubernetes" "ca_vault_auth_mount" $vault.authMount "ca_vault_auth_params" (dict "role" $vault.role | toJson)) }}
  {{- with $vault.namespace }}{{ $_ := set $config "ca_vault_namespace" . }}{{ end }}
  {{- if $vault.caSecret }}{{ $_ := set $config "ca_vault_ca_cert" "/var/run/konsul/vault-ca/ca.crt" }}{{ end }}
{{- end }}
{{- range $key, $value := $v.server.extraConfig }}
  {{- if or (hasKey $config $key) (has $key (list "node_id" "bootstrap_expect" "retry_join" "ca_kek_file" "join_token" "initial_management_token")) }}
    {{- fail (printf "server.extraConfig.%s is set by the chart" $key) }}
  {{- end }}
  {{- $_ := set $config $key $value }}
{{- end }}
{{- toYaml $config }}
{{- end -}}
{{- if not (include "konsul.isExternal" .) -}}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "konsul.metadata" (list . "server") | nindent 2 }}
data:
  konsul-server.yaml: |
    {{- include "konsul.serverConfig" . | nindent 4 }}
{{- end }}

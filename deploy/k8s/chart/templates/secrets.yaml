{{- include "konsul.resolveSecrets" . }}
{{- range $id, $secret := .Values.secrets }}
{{- if $secret.owned }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "konsul.metadata" (list $ (eq $id "redis" | ternary "redis" "server") $secret.name) | nindent 2 }}
  {{- if ne $id "tls" }}
  annotations:
    # The servers' data, other datacenters and running sidecars outlive the release, and depend on this.
    helm.sh/resource-policy: keep
  {{- end }}
type: {{ eq $id "tls" | ternary "kubernetes.io/tls" "Opaque" }}
# `helm template` cannot see the current data and generates new data, which the API server then refuses.
immutable: true
data:
  {{- toYaml $secret.data | nindent 2 }}
{{- end }}
{{- end }}
{{- if .Values.global.federation.createFederationSecret }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "konsul.metadata" (list . "server" .Values.global.federation.secretName) | nindent 2 }}
type: Opaque
data:
  {{- range $id, $secret := pick .Values.secrets "join" "token" }}
  {{ eq $id "join" | ternary "joinToken" "managementToken" }}: {{ get $secret.data $secret.key | required (printf "global.federation.createFederationSecret: cannot read the key %s of the Secret %s" $secret.key $secret.name) }}
  {{- end }}
{{- end }}

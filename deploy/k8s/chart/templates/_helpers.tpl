{{/* Each helper takes a list that starts with the root context. Object names are fixed: a cluster has one release. */}}

{{/* (list $ COMPONENT). A selector cannot change in an upgrade. */}}
{{- define "konsul.selector" -}}
app.kubernetes.io/name: konsul-{{ index . 1 }}
app.kubernetes.io/component: {{ index . 1 }}
{{- end }}

{{/* (list $ COMPONENT) */}}
{{- define "konsul.labels" -}}
{{- $ := first . -}}
{{ include "konsul.selector" . }}
app.kubernetes.io/part-of: konsul-mesh
app.kubernetes.io/version: {{ $.Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ $.Release.Service }}
app.kubernetes.io/instance: {{ $.Release.Name | quote }}
{{- end }}

{{/* (list $ COMPONENT [NAME]): the metadata of a cluster-scoped object. */}}
{{- define "konsul.clusterMetadata" -}}
name: {{ eq (len .) 3 | ternary (last .) (print "konsul-" (index . 1)) | toYaml }}
labels:
  {{- include "konsul.labels" . | nindent 2 }}
{{- end }}

{{/* (list $ COMPONENT [NAME]) */}}
{{- define "konsul.metadata" -}}
namespace: {{ (first .).Release.Namespace | quote }}
{{ include "konsul.clusterMetadata" . }}
{{- end }}

{{/* (list $ PROGRAM) */}}
{{- define "konsul.image" -}}
{{- $ := first . -}}
{{ $.Values.image.registry }}/{{ last . }}:{{ $.Values.image.tag | default $.Chart.AppVersion }}
{{- end }}

{{- define "konsul.serverHost" -}}
konsul-server.{{ .Release.Namespace }}.svc
{{- end }}

{{- define "konsul.isExternal" -}}
{{- if (.Values.externalServers).hosts }}true{{ end }}
{{- end }}

{{/* (list $ PROTOCOL): the servers' https URLs or grpc addresses, separated by commas. */}}
{{- define "konsul.servers" -}}
{{- $external := (first .).Values.externalServers | default dict }}
{{- $https := eq (last .) "https" }}
{{- $port := get $external (print (last .) "Port") | default ($https | ternary 8501 8503) }}
{{- range $i, $host := $external.hosts | default (list (include "konsul.serverHost" (first .))) }}
  {{- $bracketed := contains ":" $host | ternary (printf "[%s]" $host) $host }}
  {{- if $i }},{{ end }}{{ if $https }}https://{{ end }}{{ $bracketed }}:{{ $port }}
{{- end }}
{{- end }}

{{- define "konsul.authMethod" -}}
{{- if .Values.acl.enabled }}kubernetes{{ with .Values.clusterName }}-{{ . }}{{ end }}{{ end }}
{{- end }}

{{/* Whether a federated release is a primary only because it names none. */}}
{{- define "konsul.isImplicitPrimary" -}}
{{- $global := .Values.global }}
{{- if and $global.federation.enabled (not (or $global.primaryDatacenter $global.federation.createFederationSecret)) }}true{{ end }}
{{- end }}

{{- define "konsul.isSecondary" -}}
{{- if ne .Values.datacenter (.Values.global.primaryDatacenter | default .Values.datacenter) }}true{{ end }}
{{- end }}

{{- define "konsul.serverReplicas" -}}
{{ .Values.cluster.enabled | ternary (int .Values.cluster.replicas) 1 }}
{{- end }}

{{/* The values are absent after `helm upgrade --reuse-values` from a release that lacked them. */}}
{{- define "konsul.controllerPorts" -}}
webhook: {{ .Values.controller.webhookPort | default 9443 | int }}
health: {{ .Values.controller.healthPort | default 8080 | int }}
{{- end }}

{{- define "konsul.redisAddress" -}}
{{ .Values.redis.enabled | ternary (printf "konsul-redis.%s.svc:6379" .Release.Namespace) .Values.redis.external.address }}
{{- end }}

{{/* The Secret with the Redis password, if there is one. redis.sharedPassword copies it to meshed namespaces, so its name is fixed. */}}
{{- define "konsul.redisSecret" -}}
{{- if or .Values.redis.enabled .Values.redis.existingPassword }}konsul-redis-auth{{ end }}
{{- end }}

{{/* The Secret with each meshed namespace's own Redis user, if they have one. */}}
{{- define "konsul.redisUserSecret" -}}
{{- if and (include "konsul.redisSecret" .) (not .Values.redis.sharedPassword) }}konsul-redis-user{{ end }}
{{- end }}

{{/* (list $ COMPONENT VALUES USER): the pod settings that all components share. */}}
{{- define "konsul.pod" -}}
{{- $ := first . }}
{{- $user := last . -}}
# Variables such as KONSUL_SERVER_PORT would be taken for options.
enableServiceLinks: false
{{- with $.Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ . | quote }}
  {{- end }}
{{- end }}
{{- range $key, $value := pick (index . 2) "nodeSelector" "tolerations" "affinity" "priorityClassName" }}
{{- if $value }}
{{ dict $key $value | toYaml }}
{{- end }}
{{- end }}
topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: ScheduleAnyway
    {{- if ne (index . 1) "server" }}
    # Otherwise a rollout counts the pods that it is about to remove, and can leave all new ones on one node.
    matchLabelKeys: [pod-template-hash]
    {{- end }}
    labelSelector:
      matchLabels:
        {{- include "konsul.selector" . | nindent 8 }}
securityContext:
  runAsNonRoot: true
  {{- if not $.Values.platformUserIDs }}
  runAsUser: {{ $user }}
  runAsGroup: {{ $user }}
  fsGroup: {{ $user }}
  {{- end }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
{{- end }}

{{/* (list $ VALUES): the container settings that all components share. */}}
{{- define "konsul.container" -}}
imagePullPolicy: {{ (first .).Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
resources:
  {{- toYaml (last .).resources | nindent 2 }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop:
      - ALL
{{- end }}

{{/* (list PORT SCHEME LIVE_PATH READY_PATH) */}}
{{- define "konsul.probes" -}}
startupProbe:
  httpGet:
    path: {{ index . 2 }}
    scheme: {{ index . 1 }}
    port: {{ first . }}
  periodSeconds: 1
  timeoutSeconds: 3
  failureThreshold: 120
livenessProbe:
  httpGet:
    path: {{ index . 2 }}
    scheme: {{ index . 1 }}
    port: {{ first . }}
  periodSeconds: 10
  timeoutSeconds: 3
readinessProbe:
  httpGet:
    path: {{ last . }}
    scheme: {{ index . 1 }}
    port: {{ first . }}
  periodSeconds: 2
  timeoutSeconds: 2
{{- end }}

{{/* (list PORT SCHEME) */}}
{{- define "konsul.scrapeAnnotations" -}}
prometheus.io/scrape: "true"
prometheus.io/scheme: {{ last . }}
prometheus.io/port: {{ first . | quote }}
prometheus.io/path: /metrics
{{- end }}

{{- define "konsul.tmpVolume" -}}
- name: tmp
  emptyDir:
    medium: Memory
    sizeLimit: 16Mi
{{- end }}

{{/* (list $ COMPONENT) */}}
{{- define "konsul.disruptionBudget" -}}
{{- if (first .).Values.podDisruptionBudget.enabled -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "konsul.metadata" . | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "konsul.selector" . | nindent 6 }}
{{- end }}
{{- end }}

{{/* (list $ COMPONENT PORTS): admits any client to these ports, and none to others. */}}
{{- define "konsul.networkPolicy" -}}
{{- if (first .).Values.networkPolicy.enabled -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "konsul.metadata" (initial .) | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "konsul.selector" . | nindent 6 }}
  policyTypes:
    - Ingress
  ingress:
    - ports:
        {{- range last . }}
        - port: {{ . }}
        {{- end }}
{{- end }}
{{- end }}

{{- if .Values.controller.enabled }}
{{- include "konsul.resolveSecrets" . }}
{{- $v := .Values }}
{{- $ports := include "konsul.controllerPorts" . | fromYaml -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "konsul.metadata" (list . "controller") | nindent 2 }}
automountServiceAccountToken: false
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "konsul.metadata" (list . "controller") | nindent 2 }}
spec:
  replicas: {{ $v.controller.replicas }}
  strategy:
    {{- if $v.controller.hostNetwork }}
    # A node's ports fit one replica, so an extra pod could wait forever for a free node.
    rollingUpdate: {maxSurge: 0, maxUnavailable: 1}
    {{- else }}
    rollingUpdate: {maxSurge: 25%, maxUnavailable: 0}
    {{- end }}
  selector:
    matchLabels:
      {{- include "konsul.selector" (list . "controller") | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "konsul.labels" (list . "controller") | nindent 8 }}
      annotations:
        # Some settings are read only at the start, and the kubelet takes up to a minute to update mounted files.
        checksum/config: {{ print (include (print .Template.BasePath "/controller/configmap.yaml") .) (include "konsul.secretsChecksum" (list . "token" "tls" "redis")) | sha256sum | quote }}
        {{- if $v.metrics.enabled }}
        {{- include "konsul.scrapeAnnotations" (list $ports.health "http") | nindent 8 }}
        {{- end }}
    spec:
      serviceAccountName: konsul-controller
      automountServiceAccountToken: true
      {{- if $v.controller.hostNetwork }}
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      {{- end }}
      {{- include "konsul.pod" (list . "controller" $v.controller 1654) | nindent 6 }}
      containers:
        - name: konsul-controller
          image: {{ include "konsul.image" (list . "konsul-server") | quote }}
          command: [/opt/konsul/konsul-controller]
          args:
            - --server={{ include "konsul.servers" (list . "https") }}
            {{- with ($v.externalServers).tlsServerName }}
            - --tls-server-name={{ . }}
            {{- end }}
            {{- with ($v.externalServers).kubernetesURL }}
            - {{ print "--kubernetes-url=" . | quote }}
            - --reviewer-dir=/var/run/konsul/reviewer
            {{- end }}
            - --ca-cert=/var/run/konsul/tls/ca.crt
            {{- if $v.acl.enabled }}
            - --token-file=/var/run/konsul/acl/token
            - --agent-manifest=/etc/konsul/agent.json
            {{- end }}
            - --namespace={{ .Release.Namespace }}
            - --injector-config=/etc/konsul/config.json
            - --injector-config-map=konsul-injector
            {{- if include "konsul.gatewayAPI" . }}
            - --gateway-api
            {{- end }}
            {{- if ($v.peering).enabled }}
            - --peering
            {{- end }}
            - --health-addr=[::]:{{ $ports.health }}
            - --webhook-addr=[::]:{{ $ports.webhook }}
            - --log-level={{ $v.logLevel }}
            - --log-format={{ $v.logFormat }}
          env:
            # The image sets this for konsul-server.
            - {name: KONSUL_DATA_DIR, value: ""}
          # On the host network these become host ports, by which the scheduler keeps the replicas on different nodes.
          ports:
            - {name: webhook, containerPort: {{ $ports.webhook }}}
            - {name: metrics, containerPort: {{ $ports.health }}}
          {{- include "konsul.probes" (list "metrics" "HTTP" "/healthz" "/ready") | nindent 10 }}
          lifecycle:
            preStop:
              # The API server keeps calling the webhooks until it has seen the endpoint's removal.
              sleep: {seconds: 5}
          {{- include "konsul.container" (list . $v.controller) | nindent 10 }}
          volumeMounts:
            - {name: config, mountPath: /etc/konsul, readOnly: true}
            - {name: tls, mountPath: /var/run/konsul/tls, readOnly: true}
            {{- if $v.acl.enabled }}
            - {name: acl, mountPath: /var/run/konsul/acl, readOnly: true}
            {{- end }}
            {{- if include "konsul.isExternal" . }}
            - {name: reviewer, mountPath: /var/run/konsul/reviewer, readOnly: true}
            {{- end }}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: config
          configMap: {name: konsul-injector}
        - name: tls
          secret:
            secretName: {{ $v.secrets.tls.name | quote }}
            items: [{key: ca.crt, path: ca.crt}]
        {{- with $v.secrets.token }}
        - name: acl
          secret:
            secretName: {{ .name | quote }}
            items: [{key: {{ .key }}, path: token}]
            defaultMode: 288 # 0440
        {{- end }}
        {{- if include "konsul.isExternal" . }}
        - name: reviewer
          secret:
            secretName: konsul-reviewer
            # Naming the keys makes the pod wait for them.
            items: [{key: token, path: token}, {key: ca.crt, path: ca.crt}]
            defaultMode: 288 # 0440
        {{- end }}
        {{- include "konsul.tmpVolume" . | nindent 8 }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "konsul.metadata" (list . "controller") | nindent 2 }}
spec:
  selector:
    {{- include "konsul.selector" (list . "controller") | nindent 4 }}
  ports:
    - {name: webhook, port: 443, targetPort: webhook, appProtocol: https}
    - {name: metrics, port: 8080, targetPort: metrics, appProtocol: http}
---
{{ include "konsul.disruptionBudget" (list . "controller") }}
---
{{/* The API server's address is not known here, so the webhook port is open to all. */ -}}
{{ include "konsul.networkPolicy" (list . "controller" (list "webhook" "metrics")) }}
{{- end }}

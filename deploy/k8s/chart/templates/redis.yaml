{{- if .Values.redis.enabled }}
{{- include "konsul.resolveSecrets" . }}
{{- $self := list . "redis" -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "konsul.metadata" $self | nindent 2 }}
automountServiceAccountToken: false
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "konsul.metadata" $self | nindent 2 }}
spec:
  replicas: 1
  # Two at once would each count a part of the requests.
  strategy: {type: Recreate}
  selector:
    matchLabels:
      {{- include "konsul.selector" $self | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "konsul.labels" $self | nindent 8 }}
      annotations:
        checksum/config: {{ include "konsul.secretsChecksum" (list . "redis") | quote }}
    spec:
      serviceAccountName: konsul-redis
      automountServiceAccountToken: false
      {{- include "konsul.pod" (list . "redis" .Values.redis 999) | nindent 6 }}
      containers:
        - name: redis
          image: {{ .Values.redis.image | quote }}
          # Redis replaces its command line with a title at startup, which hides the password.
          command: [redis-server, --requirepass, $(REDIS_PASSWORD), --save, "", --appendonly, "no"]
          env:
            {{- include "konsul.secretVariable" (list "REDIS_PASSWORD" .Values.secrets.redis) | nindent 12 }}
          ports:
            - {name: redis, containerPort: 6379}
          readinessProbe:
            tcpSocket: {port: redis}
            periodSeconds: 2
          {{- include "konsul.container" (list . .Values.redis) | nindent 10 }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "konsul.metadata" $self | nindent 2 }}
spec:
  selector:
    {{- include "konsul.selector" $self | nindent 4 }}
  ports:
    - {name: redis, port: 6379, targetPort: redis, appProtocol: tcp}
---
{{ include "konsul.networkPolicy" (append $self (list "redis")) }}
{{- end }}

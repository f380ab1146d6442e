{{- if (.Values.cni).enabled }}
{{- $v := .Values }}
{{- $self := list . "cni" }}
{{- $namespace := $v.cni.namespace | default .Release.Namespace }}
{{- $socket := "/run/konsul-cni/daemon.sock" }}
{{- $pod := omit (include "konsul.pod" (list . "cni" $v.cni 0) | fromYaml) "topologySpreadConstraints" "securityContext" }}
{{- $_ := set $pod "nodeSelector" (merge (dict "kubernetes.io/os" "linux") ($pod.nodeSelector | default dict)) -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  namespace: {{ $namespace | quote }}
  {{- include "konsul.clusterMetadata" $self | nindent 2 }}
{{- if $v.rbac.enabled }}
---
# The daemon reads what the pods of its node ask for. It writes nothing, and has no access to the mesh.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  {{- include "konsul.clusterMetadata" $self | nindent 2 }}
rules:
  - {apiGroups: [""], resources: [pods], verbs: [list, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  {{- include "konsul.clusterMetadata" $self | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: konsul-cni}
subjects:
  - {kind: ServiceAccount, name: konsul-cni, namespace: {{ $namespace | quote }}}
{{- end }}
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  namespace: {{ $namespace | quote }}
  {{- include "konsul.clusterMetadata" $self | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "konsul.selector" $self | nindent 6 }}
  # A daemon removes the plugin when it stops, so two must never share a node.
  updateStrategy:
    rollingUpdate: {maxSurge: 0, maxUnavailable: 10%}
  template:
    metadata:
      labels:
        {{- include "konsul.labels" $self | nindent 8 }}
    spec:
      serviceAccountName: konsul-cni
      # It must start even if the node's CNI configuration is broken. It listens on no port.
      hostNetwork: true
      {{- toYaml $pod | nindent 6 }}
      containers:
        - name: konsul-cni
          image: {{ include "konsul.image" (list . "konsul-cni") | quote }}
          imagePullPolicy: {{ $v.image.pullPolicy }}
          args:
            - --node=$(NODE_NAME)
            - --socket={{ $socket }}
            - --log-level={{ $v.logLevel }}
            - --log-format={{ $v.logFormat }}
          env:
            - name: NODE_NAME
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
          readinessProbe:
            exec: {command: [/opt/konsul/konsul-cni, ready, {{ $socket }}]}
            periodSeconds: 5
            timeoutSeconds: 5
          livenessProbe:
            exec: {command: [/opt/konsul/konsul-cni, live, {{ $socket }}]}
            periodSeconds: 20
            timeoutSeconds: 5
            failureThreshold: 4
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            {{- toYaml ($v.cni.resources | default dict) | nindent 12 }}
          securityContext:
            runAsUser: 0
            runAsGroup: 0
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
              # To write the CNI directories, whoever owns them; to apply rules in, to enter, and to find a pod's network namespace.
              add: [DAC_OVERRIDE, NET_ADMIN, SYS_ADMIN, SYS_PTRACE]
            seccompProfile: {type: RuntimeDefault}
            # The default profiles hide the node's processes.
            appArmorProfile: {type: Unconfined}
            seLinuxOptions: {type: spc_t}
          volumeMounts:
            - {name: bin, mountPath: /host/cni/bin}
            - {name: conf, mountPath: /host/cni/net.d}
            - {name: proc, mountPath: /host/proc, readOnly: true}
            - {name: socket, mountPath: {{ dir $socket }}}
      volumes:
        - name: bin
          hostPath: {path: {{ $v.cni.binDir | quote }}, type: Directory}
        - name: conf
          hostPath: {path: {{ $v.cni.confDir | quote }}, type: Directory}
        - name: proc
          hostPath: {path: /proc, type: Directory}
        - name: socket
          hostPath: {path: {{ dir $socket }}, type: DirectoryOrCreate}
{{- end }}

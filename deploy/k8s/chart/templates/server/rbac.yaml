{{- if and .Values.rbac.enabled .Values.acl.enabled .Values.controller.enabled -}}
# Verifies the token, the pod and the service account of a proxy that logs in.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  {{- include "konsul.clusterMetadata" (list . "server") | nindent 2 }}
rules:
  - {apiGroups: [authentication.k8s.io], resources: [tokenreviews], verbs: [create]}
  - {apiGroups: [""], resources: [pods], verbs: [get]}
  - {apiGroups: [""], resources: [serviceaccounts], verbs: [get, list]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  {{- include "konsul.clusterMetadata" (list . "server") | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: konsul-server}
subjects:
  - {kind: ServiceAccount, name: konsul-server, namespace: {{ .Release.Namespace | quote }}}
{{- end }}

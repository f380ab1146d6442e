apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "konsul.metadata" (list . "server") | nindent 2 }}
automountServiceAccountToken: false

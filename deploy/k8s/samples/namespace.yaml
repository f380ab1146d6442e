apiVersion: v1
kind: Namespace
metadata:
  name: mesh-sample
  labels:
    app.kubernetes.io/name: mesh-sample
    app.kubernetes.io/component: namespace
    app.kubernetes.io/part-of: mesh-sample
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: kustomize
    konsul.io/mesh-enabled: "true"
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/warn: restricted

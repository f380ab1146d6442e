apiVersion: v1
kind: Namespace
metadata:
  name: konsul-system
  labels:
    app.kubernetes.io/name: konsul-system
    app.kubernetes.io/component: namespace
    app.kubernetes.io/part-of: konsul-mesh
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: kustomize
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/warn: restricted

# Generated from the chart by generate-base.sh. Do not edit.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: konsul-server
  labels:
    app.kubernetes.io/name: konsul-server
    app.kubernetes.io/component: server
    app.kubernetes.io/part-of: konsul-mesh
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: kustomize
automountServiceAccountToken: false

# Generated from the chart by generate-base.sh. Do not edit.
# Keeps quorum: node drains evict one server at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: konsul-server
  labels:
    app.kubernetes.io/name: konsul-server
    app.kubernetes.io/component: server
    app.kubernetes.io/part-of: konsul-mesh
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: kustomize
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: konsul-server
      app.kubernetes.io/component: server

# Generated from the chart by generate-base.sh. Do not edit.
# For proxies and users.
apiVersion: v1
kind: Service
metadata:
  name: konsul-server
  labels:
    app.kubernetes.io/name: konsul-server
    app.kubernetes.io/component: server
    app.kubernetes.io/part-of: konsul-mesh
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: kustomize
spec:
  selector:
    app.kubernetes.io/name: konsul-server
    app.kubernetes.io/component: server
  ports:
    - name: http
      port: 8500
      targetPort: http
      appProtocol: http
    - name: grpc
      port: 8503
      targetPort: grpc
    - name: dns-udp
      port: 8600
      protocol: UDP
      targetPort: dns-udp
    - name: dns-tcp
      port: 8600
      targetPort: dns-tcp
---
# Gives each server a stable name; servers must find one another before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: konsul-server-peers
  labels:
    app.kubernetes.io/name: konsul-server
    app.kubernetes.io/component: server
    app.kubernetes.io/part-of: konsul-mesh
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: kustomize
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: konsul-server
    app.kubernetes.io/component: server
  ports:
    - name: raft
      port: 7000
      targetPort: raft
    - name: grpc
      port: 8503
      targetPort: grpc

# Generated from the chart by generate-base.sh. Do not edit.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: konsul-server
  labels:
    app.kubernetes.io/name: konsul-server
    app.kubernetes.io/component: server
    app.kubernetes.io/part-of: konsul-mesh
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: kustomize
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: konsul-server
      app.kubernetes.io/component: server
  policyTypes:
    - Ingress
  ingress:
    - from:
        - podSelector: {}
      ports:
        - port: http
        - port: grpc
        - port: raft
    # For pods of any namespace, VMs and other datacenters.
    - ports:
        - port: grpc
    - ports:
        - port: dns-udp
          protocol: UDP
        - port: dns-tcp

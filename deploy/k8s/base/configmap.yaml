apiVersion: v1
kind: ConfigMap
metadata:
  name: konsul-server
  labels:
    app.kubernetes.io/name: konsul-server
    app.kubernetes.io/component: server
    app.kubernetes.io/part-of: konsul-mesh
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: kustomize
data:
  konsul-server.yaml: |
    datacenter: dc1
    data_dir: /var/lib/konsul
    http_addr: 0.0.0.0:8500
    grpc_addr: 0.0.0.0:8503
    dns_addr: 0.0.0.0:8600
    raft_addr: 0.0.0.0:7000
    leaf_ttl: 72h
    # Traffic is denied until an intention allows it.
    default_intention_policy: deny
    log_level: info
    log_format: json

# Generated from the chart by generate-base.sh. Do not edit.
apiVersion: v1
kind: ConfigMap
metadata:
  name: konsul-server
  labels:
    app.kubernetes.io/name: konsul-server
    app.kubernetes.io/component: server
    app.kubernetes.io/part-of: konsul-mesh
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: kustomize
data:
  konsul-server.yaml: |
    acl_default_policy: deny
    acl_enabled: true
    data_dir: /var/lib/konsul
    datacenter: dc1
    default_intention_policy: deny
    dns_addr: '[::]:8600'
    grpc_addr: '[::]:8503'
    http_addr: '[::]:8500'
    leaf_ttl: 72h
    log_format: json
    log_level: info
    raft_addr: '[::]:7000'

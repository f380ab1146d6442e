# Every field is optional; these are the values of a default release. Apply it in the release's namespace.
apiVersion: konsul.io/v1alpha1
kind: KonsulCluster
metadata:
  name: konsul
spec:
  datacenter: dc1
  replicas: 3
  agent:
    enabled: true
    mode: sidecar
    autoInject: true
    sidecar:
      resources:
        requests: {cpu: 100m, memory: 64Mi}
        limits: {memory: 1Gi}
  mesh:
    enabled: true
    mTLS: true
    intentions: true
  federation:
    enabled: false
    primaryDatacenter: dc1
    membershipGossip: false
  observability:
    metrics: true
    # true requires the Helm value tracing.endpoint.
    tracing: false
    logging:
      level: info

# The name of this datacenter. It cannot be changed after installation.
datacenter: dc1

# Tells this cluster from others that use the same servers; see docs/guides/kubernetes-clusters.md. It cannot be changed later.
clusterName: ""

# Use servers outside this cluster. Needs clusterName, acl.existingSecret and tls.existingSecret (key: ca.crt).
externalServers:
  # Host names or IP addresses, without brackets. If set, the release has no servers, and `cluster`, `persistence` and `server` are not
  # used.
  hosts: []
  httpsPort: 8501
  grpcPort: 8503
  # The name in the servers' HTTPS certificate. Default: each host.
  tlsServerName: ""
  # Where the servers reach this cluster's API server to verify logins, such as https://api.west.example.com:6443.
  kubernetesURL: ""

# Of the servers, the controller, gateways and injected sidecars.
logLevel: info
logFormat: json

# Leave the user and fsGroup of the release's pods to the platform, as OpenShift requires. The platform must assign both.
# Agents with agent.hostPath still run as root. See docs/guides/kubernetes-platforms.md.
platformUserIDs: false

image:
  # The images are REGISTRY/konsul-server, REGISTRY/konsul-proxy, REGISTRY/konsul-init and REGISTRY/konsul-cni.
  registry: konsul-mesh
  # Default: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # Secret names. Injected pods need them in their own namespaces.
  pullSecrets: []

global:
  # The datacenter that holds the root CA, intentions and ACLs. A new federated release must set it or createFederationSecret.
  primaryDatacenter: ""
  federation:
    enabled: false
    # Other datacenters' servers reach these through the mesh gateway (meshGateway.wanAddress). If false, they dial pod IPs on port 8503.
    throughMeshGateways: false
    # In the primary: write the join and management tokens to the Secret below, for copying to the secondaries.
    createFederationSecret: false
    # A secondary reads its tokens from this Secret (keys: joinToken, managementToken).
    secretName: konsul-federation
    # In a secondary: HOST:PORT of the primary's servers (their gRPC port).
    primaryServers: []
    # In a secondary, instead: HOST:PORT of the primary's mesh gateways.
    primaryGateways: []

cluster:
  # If false, run one server regardless of `replicas`.
  enabled: true
  # On upgrade the controller applies a change, one server at a time.
  replicas: 3

persistence:
  # If false, a server loses its data with its pod. None of these values can be changed after installation.
  enabled: true
  size: 4Gi
  # Default: the cluster's default class.
  storageClass: ""

server:
  # What happens to a connection that no intention matches: deny or allow.
  defaultIntentionPolicy: deny
  leafTTL: 72h
  # Further keys of konsul-server's configuration file, such as `dns_only_passing: true`.
  extraConfig: {}
  # Further volumes of the server pods and their mounts, as in a pod spec; for example, for `audit.file`.
  extraVolumes: []
  extraVolumeMounts: []
  resources:
    requests: {cpu: 100m, memory: 256Mi}
    limits: {memory: 512Mi}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ""

etcd:
  # If set, the servers keep their log in this etcd cluster instead of running Raft.
  endpoints: []
  # Default: /konsul/DATACENTER/.
  prefix: ""
  user: ""
  # A Secret with the user's password (key: password).
  passwordSecret: ""
  # A Secret with the CA that verifies etcd (key: ca.crt).
  caSecret: ""
  # A Secret with a client certificate (keys: tls.crt, tls.key).
  clientCertSecret: ""

# Sign with an intermediate of your own CA, and follow its renewals; see docs/guides/issuer.md. Set issuerSecret or vault.
ca:
  # A Secret that cert-manager renews (keys: tls.crt, tls.key, and ca.crt unless tls.crt ends with the root).
  issuerSecret: ""
  vault:
    # Such as https://vault.vault.svc:8200.
    address: ""
    # The mount of the PKI engine that signs the intermediate.
    pkiPath: pki
    intermediateTTL: 8760h
    # The role that Vault's Kubernetes auth method grants to the service account konsul-server.
    role: konsul-server
    authMount: kubernetes
    namespace: ""
    # A Secret with the CA that verifies Vault (key: ca.crt). Default: the image's trust store.
    caSecret: ""

# The chart generates each Secret below once, unless `existingSecret` names your own.
# Tools that render without access to the cluster, such as Argo CD, need your own.
kek:
  # Encrypts the CA's private key: 32 random bytes in base64 (key: kek).
  existingSecret: ""

joinToken:
  # Authenticates servers to each other: at least 16 random characters (key: token).
  existingSecret: ""

acl:
  # If false, anyone who can reach a server can change the mesh and obtain any service's certificate. Servers that have had
  # ACLs keep them until you run "konsulctl security set --acl off".
  enabled: true
  # The management token: a UUID (key: token).
  existingSecret: ""

tls:
  # Serve the HTTP API over HTTPS on port 8501. If false, it is plaintext on port 8500.
  enabled: true
  # A certificate for konsul-server.NAMESPACE.svc (keys: tls.crt, tls.key, ca.crt).
  existingSecret: ""

audit:
  enabled: false
  # On the data volume, where the rotated files take up to 1.1 GiB, unless `server.extraVolumeMounts` has another.
  file: /var/lib/konsul/audit.log

rbac:
  # Create the Kubernetes roles and bindings. If false, you must provide them.
  enabled: true

crds:
  # Install and upgrade the CustomResourceDefinitions.
  enabled: true
  # Keep them on uninstall. Deleting a definition deletes all resources of its kind.
  keep: true

controller:
  # Sidecar injection, catalog sync and custom resources. If false, only the servers are installed.
  enabled: true
  replicas: 2
  # The pods' port that the API server calls. The firewall of a private GKE cluster admits 10250.
  webhookPort: 9443
  # The pods' port for probes and metrics.
  healthPort: 8080
  # Use the nodes' network, for an API server that cannot reach pods, as on EKS with an overlay network.
  # Each replica then needs a node of its own on which both ports are free.
  hostNetwork: false
  resources:
    requests: {cpu: 50m, memory: 128Mi}
    limits: {memory: 512Mi}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ""

injector:
  # If false, no pod is injected.
  enabled: true
  # While no controller responds, Fail refuses pods that ask for a sidecar; Ignore starts them without one.
  failurePolicy: Fail
  # Capture traffic with nftables. Under Pod Security "baseline" and "restricted" that takes cni.enabled.
  transparentProxy: true
  # Further variables for konsul-proxy, such as `KONSUL_MAX_CONNECTIONS: "1000"`.
  env: {}
  # Of each sidecar.
  resources:
    requests: {cpu: 100m, memory: 64Mi}
    limits: {memory: 1Gi}

# A CNI plugin on every node captures the traffic of meshed pods, which then need no privileges; see docs/guides/kubernetes-cni.md.
cni:
  enabled: false
  # An existing namespace for the DaemonSet, which needs Pod Security "privileged". Default: the release's.
  namespace: ""
  # Where the nodes keep their CNI plugins and their network configuration.
  binDir: /opt/cni/bin
  confDir: /etc/cni/net.d
  resources:
    requests: {cpu: 20m, memory: 96Mi}
    limits: {memory: 192Mi}
  # It runs on Linux nodes. Meshed pods do not start on a node that these leave out.
  nodeSelector: {}
  tolerations: [{operator: Exists}]
  affinity: {}
  priorityClassName: system-node-critical

gatewayAPI:
  # Install a GatewayClass, and let the controller read Secrets and create Deployments in every namespace.
  # auto does so if the cluster has the Gateway API CRDs and rbac.enabled is set.
  enabled: auto
  className: konsul
  # The defaults of every Gateway, such as `service: {type: NodePort}`; see docs/guides/gateway-api.md.
  parameters: {}

peering:
  # Install PeeringAcceptor and PeeringDialer, and let the controller read and write every Secret in the release's namespace.
  enabled: false

# A node agent on every node, for tools that expect Consul's. Pods reach it at status.hostIP. Needs the host network.
agent:
  enabled: false
  httpPort: 8500
  # 0 turns DNS off.
  dnsPort: 8600
  cacheSize: 1000
  # A directory on each node that keeps registrations when the pod is replaced. The agent then runs as root, without capabilities.
  hostPath: ""
  resources:
    requests: {cpu: 50m, memory: 64Mi}
    limits: {memory: 128Mi}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ""

meshGateway:
  enabled: false
  replicas: 3
  # The address that sidecars and other gateways dial on port 8443, such as a load balancer's. Default: each pod's IP.
  advertiseAddress: ""
  # HOST[:PORT] that only other datacenters and peers dial, such as a load balancer's. Default: as above.
  wanAddress: ""
  service:
    type: ClusterIP
    annotations: {}
  autoscaling:
    # If true, `replicas` is not used.
    enabled: false
    minReplicas: 2
    maxReplicas: 10
    targetCPUUtilizationPercentage: 70
    targetMemoryUtilizationPercentage: 80
  resources:
    requests: {cpu: 100m, memory: 128Mi}
    limits: {memory: 1Gi}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ""

ingressGateway:
  enabled: false
  replicas: 2
  # `targetPort` is the port of a listener in the ingress-gateway config entry named "ingress-gateway".
  ports:
    - {name: http, port: 80, targetPort: 8080}
    - {name: https, port: 443, targetPort: 8443}
  # A Secret with the certificate for TLS listeners (keys: tls.crt, tls.key). Default: one from the mesh CA.
  tlsSecret: ""
  service:
    type: ClusterIP
    annotations: {}
  autoscaling:
    enabled: false
    minReplicas: 2
    maxReplicas: 10
    targetCPUUtilizationPercentage: 70
    targetMemoryUtilizationPercentage: 80
  resources:
    requests: {cpu: 100m, memory: 128Mi}
    limits: {memory: 1Gi}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ""

# Carries traffic out of the mesh, to the services of the terminating-gateway config entry named "terminating-gateway".
terminatingGateway:
  enabled: false
  replicas: 2
  # A Secret for the entry's CAFile, CertFile and KeyFile, mounted at /var/run/konsul/tls.
  tlsSecret: ""
  autoscaling:
    enabled: false
    minReplicas: 2
    maxReplicas: 10
    targetCPUUtilizationPercentage: 70
    targetMemoryUtilizationPercentage: 80
  resources:
    requests: {cpu: 100m, memory: 128Mi}
    limits: {memory: 1Gi}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ""

# Lets replicas share rate limits. Without Redis, each replica admits an equal share.
redis:
  # Run one Redis, without persistence, in the release's namespace.
  enabled: false
  image: redis:7.4-alpine
  # Use the password in a Secret named konsul-redis-auth (key: password) that you created.
  # If false, the bundled Redis gets a generated password, and an external one is used without.
  existingPassword: false
  # Copy that password to every meshed namespace, instead of creating a Redis user for each. For a Redis that refuses ACL commands.
  # Any namespace can then read and change all rate limit budgets and sessions.
  sharedPassword: false
  external:
    # HOST:PORT of your own Redis; several are separated by commas.
    address: ""
    tls: false
    user: ""
  resources:
    requests: {cpu: 50m, memory: 64Mi}
    limits: {memory: 256Mi}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ""

metrics:
  # Add prometheus.io/* annotations to the control plane, gateways and injected pods.
  enabled: true
  serviceMonitor:
    # Create Prometheus Operator monitors for the same pods.
    enabled: false
    interval: 30s
    # Labels that your Prometheus selects monitors and rules by.
    labels: {}
  prometheusRule:
    # Create a PrometheusRule with the alerting and recording rules.
    enabled: false
  dashboards:
    # Create a ConfigMap of dashboards, labeled grafana_dashboard=1 for Grafana's sidecar.
    enabled: false

# Of injected sidecars and the ingress gateway.
tracing:
  # An OTLP collector, such as http://otel-collector.monitoring.svc:4318. Default: no tracing.
  endpoint: ""
  # grpc or http/protobuf. Default: grpc for port 4317, else http/protobuf.
  protocol: ""
  # The share of new traces that is sampled, from 0 to 1.
  sampleRatio: 0.01

podDisruptionBudget:
  enabled: true

networkPolicy:
  enabled: true

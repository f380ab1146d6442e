# A StatefulSet with the .NET library behind a headless Service, with a gRPC probe, and a Node.js gRPC app with a sidecar.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: ledger, namespace: store}
spec:
  replicas: 2
  serviceName: ledger
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: ledger}
  template:
    metadata:
      labels: {app: ledger}
      annotations: {konsul.io/library: "true"}
    spec:
      securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: app
          image: konsul-mesh/e2e-library:test
          ports: [{name: http, containerPort: 8080}, {name: grpc, containerPort: 8081}]
          readinessProbe: {grpc: {port: 8081}, periodSeconds: 1, timeoutSeconds: 5}
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
---
apiVersion: v1
kind: Service
metadata: {name: ledger, namespace: store}
spec:
  clusterIP: None
  selector: {app: ledger}
  ports: [{name: http, port: 8080}, {name: grpc, port: 8081}]
---
apiVersion: v1
kind: Service
metadata: {name: any-ledger, namespace: store}
spec:
  selector: {app: ledger}
  ports: [{name: grpc, port: 9000, targetPort: grpc}]
---
apiVersion: v1
kind: Pod
metadata:
  name: stock
  namespace: mall
  labels: {app: stock}
  annotations: {konsul.io/exclude-inbound-ports: "8080"}
spec:
  terminationGracePeriodSeconds: 0
  containers:
    - {name: server, image: "konsul-mesh/e2e-grpc:test", args: [server, "0.0.0.0:50051", plain, stock]}
    - {name: client, image: "konsul-mesh/e2e-grpc:test", args: [client, "0.0.0.0:8080", plain]}
---
apiVersion: v1
kind: Service
metadata: {name: stock, namespace: mall}
spec:
  clusterIP: None
  selector: {app: stock}
  ports: [{name: grpc, port: 50051}]

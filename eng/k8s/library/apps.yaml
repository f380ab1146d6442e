# Apps with the .NET library, under Pod Security "restricted". orders has probes of its own and a second container; billing has neither.
apiVersion: apps/v1
kind: Deployment
metadata: {name: orders}
spec:
  selector:
    matchLabels: {app: orders}
  template:
    metadata:
      labels: {app: orders}
      annotations:
        konsul.io/library: "true"
        konsul.io/library-container: app
        konsul.io/exclude-inbound-ports: metrics
        konsul.io/upstreams: mall/api:9191
    spec:
      securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: exporter
          image: konsul-mesh/e2e-apps:test
          command: [nginx, -e, stderr]
          ports: [{name: metrics, containerPort: 9100}]
          volumeMounts: [{name: exporter, mountPath: /etc/nginx/conf.d}]
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
        - name: app
          image: konsul-mesh/e2e-library:test
          ports: [{name: http, containerPort: 8080}, {name: admin, containerPort: 8081}]
          startupProbe: {tcpSocket: {port: http}, periodSeconds: 1, timeoutSeconds: 5, failureThreshold: 120}
          readinessProbe: {httpGet: {path: /ready, port: http}, periodSeconds: 1, timeoutSeconds: 5}
          livenessProbe: {tcpSocket: {port: http}, periodSeconds: 5, timeoutSeconds: 5}
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
      volumes: [{name: exporter, configMap: {name: exporter}}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: exporter}
data:
  default.conf: server { listen 9100; return 200 "exporter"; }
---
apiVersion: v1
kind: Service
metadata: {name: orders}
spec:
  selector: {app: orders}
  ports:
    - {name: http, port: 80, targetPort: http}
    - {name: admin, port: 9000, targetPort: admin}
    - {name: metrics, port: 9100}
---
apiVersion: v1
kind: Pod
metadata:
  name: billing
  labels: {app: billing}
  annotations: {konsul.io/library: "true"}
spec:
  securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
  containers:
    - name: app
      image: konsul-mesh/e2e-library:test
      securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
---
apiVersion: v1
kind: Service
metadata: {name: billing}
spec:
  selector: {app: billing}
  ports: [{port: 8080}]

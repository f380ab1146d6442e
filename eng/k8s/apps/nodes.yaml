# For nodes-scenario.sh: a caller and an instance of api in each zone, which has one node. Only api-b can move to the other node.
apiVersion: v1
kind: ServiceAccount
metadata: {name: api}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: web}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: api}
data:
  default.conf: |
    server {
      listen 8080;
      listen 8081;
      add_header x-pod $hostname;
      return 200 "$http_x_forwarded_client_cert\n";
    }
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: api-a}
spec:
  selector:
    matchLabels: {app: api, home: a}
  template:
    metadata:
      labels: {app: api, home: a}
    spec:
      serviceAccountName: api
      nodeSelector: {topology.kubernetes.io/zone: zone-a}
      containers:
        - name: nginx
          image: konsul-mesh/e2e-apps:test
          command: [nginx, -e, stderr]
          ports: [{name: http, containerPort: 8080}, {name: tcp, containerPort: 8081}]
          readinessProbe: {httpGet: {path: /, port: http}, periodSeconds: 1, timeoutSeconds: 5}
          resources: {requests: {cpu: 20m}}
          volumeMounts: [{name: config, mountPath: /etc/nginx/conf.d}]
      volumes: [{name: config, configMap: {name: api}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: api-b}
spec:
  selector:
    matchLabels: {app: api, home: b}
  template:
    metadata:
      labels: {app: api, home: b}
    spec:
      serviceAccountName: api
      affinity:
        nodeAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              preference: {matchExpressions: [{key: topology.kubernetes.io/zone, operator: In, values: [zone-b]}]}
      containers:
        - name: nginx
          image: konsul-mesh/e2e-apps:test
          command: [nginx, -e, stderr]
          ports: [{name: http, containerPort: 8080}, {name: tcp, containerPort: 8081}]
          readinessProbe: {httpGet: {path: /, port: http}, periodSeconds: 1, timeoutSeconds: 5}
          resources: {requests: {cpu: 20m}}
          volumeMounts: [{name: config, mountPath: /etc/nginx/conf.d}]
      volumes: [{name: config, configMap: {name: api}}]
---
apiVersion: v1
kind: Service
metadata: {name: api}
spec:
  selector: {app: api}
  ports:
    - {name: http, port: 80, targetPort: http, appProtocol: http}
    - {name: tcp, port: 9000, targetPort: tcp, appProtocol: tcp}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: web-a}
spec:
  selector:
    matchLabels: {app: web, home: a}
  template:
    metadata:
      labels: {app: web, home: a}
    spec:
      serviceAccountName: web
      nodeSelector: {topology.kubernetes.io/zone: zone-a}
      terminationGracePeriodSeconds: 1
      containers:
        - name: web
          image: konsul-mesh/e2e-apps:test
          command: [sleep, "86400"]
          resources: {requests: {cpu: 20m}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: web-b}
spec:
  selector:
    matchLabels: {app: web, home: b}
  template:
    metadata:
      labels: {app: web, home: b}
    spec:
      serviceAccountName: web
      nodeSelector: {topology.kubernetes.io/zone: zone-b}
      terminationGracePeriodSeconds: 1
      containers:
        - name: web
          image: konsul-mesh/e2e-apps:test
          command: [sleep, "86400"]
          resources: {requests: {cpu: 20m}}

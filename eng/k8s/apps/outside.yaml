# Stands for hosts outside the mesh. Each Service leads to a server that responds with its own name.
apiVersion: v1
kind: ConfigMap
metadata: {name: outside}
data:
  default.conf: |
    ssl_certificate /tls/tls.crt;
    ssl_certificate_key /tls/tls.key;
    server {
      listen 8080;
      listen 8443 ssl;
      return 200 "pay $remote_addr\n";
    }
    server {
      listen 9080;
      listen 9443 ssl;
      return 200 "other $remote_addr\n";
    }
---
apiVersion: v1
kind: Pod
metadata:
  name: outside
  labels: {app: outside}
spec:
  terminationGracePeriodSeconds: 1
  containers:
    - name: nginx
      image: konsul-mesh/e2e-apps:test
      command: [nginx, -e, stderr]
      readinessProbe: {tcpSocket: {port: 8443}, periodSeconds: 1}
      volumeMounts:
        - {name: config, mountPath: /etc/nginx/conf.d}
        - {name: tls, mountPath: /tls}
    - name: greeter
      image: konsul-mesh/e2e-apps:test
      command: [socat, "TCP4-LISTEN:2525,fork,reuseaddr", "SYSTEM:echo hello; cat"]
  volumes:
    - {name: config, configMap: {name: outside}}
    - {name: tls, secret: {secretName: outside}}
---
apiVersion: v1
kind: Service
metadata: {name: pay}
spec:
  selector: {app: outside}
  ports:
    - {name: http, port: 80, targetPort: 8080}
    - {name: https, port: 443, targetPort: 8443}
    - {name: greeter, port: 2525}
---
apiVersion: v1
kind: Service
metadata: {name: other}
spec:
  selector: {app: outside}
  ports:
    - {name: http, port: 80, targetPort: 9080}
    - {name: https, port: 443, targetPort: 9443}
    - {name: greeter, port: 2525}

apiVersion: v1
kind: ServiceAccount
metadata:
  name: web
  labels:
    app.kubernetes.io/name: web
    app.kubernetes.io/component: app
    app.kubernetes.io/part-of: mesh-sample
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: kustomize
automountServiceAccountToken: false
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: web
  labels:
    app.kubernetes.io/name: web
    app.kubernetes.io/component: app
    app.kubernetes.io/part-of: mesh-sample
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: kustomize
data:
  nginx.conf: |
    daemon off;
    pid /tmp/nginx.pid;
    events {}
    http {
        access_log off;
        client_body_temp_path /tmp/client_body;
        proxy_temp_path /tmp/proxy;
        fastcgi_temp_path /tmp/fastcgi;
        uwsgi_temp_path /tmp/uwsgi;
        scgi_temp_path /tmp/scgi;
        server {
            listen 8080;
            include /tmp/listen-*.conf;
            location = /healthz { return 200 "ok\n"; }
            # The sidecar's upstream listener for api.
            location / { proxy_pass http://127.0.0.1:9001; }
        }
    }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
  labels:
    app.kubernetes.io/name: web
    app.kubernetes.io/component: app
    app.kubernetes.io/part-of: mesh-sample
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: kustomize
  annotations:
    # The README has the commands that create them.
    konsul.io/expects-secrets: konsul-ca-roots,web-token
spec:
  replicas: 1
  strategy:
    rollingUpdate:
      maxSurge: 25%
      maxUnavailable: 0
  selector:
    matchLabels:
      app.kubernetes.io/name: web
      app.kubernetes.io/component: app
  template:
    metadata:
      labels:
        app.kubernetes.io/name: web
        app.kubernetes.io/component: app
        app.kubernetes.io/part-of: mesh-sample
        app.kubernetes.io/version: "0.6.0"
        app.kubernetes.io/managed-by: kustomize
      annotations:
        konsul.io/mesh-enabled: "true"
        konsul.io/mtls-mode: strict
    spec:
      serviceAccountName: web
      automountServiceAccountToken: false
      # At least the preStop sleep + --drain-timeout + 5.
      terminationGracePeriodSeconds: 45
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      initContainers:
        # restartPolicy Always makes it a sidecar: it is ready before the app starts and ends after it.
        - name: konsul-proxy
          image: konsul-mesh/konsul-proxy:0.6.0
          imagePullPolicy: IfNotPresent
          restartPolicy: Always
          args:
            - sidecar
            - --service=web
            - --service-port=8080
            - --protocol=http
            - --upstream=api:9001
            - --server=konsul-server.konsul-system.svc:8503
            - --ca-cert=/var/run/konsul/roots/ca.pem
            - --service-address=$(POD_IP)
            - --inbound-addr=[::]:21000
            - --admin-addr=[::]:9090
            - --agent-addr=127.0.0.1:8502
            - --cache-dir=/var/lib/konsul
            - --drain-timeout=30s
            - --log-format=json
          env:
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            - name: KONSUL_TOKEN
              valueFrom:
                secretKeyRef:
                  name: web-token
                  key: token
          ports:
            - name: mesh-inbound
              containerPort: 21000
            - name: mesh-admin
              containerPort: 9090
          startupProbe:
            httpGet:
              path: /ready
              port: mesh-admin
            periodSeconds: 1
            failureThreshold: 120
          readinessProbe:
            httpGet:
              path: /ready
              port: mesh-admin
            periodSeconds: 2
            timeoutSeconds: 2
          livenessProbe:
            httpGet:
              path: /healthz
              port: mesh-admin
            periodSeconds: 10
            timeoutSeconds: 3
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            requests:
              cpu: 100m
              memory: 128Mi
            limits:
              memory: 1Gi
          securityContext:
            runAsUser: 1654
            runAsGroup: 1654
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
          volumeMounts:
            - name: mesh-state
              mountPath: /var/lib/konsul
            - name: mesh-tmp
              mountPath: /tmp
            - name: mesh-roots
              mountPath: /var/run/konsul/roots
              readOnly: true
      containers:
        - name: app
          image: nginxinc/nginx-unprivileged:1.27.3-alpine
          imagePullPolicy: IfNotPresent
          command:
            - /bin/sh
            - -c
            # nginx refuses to start with an IPv6 listener where the kernel lacks IPv6.
            - |
              [ ! -e /proc/net/if_inet6 ] || echo 'listen [::]:8080;' >/tmp/listen-ipv6.conf
              exec nginx -e stderr -c /etc/web/nginx.conf
          ports:
            - name: http
              containerPort: 8080
          lifecycle:
            preStop:
              exec:
                # Drains inbound traffic before the app gets its signal. Upstreams stay open until the app has exited.
                command:
                  - /bin/sh
                  - -c
                  - wget -q -O - --post-data= 'http://127.0.0.1:9090/drain?inboundonly'; sleep 5
          readinessProbe:
            httpGet:
              path: /healthz
              port: http
            periodSeconds: 2
            timeoutSeconds: 2
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            requests:
              cpu: 50m
              memory: 64Mi
            limits:
              memory: 64Mi
          securityContext:
            runAsUser: 101
            runAsGroup: 101
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
          volumeMounts:
            - name: config
              mountPath: /etc/web
              readOnly: true
            - name: app-tmp
              mountPath: /tmp
      volumes:
        - name: config
          configMap:
            name: web
        - name: app-tmp
          emptyDir:
            sizeLimit: 16Mi
        - name: mesh-roots
          secret:
            secretName: konsul-ca-roots
        # In memory: certificates and the last configuration never reach a disk.
        - name: mesh-state
          emptyDir:
            medium: Memory
            sizeLimit: 16Mi
        - name: mesh-tmp
          emptyDir:
            medium: Memory
            sizeLimit: 16Mi
---
# Entry point from outside the mesh.
apiVersion: v1
kind: Service
metadata:
  name: web
  labels:
    app.kubernetes.io/name: web
    app.kubernetes.io/component: app
    app.kubernetes.io/part-of: mesh-sample
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: kustomize
  annotations:
    konsul.io/mesh-enabled: "true"
spec:
  selector:
    app.kubernetes.io/name: web
    app.kubernetes.io/component: app
  ports:
    - name: http
      port: 80
      targetPort: http

# Generated from the chart by generate-base.sh. Do not edit.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: konsul-server
  labels:
    app.kubernetes.io/name: konsul-server
    app.kubernetes.io/component: server
    app.kubernetes.io/part-of: konsul-mesh
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: kustomize
  annotations:
    # Create these before the first start and keep them out of version control.
    konsul.io/expects-secrets: konsul-join,konsul-kek,konsul-management-token
spec:
  replicas: 3
  serviceName: konsul-server-peers
  # No server is ready without a quorum, so all must start together. Updates still roll one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app.kubernetes.io/name: konsul-server
      app.kubernetes.io/component: server
  template:
    metadata:
      labels:
        app.kubernetes.io/name: konsul-server
        app.kubernetes.io/component: server
        app.kubernetes.io/part-of: konsul-mesh
        app.kubernetes.io/version: "0.6.0"
        app.kubernetes.io/managed-by: kustomize
    spec:
      serviceAccountName: konsul-server
      automountServiceAccountToken: false
      # On SIGTERM a server transfers leadership, drains requests (--drain-timeout) and closes its log.
      terminationGracePeriodSeconds: 45
      # Variables such as KONSUL_SERVER_PORT would be taken for options.
      enableServiceLinks: false
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: konsul-server
              app.kubernetes.io/component: server
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654
        runAsGroup: 1654
        fsGroup: 1654
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: konsul-server
          image: konsul-mesh/konsul-server:0.6.0
          args:
            - --config=/etc/konsul/konsul-server.yaml
            - --node-id=$(POD_NAME)
            - --bootstrap-expect=3
            - --retry-join=konsul-server-0.konsul-server-peers.konsul-system.svc:7000,konsul-server-1.konsul-server-peers.konsul-system.svc:7000,konsul-server-2.konsul-server-peers.konsul-system.svc:7000
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: KONSUL_CA_KEK_FILE
              value: /var/run/konsul/kek/kek
            # Authenticates servers to each other until they have mesh certificates.
            - name: KONSUL_JOIN_TOKEN
              valueFrom:
                secretKeyRef:
                  name: konsul-join
                  key: token
            - name: KONSUL_INITIAL_MANAGEMENT_TOKEN
              valueFrom:
                secretKeyRef:
                  name: konsul-management-token
                  key: token
            # For konsulctl under kubectl exec. The server would warn about KONSUL_TOKEN.
            - name: CONSUL_HTTP_TOKEN
              valueFrom:
                secretKeyRef:
                  name: konsul-management-token
                  key: token
            # The address in the cluster's primary IP family.
            - name: KONSUL_ADVERTISE_ADDR
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
          ports:
            - name: http
              containerPort: 8500
            - name: grpc
              containerPort: 8503
            - name: dns-udp
              containerPort: 8600
              protocol: UDP
            - name: dns-tcp
              containerPort: 8600
            - name: raft
              containerPort: 7000
          startupProbe:
            httpGet:
              path: /health/live
              scheme: HTTP
              port: http
            periodSeconds: 1
            timeoutSeconds: 3
            failureThreshold: 120
          livenessProbe:
            httpGet:
              path: /health/live
              scheme: HTTP
              port: http
            periodSeconds: 10
            timeoutSeconds: 3
          readinessProbe:
            httpGet:
              path: /health/ready
              scheme: HTTP
              port: http
            periodSeconds: 2
            timeoutSeconds: 2
          lifecycle:
            preStop:
              # Lets endpoint removal reach every node; new connections are refused after SIGTERM.
              sleep:
                seconds: 5
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            limits:
              memory: 512Mi
            requests:
              cpu: 250m
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
          volumeMounts:
            - name: data
              mountPath: /var/lib/konsul
            - name: config
              mountPath: /etc/konsul
              readOnly: true
            - name: kek
              mountPath: /var/run/konsul/kek
              readOnly: true
            - name: tmp
              mountPath: /tmp
      volumes:
        - name: config
          configMap:
            name: konsul-server
        - name: kek
          secret:
            secretName: konsul-kek
            # 0440, in decimal because YAML versions differ on octal
            defaultMode: 288
        - name: tmp
          emptyDir:
            medium: Memory
            sizeLimit: 16Mi
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes:
          - ReadWriteOnce
        resources:
          requests:
            storage: 4Gi

# Ingress only through the sidecar and to web's own port. The admin port is unauthenticated, so only metrics scrapers may reach it.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: sidecars
  labels:
    app.kubernetes.io/name: sidecars
    app.kubernetes.io/component: policy
    app.kubernetes.io/part-of: mesh-sample
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: kustomize
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/component: app
  policyTypes:
    - Ingress
  ingress:
    - from:
        - namespaceSelector:
            matchLabels:
              konsul.io/mesh-enabled: "true"
      ports:
        - port: mesh-inbound
    - from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: monitoring
      ports:
        - port: mesh-admin
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: web
  labels:
    app.kubernetes.io/name: web
    app.kubernetes.io/component: policy
    app.kubernetes.io/part-of: mesh-sample
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/managed-by: kustomize
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: web
      app.kubernetes.io/component: app
  policyTypes:
    - Ingress
  ingress:
    - ports:
        - port: http

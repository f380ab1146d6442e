# For nodes-scenario.sh: the ingress gateway's route to api.
apiVersion: konsul.io/v1alpha1
kind: ServiceDefaults
metadata: {name: api, namespace: shop}
spec: {protocol: http}
---
apiVersion: konsul.io/v1alpha1
kind: IngressGateway
metadata: {name: ingress-gateway, namespace: konsul-system}
spec:
  listeners:
    - port: 8080
      protocol: http
      services: [{name: api, namespace: shop, hosts: [konsul-ingress-gateway.konsul-system.svc.cluster.local]}]

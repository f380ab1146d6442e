# web -> api through their sidecars. The base must run. ../README.md creates their Secrets, and allows the call.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: mesh-sample
resources:
  - namespace.yaml
  - api.yaml
  - web.yaml
  - networkpolicy.yaml

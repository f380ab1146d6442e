# One server for development; it needs no join token.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base
patches:
  - target:
      kind: StatefulSet
      name: konsul-server
    patch: |-
      - op: replace
        path: /metadata/annotations/konsul.io~1expects-secrets
        value: konsul-kek,konsul-management-token
      - op: replace
        path: /spec/replicas
        value: 1
      - op: remove
        path: /spec/template/spec/containers/0/args/3
      - op: replace
        path: /spec/template/spec/containers/0/args/2
        value: --bootstrap-expect=1
      - op: remove
        path: /spec/template/spec/containers/0/env/2

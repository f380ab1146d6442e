# Generated from the config entry types by CrdTests. To update it, run the test with KONSUL_UPDATE_GOLDEN=1.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: proxydefaults.konsul.io
spec:
  group: konsul.io
  scope: Namespaced
  names:
    kind: ProxyDefaults
    plural: proxydefaults
    shortNames: [proxy-defaults, kpd]
    categories: [konsul]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns:
        - {name: Synced, type: string, jsonPath: '.status.conditions[?(@.type=="Synced")].status'}
        - {name: Reason, type: string, jsonPath: '.status.conditions[?(@.type=="Synced")].reason'}
        - {name: Guard, type: string, jsonPath: '.status.conditions[?(@.type=="Guarded")].reason'}
        - {name: Message, type: string, priority: 1, jsonPath: '.status.conditions[?(@.type=="Synced")].message'}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          description: Defaults for all proxies. Its name is global. It must be in the namespace of the Konsul Mesh release.
          type: object
          properties:
            spec:
              type: object
              properties:
                config:
                  description: Proxy settings by name, such as protocol.
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                mode:
                  description: How outbound traffic reaches the sidecar.
                  type: string
                  enum: [direct, transparent, ""]
                transparentProxy:
                  description: Settings for captured outbound traffic.
                  type: object
                  properties:
                    outboundListenerPort: {type: integer}
                    dialedDirectly: {type: boolean}
                mutualTLSMode:
                  description: Whether plaintext from outside the mesh is also accepted.
                  type: string
                  enum: [strict, permissive, ""]
                meshGateway:
                  description: Which mesh gateway carries calls to other datacenters.
                  type: object
                  properties:
                    mode: {type: string, enum: [none, local, remote, ""]}
                expose:
                  description: HTTP paths that are reachable without mutual TLS.
                  type: object
                  properties:
                    checks: {type: boolean}
                    paths:
                      type: array
                      items:
                        type: object
                        properties:
                          listenerPort: {type: integer}
                          path: {type: string}
                          localPathPort: {type: integer}
                          protocol: {type: string, enum: [http, http2, ""]}
                          parsedFromCheck: {type: boolean}
                concurrencyLimit:
                  description: The requests that an instance works on at once, as a number, auto or none.
                  x-kubernetes-int-or-string: true
                accessLogs:
                  description: Where and in which format proxies log requests.
                  type: object
                  properties:
                    enabled: {type: boolean}
                    disableListenerLogs: {type: boolean}
                    type: {type: string, enum: [stdout, stderr, file, ""]}
                    path: {type: string}
                    jsonFormat: {type: string}
                    textFormat: {type: string}
                envoyExtensions:
                  description: Only builtin/ext-authz runs. Other extensions that would affect traffic are refused.
                  type: array
                  items:
                    type: object
                    properties:
                      name: {type: string}
                      required: {type: boolean}
                      arguments: {type: object, x-kubernetes-preserve-unknown-fields: true}
                      consulVersion: {type: string}
                      envoyVersion: {type: string}
                failoverPolicy:
                  description: The default order of failover targets.
                  type: object
                  properties:
                    mode: {type: string, enum: [sequential, order-by-locality, ""]}
                    regions: {type: array, items: {type: string}}
                prioritizeByLocality:
                  description: Whether callers prefer instances in their own zone.
                  type: object
                  properties:
                    mode: {type: string, enum: [none, failover, ""]}
            status:
              type: object
              default: {observedGeneration: -1}
              properties:
                observedGeneration: {type: integer, format: int64}
                conditions:
                  description: Accepted means valid and the owner of its entry, Synced stored, and Ready also past any guard.
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status]
                    properties:
                      type: {type: string}
                      status: {type: string, enum: ["True", "False", Unknown]}
                      reason: {type: string}
                      message: {type: string}
                      observedGeneration: {type: integer, format: int64}
                      lastTransitionTime: {type: string, format: date-time}

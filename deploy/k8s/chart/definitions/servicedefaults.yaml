# Generated from the config entry types by CrdTests. To update it, run the test with KONSUL_UPDATE_GOLDEN=1.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: servicedefaults.konsul.io
spec:
  group: konsul.io
  scope: Namespaced
  names:
    kind: ServiceDefaults
    plural: servicedefaults
    shortNames: [service-defaults, ksd]
    categories: [konsul]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns:
        - {name: Protocol, type: string, jsonPath: .spec.protocol}
        - {name: Synced, type: string, jsonPath: '.status.conditions[?(@.type=="Synced")].status'}
        - {name: Reason, type: string, jsonPath: '.status.conditions[?(@.type=="Synced")].reason'}
        - {name: Guard, type: string, jsonPath: '.status.conditions[?(@.type=="Guarded")].reason'}
        - {name: Message, type: string, priority: 1, jsonPath: '.status.conditions[?(@.type=="Synced")].message'}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          description: The protocol and proxy settings of a service.
          type: object
          properties:
            spec:
              type: object
              properties:
                name:
                  description: The service, if it differs from metadata.name, such as api_admin for the port admin of Service api.
                  type: string
                namespace:
                  description: The service's namespace. Only a resource in the namespace of the release may name another than its own.
                  type: string
                protocol:
                  description: The service's protocol. Routing and HTTP permissions need http, http2 or grpc.
                  type: string
                  enum: [tcp, http, http2, grpc, ""]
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
                externalSNI:
                  description: The TLS server name to send instead of the mesh's own.
                  type: string
                upstreamConfig:
                  description: How the service calls other services.
                  type: object
                  properties:
                    defaults:
                      type: object
                      properties:
                        name: {type: string}
                        peer: {type: string}
                        envoyListenerJSON: {type: string}
                        envoyClusterJSON: {type: string}
                        protocol: {type: string, enum: [tcp, http, http2, grpc, ""]}
                        connectTimeoutMs: {type: integer}
                        limits:
                          type: object
                          properties:
                            maxConnections: {type: integer}
                            maxPendingRequests: {type: integer}
                            maxConcurrentRequests: {type: integer}
                            adaptiveConcurrency: {type: boolean}
                        passiveHealthCheck:
                          type: object
                          properties:
                            interval: {type: string}
                            maxFailures: {type: integer}
                            enforcingConsecutive5xx: {type: integer}
                            maxEjectionPercent: {type: integer}
                            baseEjectionTime: {type: string}
                            maxGatewayFailures: {type: integer}
                            failurePercent: {type: integer}
                            minSuccessPercent: {type: integer}
                        healthCheck:
                          type: object
                          properties:
                            type: {type: string, enum: [http, grpc, tcp, ""]}
                            path: {type: string}
                            service: {type: string}
                            interval: {type: string}
                            timeout: {type: string}
                            healthyThreshold: {type: integer}
                            unhealthyThreshold: {type: integer}
                        meshGateway:
                          type: object
                          properties:
                            mode: {type: string, enum: [none, local, remote, ""]}
                        balanceOutboundConnections: {type: string, enum: [exact_balance, ""]}
                        namespace: {type: string}
                        partition: {type: string}
                        peer: {type: string}
                    overrides:
                      type: array
                      items:
                        type: object
                        properties:
                          name: {type: string}
                          peer: {type: string}
                          envoyListenerJSON: {type: string}
                          envoyClusterJSON: {type: string}
                          protocol: {type: string, enum: [tcp, http, http2, grpc, ""]}
                          connectTimeoutMs: {type: integer}
                          limits:
                            type: object
                            properties:
                              maxConnections: {type: integer}
                              maxPendingRequests: {type: integer}
                              maxConcurrentRequests: {type: integer}
                              adaptiveConcurrency: {type: boolean}
                          passiveHealthCheck:
                            type: object
                            properties:
                              interval: {type: string}
                              maxFailures: {type: integer}
                              enforcingConsecutive5xx: {type: integer}
                              maxEjectionPercent: {type: integer}
                              baseEjectionTime: {type: string}
                              maxGatewayFailures: {type: integer}
                              failurePercent: {type: integer}
                              minSuccessPercent: {type: integer}
                          healthCheck:
                            type: object
                            properties:
                              type: {type: string, enum: [http, grpc, tcp, ""]}
                              path: {type: string}
                              service: {type: string}
                              interval: {type: string}
                              timeout: {type: string}
                              healthyThreshold: {type: integer}
                              unhealthyThreshold: {type: integer}
                          meshGateway:
                            type: object
                            properties:
                              mode: {type: string, enum: [none, local, remote, ""]}
                          balanceOutboundConnections: {type: string, enum: [exact_balance, ""]}
                          namespace: {type: string}
                          partition: {type: string}
                          peer: {type: string}
                destination:
                  description: Hosts outside the mesh, reached through a terminating gateway that links this name.
                  type: object
                  properties:
                    addresses: {type: array, items: {type: string}}
                    port: {type: integer}
                maxInboundConnections:
                  description: The most concurrent inbound connections per instance. The default is unlimited.
                  type: integer
                localConnectTimeoutMs:
                  description: The timeout for connecting to the application. The default is 5000.
                  type: integer
                localRequestTimeoutMs:
                  description: The timeout for a request to the application. The default is none.
                  type: integer
                concurrencyLimit:
                  description: The requests that an instance works on at once, as a number, auto or none.
                  x-kubernetes-int-or-string: true
                callerPriority:
                  description: The callers whose waiting requests go first, in that order.
                  type: array
                  items: {type: string}
                balanceInboundConnections:
                  description: Has no effect.
                  type: string
                  enum: [exact_balance, ""]
                rateLimits:
                  description: Rate limits for each instance. RateLimit shares a limit between instances.
                  type: object
                  properties:
                    instanceLevel:
                      type: object
                      properties:
                        requestsPerSecond: {type: integer}
                        requestsMaxBurst: {type: integer}
                        routes:
                          type: array
                          items:
                            type: object
                            properties:
                              pathExact: {type: string}
                              pathPrefix: {type: string}
                              pathRegex: {type: string}
                              requestsPerSecond: {type: integer}
                              requestsMaxBurst: {type: integer}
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

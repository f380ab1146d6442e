apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: routefilters.konsul.io
spec:
  group: konsul.io
  scope: Namespaced
  names: {kind: RouteFilter, listKind: RouteFilterList, plural: routefilters, singular: routefilter}
  versions:
    - name: v1alpha1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          description: >-
            Settings for the rules of a Gateway's routes that name it in an ExtensionRef filter.
            The routes must be in its namespace, and their status reports its mistakes.
          type: object
          required: [spec]
          properties:
            apiVersion: {type: string}
            kind: {type: string}
            metadata: {type: object}
            spec:
              type: object
              minProperties: 1
              properties:
                allowedSources:
                  description: The addresses and CIDR ranges of the clients to admit. Others get 403.
                  type: array
                  minItems: 1
                  maxItems: 1000
                  items: {type: string}
                maxRequestBytes:
                  description: The size limit of a request body. A larger one gets 413, and 0 means no limit.
                  type: integer
                  format: int64
                  minimum: 0
                compress:
                  description: Whether text responses are compressed with gzip for the clients that accept it.
                  type: boolean
                regexRewrite:
                  description: Makes a new path from parts of the old one.
                  type: object
                  required: [pattern, substitution]
                  properties:
                    pattern:
                      description: A regular expression in RE2's syntax. A path that it does not match whole stays as it is.
                      type: string
                      maxLength: 1024
                    substitution:
                      description: The new escaped path, in which $1 to $9 stand for the pattern's groups.
                      type: string
                      maxLength: 1024
                regexPriority:
                  description: Ranks the rule among those whose path is a regular expression. The greater one wins, and the default is 0.
                  type: integer
                  minimum: 0
                  maximum: 9999
                idleTimeout:
                  description: Ends a request that carries no data in either direction for this long, such as 1h. The default is 5m.
                  type: string
                basicAuth:
                  description: Requires a user name and a password. Other requests get 401.
                  type: object
                  required: [secretRef]
                  properties:
                    secretRef:
                      description: A Secret in this namespace, and its key that holds an htpasswd file.
                      type: object
                      required: [name]
                      properties:
                        name: {type: string, maxLength: 253}
                        key: {type: string, maxLength: 253, default: auth}
                    realm:
                      description: The name of the protected area. The default is Restricted.
                      type: string
                      maxLength: 256
                externalAuth:
                  description: A Service that allows or denies each request by Envoy's protocol for external authorization.
                  type: object
                  required: [backendRef]
                  properties:
                    protocol: {type: string, enum: [HTTP, GRPC], default: HTTP}
                    backendRef:
                      description: The Service. One in another namespace needs a ReferenceGrant for the kind of route.
                      type: object
                      required: [name, port]
                      properties:
                        name: {type: string}
                        namespace: {type: string}
                        port: {type: integer, minimum: 1, maximum: 65535}
                    http:
                      type: object
                      properties:
                        path:
                          description: Goes in front of the request's path.
                          type: string
                        allowedHeaders:
                          description: The request headers that a check has besides Host and Authorization.
                          type: array
                          maxItems: 64
                          items: {type: string}
                        allowedResponseHeaders:
                          description: The headers that the Service may set for the app. A client's own are removed.
                          type: array
                          maxItems: 64
                          items: {type: string}
                    forwardBody:
                      type: object
                      properties:
                        maxSize:
                          description: Sends a request body of up to this many bytes too. A larger one gets 413.
                          type: integer
                          minimum: 0
                          maximum: 1048576
                    timeout:
                      description: The time limit of a check, such as 2s. The default is 5s.
                      type: string

namespace Konsul.Mesh.Kubernetes.Tests.Resources;

/// <summary>The hand-written parts of the CRDs.</summary>
internal static class CrdText
{
    private const string Release = "It must be in the namespace of the Konsul Mesh release.";
    private const string Expose = """{"Expose": {"Paths": [{"Path": "/a", "ListenerPort": 1, "LocalPathPort": 2}]}}""";

    public static readonly Dictionary<string, Kind> Kinds = new()
    {
        ["ExportedServices"] = new(
            "exported-services", $"The services that peers may call. Its name is default. {Release}"),
        ["IngressGateway"] = new("ingress-gateway, kig", $"The listeners of an ingress gateway. {Release}")
        {
            Samples = ["""{"Listeners": [{"Port": 1, "Services": [{"Name": "a"}]}]}"""],
        },
        ["JWTProvider"] = new("jwt-provider", $"An issuer of JSON Web Tokens. {Release}")
        {
            Column = ("Issuer", ".spec.issuer"),
            Samples = ["""{"Audiences": ["app"], "JSONWebKeySet": {"Remote": {"URI": "https://example.com"}}}"""],
        },
        ["Mesh"] = new("kmesh", $"Settings of the whole mesh. Its name is mesh. {Release}"),
        ["ProxyDefaults"] = new("proxy-defaults, kpd", $"Defaults for all proxies. Its name is global. {Release}") { Samples = [Expose] },
        ["RateLimit"] = new("rate-limit, krl", "Rate limits shared by all instances of a service.")
        {
            Samples = ["""{"Limits": [{"Name": "a", "Limit": 1, "Window": "1s"}]}"""],
        },
        ["ServiceDefaults"] = new("service-defaults, ksd", "The protocol and proxy settings of a service.")
        {
            Column = ("Protocol", ".spec.protocol"),
            Samples = [Expose, """{"UpstreamConfig": {"Overrides": [{"Name": "a"}]}}"""],
        },
        ["ServiceIntentions"] = new("service-intentions, intentions, ksi", "The services that may call a destination.")
        {
            Column = ("Destination", ".spec.destination.name"),
            Samples = ["""{"Sources": [{"Name": "a"}]}"""],
        },
        ["ServiceResolver"] = new("service-resolver, kres", "The subsets, failover and load balancing of a service.")
        {
            Samples = ["""{"Failover": {"*": {"Service": "a"}}}""", """{"LoadBalancer": {"Policy": "maglev"}}"""],
        },
        ["ServiceRouter"] = new("service-router, ksr", "Routes the HTTP requests to a service."),
        ["ServiceSplitter"] = new("service-splitter, kss", "Splits the requests to a service by weight."),
        ["TerminatingGateway"] = new("terminating-gateway, ktg", $"The external services behind a terminating gateway. {Release}"),
    };

    /// <summary>By KIND.FIELD, or by FIELD for all kinds.</summary>
    private static readonly Dictionary<string, string> Fields = new()
    {
        ["accessLogs"] = "Where and in which format proxies log requests.",
        ["allowEnablingPermissiveMutualTLS"] = "Allows mutualTLSMode permissive in ServiceDefaults and ProxyDefaults.",
        ["audiences"] = "The accepted values of the aud claim.",
        ["balanceInboundConnections"] = "Has no effect.",
        ["cacheConfig"] = "The cache of verified tokens.",
        ["callerPriority"] = "The callers whose waiting requests go first, in that order.",
        ["clockSkewSeconds"] = "The tolerance for a token's times. The default is 30.",
        ["concurrencyLimit"] = "The requests that an instance works on at once, as a number, auto or none.",
        ["config"] = "Proxy settings by name, such as protocol.",
        ["connectTimeout"] = "The connect timeout. The default is 5s.",
        ["defaults"] = "Connection limits and outlier detection for all services.",
        ["defaultSubset"] = "The subset for requests that name none.",
        ["envoyExtensions"] = "Only builtin/ext-authz runs. Other extensions that would affect traffic are refused.",
        ["expose"] = "HTTP paths that are reachable without mutual TLS.",
        ["ExportedServices.services"] = "The services and their consumers.",
        ["externalSNI"] = "The TLS server name to send instead of the mesh's own.",
        ["failover"] = "Where requests go when no instance is healthy, by subset or * for all.",
        ["failoverPolicy"] = "The default order of failover targets.",
        ["forwarding"] = "Passes a verified token's payload to the application in a header.",
        ["http"] = "How sidecars normalize inbound HTTP requests.",
        ["IngressGateway.tls"] = "TLS settings for all listeners.",
        ["issuer"] = "The required value of the iss claim.",
        ["jsonWebKeySet"] = "The keys that verify tokens.",
        ["jwt"] = "The token that every request must carry.",
        ["limits"] = "The limits. A request must pass all that match it.",
        ["listeners"] = "The ports and the services behind them.",
        ["loadBalancer"] = "How callers choose an instance.",
        ["localConnectTimeoutMs"] = "The timeout for connecting to the application. The default is 5000.",
        ["localRequestTimeoutMs"] = "The timeout for a request to the application. The default is none.",
        ["locations"] = "Where requests carry the token. The default is the Authorization header, then the access_token parameter.",
        ["maxInboundConnections"] = "The most concurrent inbound connections per instance. The default is unlimited.",
        ["Mesh.tls"] = "TLS versions between proxies, which always use TLS 1.3.",
        ["meshGateway"] = "Which mesh gateway carries calls to other datacenters.",
        ["mode"] = "How outbound traffic reaches the sidecar.",
        ["mutualTLSMode"] = "Whether plaintext from outside the mesh is also accepted.",
        ["name"] = "The service, if it differs from metadata.name, such as api_admin for the port admin of Service api.",
        ["namespace"] = "The service's namespace. Only a resource in the namespace of the release may name another than its own.",
        ["peering"] = "How peers reach the servers.",
        ["prioritizeByLocality"] = "Whether callers prefer instances in their own zone.",
        ["protocol"] = "The service's protocol. Routing and HTTP permissions need http, http2 or grpc.",
        ["rateLimits"] = "Rate limits for each instance. RateLimit shares a limit between instances.",
        ["redirect"] = "Another service, subset or datacenter that takes all requests.",
        ["requestTimeout"] = "The timeout for a whole request. The default is none.",
        ["routes"] = "The first matching route applies. Other requests go to the service itself.",
        ["ServiceDefaults.destination"] = "Hosts outside the mesh, reached through a terminating gateway that links this name.",
        ["ServiceIntentions.destination"] = "The identity of the called pods, or * for all in the namespace.",
        ["sources"] = "The callers. A source without a namespace is in the destination's.",
        ["splits"] = "The destinations. Their weights must add up to 100.",
        ["subsets"] = "Named sets of instances, selected by filters.",
        ["TerminatingGateway.services"] = "The external services and their TLS settings.",
        ["transparentProxy"] = "Settings for captured outbound traffic.",
        ["upstreamConfig"] = "How the service calls other services.",
        ["validateClusters"] = "Has no effect.",
    };

    public static string Field(string kind, string name) => Fields.GetValueOrDefault($"{kind}.{name}") ?? Fields[name];

    internal sealed record Kind(string ShortNames, string Description)
    {
        public (string Name, string Path)? Column { get; init; }

        /// <summary>Parts of entries that get the Model's rules as far as the enums in nested objects.</summary>
        public string[] Samples { get; init; } = [];
    }
}

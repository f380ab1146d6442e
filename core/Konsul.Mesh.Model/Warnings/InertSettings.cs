using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Headers;

namespace Konsul.Mesh.Model.Warnings;

/// <summary>Says why a setting of one entry has no effect.</summary>
internal sealed class InertSettings(ConfigEntry entry, IConfigEntrySet entries)
{
    private const string NoEnvoy = "the proxies are not Envoy";

    private ILookup<string, IngressService> IngressServices =>
        field ??= ((IngressGateway)entry).Listeners.SelectMany(l => l.Services).ToLookup(s => s.Name);

    private HashSet<object> UnreachableRoutes => field ??= new(
        ((ServiceRouter)entry).Routes.SkipWhile(route => !MatchesAll(route.Match?.Http)).Skip(1), ReferenceEqualityComparer.Instance);

    private bool IsGateway =>
        entries.OfKind(AttachedListeners.KindWord).Any(e => ((AttachedListeners)e).Parent?.Service == entry.Name)
        || (entries.Find(IngressGateway.KindWord, entry.Name) ?? entries.Find(TerminatingGateway.KindWord, entry.Name)) is not null;

    /// <returns>Null if it takes effect.</returns>
    public string? Reason(Setting setting) =>
        Unimplemented(setting) ?? ByOtherField(setting) ?? ByProtocol(setting) ?? ByProxyKind(setting)
        ?? (entry is IngressGateway gateway ? ByListener(gateway, setting) : null);

    private static string? Unimplemented(Setting s) => (s.Owner, s.Name) switch
    {
        (ServiceConsumer, "Peer") when PeeredName.CheckPeer((string)s.Value) is { } reason => $"the name of a peering {reason}",
        (UpstreamSettings { Name: "" }, "Peer") => "it applies only to Overrides",
        (UpstreamSettings { Peer: not "", MeshGateway.Mode: "none" }, "MeshGateway") => "calls to a peer always use its mesh gateways",
        (MeshTlsDirection, "CipherSuites") or (MeshTlsDirection { TlsMinVersion: "TLSv1_0" or "TLSv1_1" or "TLSv1_2" }, "TLSMinVersion") =>
            "mesh traffic always uses TLS 1.3",
        (GatewayTls { TlsMinVersion: "TLSv1_0" or "TLSv1_1" }, "TLSMinVersion") => "the lowest version is TLSv1_2",
        (ExposeConfig, "Checks") => "health checks connect to their targets directly",
        (FailoverPolicy { Mode: not "sequential" }, "Mode") or (FailoverPolicy, "Regions") => "targets are tried in the listed order",
        (JwksRetryPolicy, "NumRetries") => "a failed download is retried until it succeeds",
        (JwksCluster, "ConnectTimeout") => "RequestTimeoutMs limits the whole download",
        (ServiceDefaults, "BalanceInboundConnections") or (UpstreamSettings, "BalanceOutboundConnections")
            or (MeshConfig, "ValidateClusters") or (AccessLogsConfig, "DisableListenerLogs") or (RemoteKeySet, "FetchAsynchronously")
            or (JwksCluster, "DiscoveryType") => NoEnvoy,
        (EnvoyExtension, "ConsulVersion" or "EnvoyVersion") => "the extension runs on every version",
        _ when s.Value is EnvoyExtension { Name: not ExternalCheck.ExtensionName } => NoEnvoy,
        _ when s is { Parent.Name: "RetryOn", Value: "envoy-ratelimited" } => NoEnvoy,
        _ when s.Parent is { Owner: ProxyDefaults, Name: "Config" } && ProxyConfigRules.IsIgnored(s.Name) => "only Consul reads it",
        _ when s.Parent is { Owner: HeaderModifiers or ServiceRouteResponse }
            && !HeaderModifiers.IsEditable(s.Name.Length > 0 ? s.Name : (string)s.Value) => "the proxy manages this header itself",
        _ => null,
    };

    private string? ByOtherField(Setting s) => (s.Owner, s.Name) switch
    {
        (ExportedService exported, "Name") when entries.Defaults(exported.Name)?.Destination is not null =>
            "a Destination cannot be exported",
        (AccessLogsConfig { Enabled: false }, _) => "AccessLogs.Enabled is not set",
        (ServiceDefaults, "CallerPriority") when entries.ConcurrencyLimitOf(entry.Name) is "" or ConcurrencyRules.None =>
            "ConcurrencyLimit is not set, so no request waits unless a sidecar has --max-app-connections",
        (ServiceDefaults { ExternalSni.Length: > 0 }, "MeshGateway") => "mesh gateways cannot route an ExternalSNI",
        (TransparentProxyConfig, "OutboundListenerPort") when entry is ServiceDefaults { Mode: "direct" } => "Mode is direct",
        (ServiceDefaults { Mode: "direct", MutualTlsMode: "permissive" }, "MutualTLSMode") => "Mode is direct",
        (MeshTransparentProxy { MeshDestinationsOnly: true }, "MeshDestinationsOnlyNamespaces") =>
            "MeshDestinationsOnly applies to every namespace",
        (ServiceResolver, "Subsets") when entries.Defaults(entry.Name)?.Destination is not null => "a Destination has no instances",
        (InstanceRateLimit { RequestsPerSecond: 0 }, "RequestsMaxBurst") => "RequestsPerSecond is not set",
        (UpstreamHealthCheck { Type: not "grpc" }, "Service") => "Type is not grpc",
        (UpstreamHealthCheck { Type: not "http" }, "Path") => "Type is not http",
        (ServiceResolver { Redirect.Service: { Length: > 0 } target },
            "ConnectTimeout" or "RequestTimeout" or "LoadBalancer" or "PrioritizeByLocality") when target != entry.Name =>
            $"after the Redirect, the resolver of {target} applies",
        (LoadBalancer { Policy: "ring_hash" or "maglev", HashPolicies.IsEmpty: true }, "Policy") =>
            "without HashPolicies, instances are picked at random",
        (LoadBalancer { Policy: "ring_hash" or "maglev" }, "SlowStart") => "Policy is hash-based",
        (LoadBalancer { PanicPercent: > 0 }, "PanicPercent") when ((ServiceResolver)entry).Failover.ContainsKey("*") =>
            "with Failover, panic mode starts only when no instance is healthy",
        (CookieConfig { Session: false, Ttl.Ticks: 0 }, "Path") => "the cookie is set only with TTL or Session",
        (ServiceRouteHttpMatch { PathExact: "", PathPrefix: "", PathRegex: "" }, "CaseInsensitive") => "it applies only to a path match",
        (HeaderMatch { Regex.Length: > 0 }, "IgnoreCase") => "it does not apply to Regex; start the pattern with (?i)",
        (HeaderMatch { Present: true }, "IgnoreCase") => "Present compares no value",
        (ServiceRouteDestination { RequestTimeout.Ticks: > 0 } route, "PerTryTimeout" or "HedgeDelay" or "RetryBackoff")
            when (TimeSpan)s.Value > route.RequestTimeout => "RequestTimeout is shorter",
        (GatewayTls { ClientCaFile: "" } or GatewayListener { ClientCaFile: "" }, "AllowUnverifiedClients") => "ClientCAFile is not set",
        (RouteAuthorizer { Protocol: "grpc" }, "PathPrefix" or "AllowedHeaders") => "Protocol is grpc",
        (CorsPolicy { AllowOrigins.IsEmpty: true }, _) => "AllowOrigins is not set",
        (CorsPolicy { AllowCredentials: true, ExposeHeaders: ["*"] }, "ExposeHeaders") => "browsers ignore * with AllowCredentials",
        (RateLimitRule { Mode: "sliding-log" }, "Burst") => "Mode is sliding-log",
        (RateLimitRule { Mode: "local" }, "OnBackendFailure") => "Mode is local",
        (RateLimitRule { Key.IsEmpty: true }, "MaxKeys") => "Key is not set",
        (JwksCluster, "TLSCertificates") when s.Within<RemoteKeySet>()!.Uri.StartsWith("http:", StringComparison.OrdinalIgnoreCase) =>
            "URI is not https",
        _ when s.Value is InstanceRouteLimit { RequestsPerSecond: 0 } => "RequestsPerSecond is not set",
        _ when s.Value is ExposePath { ListenerPort: 0 } => "ListenerPort is not set",
        _ when entry is ServiceRouter && UnreachableRoutes.Contains(s.Value) => "an earlier route matches every request",
        _ => null,
    };

    private string? ByProtocol(Setting s) => (s.Owner, s.Name) switch
    {
        (ServiceDefaults, "LocalRequestTimeoutMs" or "RateLimits") or (ServiceResolver, "RequestTimeout")
            or (ServiceDefaults { ConcurrencyLimit: not ConcurrencyRules.None }, "ConcurrencyLimit" or "CallerPriority")
            or (LinkedService, "DisableAutoHostRewrite") or (IngressService, "RequestHeaders" or "ResponseHeaders")
            or (PassiveHealthCheck, "MaxGatewayFailures") or (EdgePolicy, "MaxRequestBytes" or "Compress")
            or (AttachedRule { Route: not { Response: not null } and not { Fault: not null } }, "Route")
            or (ConnectionLimits or IngressService or IngressServiceDefaults,
                "MaxPendingRequests" or "MaxConcurrentRequests" or "AdaptiveConcurrency")
            when Speaks(s, "tcp") => "it applies to requests, but the protocol is tcp",
        (ConnectionLimits or IngressService or IngressServiceDefaults, "MaxConnections") when Speaks(s, "grpc") =>
            "gRPC calls share their connections; use MaxConcurrentRequests",
        (ServiceRouteDestination, "HedgeDelay") when Speaks(s, "grpc") => "gRPC calls are never hedged",
        (ServiceRouteDestination, "RetryOnStatusCodes") when Speaks(s, "grpc") => "gRPC errors have the HTTP status 200; use RetryOn",
        _ => s.Value switch
        {
            HashPolicy { SourceIp: false } when Speaks(s, "tcp") => "the protocol is tcp; use SourceIP",
            RateLimitRule { Unit: "" or "requests" } limit when Speaks(s, "tcp") =>
                $"the limit {limit.Name} counts requests, but the protocol is tcp; set Unit to connections",
            RateLimitRule { Unit: "connections" or "bytes" } limit when Speaks(s, "http", "http2", "grpc") =>
                $"the limit {limit.Name} counts {limit.Unit}, which needs the protocol tcp",
            _ => null,
        },
    };

    private string? ByProxyKind(Setting s) => (s.Owner, s.Name) switch
    {
        (ServiceDefaults, "MaxInboundConnections" or "LocalConnectTimeoutMs" or "LocalRequestTimeoutMs" or "Expose")
            or (ServiceDefaults { ConcurrencyLimit: not ConcurrencyRules.None }, "ConcurrencyLimit" or "CallerPriority")
            or (ServiceDefaults { MutualTlsMode: "permissive" }, "MutualTLSMode") or (ServiceDefaults { Mode: "transparent" }, "Mode") =>
            IsGateway ? $"it applies to sidecars, and {entry.Name} is a gateway"
            : IsExternal(entry.Name) ? $"it applies to sidecars, and {entry.Name} is behind a terminating gateway"
            : null,
        (ServiceRouteDestination route, "HedgeDelay") when IsExternal(route.Service.Length > 0 ? route.Service : entry.Name) =>
            "a terminating gateway does not hedge, so this needs a second gateway instance",
        (UpstreamSettings, "Protocol") when IsGateway => "a gateway uses the protocol of its listener or of the service",
        (UpstreamSettings, "MeshGateway") when entries.Find(TerminatingGateway.KindWord, entry.Name) is not null =>
            "a terminating gateway calls its services directly",
        _ => null,
    };

    private string? ByListener(IngressGateway gateway, Setting s) => (s.Owner, s.Name) switch
    {
        (GatewayTls { Enabled: false } or IngressServiceTls, _) when Listeners(gateway, s).All(l => gateway.TlsOf(l) is null) =>
            "TLS.Enabled is not set, so the listener serves plaintext",
        (GatewayTls, "CipherSuites") when Listeners(gateway, s).All(l => gateway.TlsOf(l) is null or { TlsMinVersion: "TLSv1_3" }) =>
            "TLSMinVersion is TLSv1_3",
        (IngressService service, "MaxConnections" or "MaxPendingRequests" or "MaxConcurrentRequests" or "PassiveHealthCheck")
            when !(s.Parent! with { Value = IngressServices[service.Name].First() }).Children
                .Any(first => first.Name == s.Name && first.Value.Equals(s.Value)) =>
            "a service on several listeners uses the settings of the first",
        _ => null,
    };

    /// <summary>Whether all traffic under the setting is declared to have one of the protocols. An undeclared one is detected.</summary>
    private bool Speaks(Setting s, params string[] protocols) => ProtocolsOf(s).DefaultIfEmpty("").All(p => protocols.Contains(p));

    private IEnumerable<string> ProtocolsOf(Setting s) => entry switch
    {
        IngressGateway gateway => Listeners(gateway, s).Select(l => l.Protocol),
        AttachedRoute route => ListenersOf(route).Select(listener => listener.IsHttp() ? "" : "tcp"),
        RateLimit or ServiceDefaults when entries.Find(IngressGateway.KindWord, entry.Name) is IngressGateway gateway =>
            gateway.Listeners.Select(l => l.Protocol),
        ServiceDefaults defaults when s.Within<UpstreamSettings>() is { } upstream =>
        [
            upstream.Protocol.Length > 0 ? upstream.Protocol
            : defaults.UpstreamConfig!.Defaults is { Protocol.Length: > 0 } common ? common.Protocol
            : Declared(upstream.Peer.Length > 0 ? "" : upstream.Name),
        ],
        _ => [Declared(s.Within<LinkedService>()?.Name ?? entry.Name)],
    };

    private IEnumerable<GatewayListener> ListenersOf(AttachedRoute route) =>
        from attached in entries.OfKind(AttachedListeners.KindWord).Cast<AttachedListeners>()
        where attached.Parent == route.Parent
        from listener in attached.Listeners
        where route.Listeners.Contains(listener.Name)
        select listener;

    private string Declared(string service) => service is "" or [.., '*'] ? "" : entries.DeclaredProtocolOf(service) ?? "";

    private bool IsExternal(string service) =>
        entries.OfKind(TerminatingGateway.KindWord).Cast<TerminatingGateway>().Any(g => g.Services.Any(linked => linked.Name == service));

    private static IEnumerable<IngressListener> Listeners(IngressGateway gateway, Setting s) =>
        s.Within<IngressListener>() is { } own ? [own] : gateway.Listeners;

    private static bool MatchesAll(ServiceRouteHttpMatch? match) => match is null
        or { PathExact: "", PathPrefix: "" or "/", PathRegex: "", Header.IsEmpty: true, QueryParam.IsEmpty: true, Methods.IsEmpty: true };
}

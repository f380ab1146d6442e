using System.Security.Cryptography;
using Google.Protobuf;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Proxy.Xds.V3;

namespace Konsul.Mesh.Proxy.Xds.Translation;

internal static class ListenerTranslator
{
    /// <summary>The route configuration of servers. No service has such a name.</summary>
    public const string InboundRoutes = "konsul:inbound";

    private const string RbacName = "rbac";

    private static Filter Router => new() { Name = "router", TypedConfig = new() { TypeUrl = TypeUrls.Router } };

    /// <param name="name">A client's target, or a server's address after <see cref="Bootstrap.ServerListenerPrefix"/>.</param>
    /// <param name="rules">Null leaves them to <see cref="ServerRoutes"/>, and denies all without those.</param>
    public static Listener Translate(string name, Rbac? rules, TrustDomain domain)
    {
        if (!name.StartsWith(Bootstrap.ServerListenerPrefix, StringComparison.Ordinal)
            || !HostPort.TryParse(name[Bootstrap.ServerListenerPrefix.Length..], out var address))
        {
            var client = new HttpConnectionManager
            {
                Rds = new() { ConfigSource = CoreTypes.Ads, RouteConfigName = name },
                HttpFilters = { Router },
            };
            return new() { Name = name, ApiListener = new() { Config = client.Pack(TypeUrls.ConnectionManager) } };
        }

        var rbac = new RbacFilter { Rules = rules ?? RbacTranslator.Translate(IntentionPolicy.DenyAll, domain) };
        var server = new HttpConnectionManager
        {
            Rds = new() { ConfigSource = CoreTypes.Ads, RouteConfigName = rules is null ? InboundRoutes : GateOf(rules) },
            HttpFilters = { new Filter { Name = RbacName, TypedConfig = rbac.Pack(TypeUrls.Rbac) }, Router },
        };
        var tls = new DownstreamTlsContext { CommonTlsContext = CoreTypes.Tls(peer: "", []), RequireClientCertificate = true };
        var chain = new FilterChain
        {
            Filters = { new Filter { Name = "http", TypedConfig = server.Pack(TypeUrls.ConnectionManager) } },
            TransportSocket = CoreTypes.Socket(tls.Pack(TypeUrls.DownstreamTls)),
        };
        return new() { Name = name, Address = CoreTypes.AddressOf(address.Host, address.Port), FilterChains = { chain } };
    }

    /// <summary>Changed routes apply to open connections, while a changed listener drains them.</summary>
    public static RouteConfiguration ServerRoutes(Rbac rules)
    {
        var (route, rbac) = (ToApp(), new RbacFilter { Rules = rules });
        route.TypedPerFilterConfig[RbacName] = new RbacPerRoute { Rbac = rbac }.Pack(TypeUrls.RbacPerRoute);
        return CoreTypes.Routes(InboundRoutes, [route]);
    }

    /// <summary>The name of the route configuration of a listener that contains these rules.</summary>
    public static string GateOf(Rbac rules) => $"{InboundRoutes}:{Convert.ToHexStringLower(SHA256.HashData(rules.ToByteArray()), 0, 8)}";

    public static bool IsGate(string routesName) => routesName.StartsWith($"{InboundRoutes}:", StringComparison.Ordinal);

    /// <summary>A closed gate fails every call on the connections of its listener.</summary>
    public static RouteConfiguration Gate(string name, bool isOpen) => CoreTypes.Routes(name, isOpen ? [ToApp()] : []);

    private static Route ToApp() => new() { Match = new() { Prefix = "/" }, NonForwardingAction = new() };
}

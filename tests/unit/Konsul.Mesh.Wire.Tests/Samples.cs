using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Google.Protobuf;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Headers;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.V1;
using Cluster = Konsul.Mesh.Model.Snapshots.Cluster;
using Endpoint = Konsul.Mesh.Model.Snapshots.Endpoint;
using Intention = Konsul.Mesh.Model.Intentions.Intention;
using Route = Konsul.Mesh.Model.Snapshots.Route;
using RouteMirror = Konsul.Mesh.Model.Snapshots.RouteMirror;
using RouteRule = Konsul.Mesh.Model.Snapshots.RouteRule;
using RouteShare = Konsul.Mesh.Model.Snapshots.RouteShare;
using RouteTable = Konsul.Mesh.Model.Snapshots.RouteTable;
using TrustBundle = Konsul.Mesh.Model.Identity.TrustBundle;

namespace Konsul.Mesh.Wire.Tests;

/// <summary>Resources of a small mesh, and responses made of them.</summary>
internal static class Samples
{
    public static TrustDomain Domain { get; } = TrustDomain.Parse("11111111-2222-3333-4444-555555555555.konsul");

    public static ProxyNode Node { get; } = new() { ProxyId = "web-sidecar-proxy", Node = "n1" };

    private static byte[] RootDer { get; } = MakeRoot();

    public static TrustBundle Bundle { get; } = new(Domain, [RootDer]);

    public static InboundListener Inbound(int port = 21000) =>
        new() { Address = "0.0.0.0", Port = port, LocalAddress = "127.0.0.1", LocalPort = 8080 };

    public static OutboundListener Upstream(string cluster, int port) => new()
    {
        Name = ResourceNames.Upstream("127.0.0.1", port),
        Address = "127.0.0.1",
        Port = port,
        Cluster = cluster,
    };

    public static Cluster Cluster(string service) => new()
    {
        Name = ResourceNames.Cluster(service, "default", "dc1"),
        Service = service,
        Datacenter = "dc1",
        Sni = ServiceSni.For(service, "default", "dc1", Domain),
        Identity = SpiffeId.ForService(Domain, "default", "dc1", service),
    };

    /// <summary>Uses everything that a table can say; leads from one service to the other and back.</summary>
    public static RouteTable Table(string service, string other)
    {
        var (own, away) = (ResourceNames.Cluster(service, "default", "dc1"), ResourceNames.Cluster(other, "default", "dc1"));
        var edits = new HeaderModifiers { Set = ImmutableSortedDictionary<string, string>.Empty.Add("x-a", "b c"), Remove = ["x-b"] };
        return new RouteTable(own,
        [
            new RouteRule
            {
                Match = new ServiceRouteHttpMatch
                {
                    PathPrefix = "/a",
                    CaseInsensitive = true,
                    Header = [new HeaderMatch { Name = "x", Suffix = "y", IgnoreCase = true, Invert = true }, new HeaderMatch { Name = "z", Present = true }],
                    QueryParam = [new QueryMatch { Name = "q", Regex = "[0-9]+" }],
                    Methods = ["GET"],
                },
                Shares =
                [
                    new RouteShare(away, 1) { RequestTimeout = TimeSpan.FromSeconds(3), RequestHeaders = edits },
                    new RouteShare(own, RouteShare.Whole - 1) { ResponseHeaders = edits },
                ],
                PrefixRewrite = "/b",
                IdleTimeout = TimeSpan.FromMinutes(1),
                Retry = new RetryPolicy { NumRetries = 3, On = ["5xx"], OnStatusCodes = [429], HedgeDelay = TimeSpan.FromMilliseconds(50), PerTryTimeout = TimeSpan.FromSeconds(2) },
                Mirrors =
                [
                    new RouteMirror(away, 0.5) { MaxRequests = 7, MaxBodyBytes = 9, Timeout = TimeSpan.FromSeconds(1) },
                    new RouteMirror(away, 100),
                ],
                Fault = new ServiceRouteFault { DelayPercent = 1, Delay = TimeSpan.FromMilliseconds(5), AbortPercent = 2.5, AbortStatus = 503 },
            },
            new RouteRule { Redirect = new ServiceRouteRedirect { Host = "h", Port = 81, Path = "/p", StatusCode = 301 } },
            new RouteRule { Response = new ServiceRouteResponse { StatusCode = 200, Body = "ok", Headers = edits.Set } },
            new RouteRule { Shares = [new RouteShare(own, RouteShare.Whole)] },
        ]);
    }

    public static Resource Of(RouteTable table) => Resource(table.Cluster, RouteTableMapping.ToWire(table));

    public static Endpoint Endpoint(string id, int port) => new(id, "10.0.0.1", port, 1);

    public static Intention Allow(string source, string destination) =>
        new() { Id = $"{source}>{destination}", SourceName = source, DestinationName = destination, Action = IntentionAction.Allow };

    public static Resource Of(InboundListener listener, string service = "web") =>
        Resource(ResourceNames.Inbound, ListenerMapping.ToWire(listener, service));

    public static Resource Of(OutboundListener listener) => Resource(listener.Name, ListenerMapping.ToWire(listener));

    public static Resource Of(Route route) => Resource(route.Host, RouteMapping.ToWire(route));

    public static Resource Of(Cluster cluster) => Resource(cluster.Name, ClusterMapping.ToWire(cluster));

    public static Resource Of(TrustBundle bundle) => Resource(bundle.TrustDomain.Name, TrustBundleMapping.ToWire(bundle));

    public static Resource Endpoints(string service, params Endpoint[] endpoints) =>
        Resource(ResourceNames.Cluster(service, "default", "dc1"), EndpointsMapping.ToWire(endpoints));

    public static Resource Intentions(bool defaultAllow, params Intention[] intentions) =>
        Resource("web", IntentionsMapping.ToWire(intentions, defaultAllow));

    public static DeltaResponse Response(ResourceType type, params Resource[] resources)
    {
        var response = new DeltaResponse { Type = type, Nonce = Guid.NewGuid().ToString("N") };
        response.Resources.AddRange(resources);
        return response;
    }

    public static DeltaResponse Removal(ResourceType type, params string[] names)
    {
        var response = new DeltaResponse { Type = type, Nonce = Guid.NewGuid().ToString("N") };
        response.Removed.AddRange(names);
        return response;
    }

    /// <summary>The initial responses for a proxy "web" with one upstream "api".</summary>
    public static IReadOnlyList<DeltaResponse> Everything() =>
    [
        Response(ResourceType.Cluster, Of(Cluster("api"))),
        Response(ResourceType.Endpoints, Endpoints("api", Endpoint("n1/api-1", 21001))),
        Response(ResourceType.TrustBundle, Of(Bundle)),
        Response(ResourceType.Intentions, Intentions(true)),
        Response(ResourceType.Route, Of(new Route("api", "api.default.dc1"))),
        Response(ResourceType.Listener, Of(Inbound()), Of(Upstream("api.default.dc1", 9001))),
    ];

    public static Resource Resource(string name, IMessage body)
    {
        var bytes = body.ToByteString();
        return new Resource { Name = name, Version = ResourceVersion.Of(bytes.Span), Body = bytes };
    }

    private static byte[] MakeRoot()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=root", key, HashAlgorithmName.SHA256);
        using var root = request.CreateSelfSigned(DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.AddYears(100));
        return root.RawData;
    }
}

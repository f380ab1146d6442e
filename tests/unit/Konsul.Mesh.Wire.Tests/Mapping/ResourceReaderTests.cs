using System.Net;
using Google.Protobuf;
using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.V1;
using Balancing = Konsul.Mesh.Model.Snapshots.Balancing;
using CircuitLimits = Konsul.Mesh.Model.Snapshots.CircuitLimits;
using Endpoint = Konsul.Mesh.Model.Snapshots.Endpoint;
using HashRule = Konsul.Mesh.Model.Snapshots.HashRule;
using OutlierDetection = Konsul.Mesh.Model.Snapshots.OutlierDetection;
using Route = Konsul.Mesh.Model.Snapshots.Route;
using RouteTable = Konsul.Mesh.Model.Snapshots.RouteTable;
using TrustBundle = Konsul.Mesh.Model.Identity.TrustBundle;

namespace Konsul.Mesh.Wire.Tests.Mapping;

public sealed class ResourceReaderTests
{
    [Fact]
    public void TryRead_InboundListener_RoundTrips()
    {
        var listener = Samples.Inbound() with { Protocol = ServiceProtocol.Grpc };

        var read = Read<ListenerResource>(ResourceType.Listener, Samples.Of(listener));

        Assert.Equal(new ListenerResource(listener, null, "web"), read);
    }

    [Fact]
    public void TryRead_OutboundListener_RoundTrips()
    {
        var listener = Samples.Upstream("api.default.dc1", 9001) with { Protocol = ServiceProtocol.Tcp };

        var read = Read<ListenerResource>(ResourceType.Listener, Samples.Of(listener));

        Assert.Equal(new ListenerResource(null, listener, ""), read);
    }

    [Fact]
    public void TryRead_RateLimits_RoundTrips()
    {
        RateLimitRule[] rules = [new() { Name = "all", Limit = 10, Window = TimeSpan.FromSeconds(1), Key = ["client-ip"] }];
        var policy = new RateLimitPolicy { Limits = [.. rules], InstanceLimits = [rules[0] with { Mode = "local" }], Instances = 3, Routes = [new() { PathPrefix = "/a" }] };
        policy = policy with { Gateways = ["edge"] };

        Assert.Null(ResourceReader.TryRead(ResourceType.RateLimits, "api", RateLimitsMapping.ToWire("api", policy).ToByteString(), out var model));
        var read = Assert.IsType<RateLimitPolicy>(model);

        Assert.Equal((3, "/a", "all", "local"), (read.Instances, read.Routes.Single().PathPrefix, read.Limits.Single().Name, read.InstanceLimits.Single().Mode));
        Assert.Equal("edge", Assert.Single(read.Gateways));
    }

    [Theory]
    [InlineData("{}", 1, "rate limits \"x\": entry is invalid")]
    [InlineData("{\"Kind\":\"service-router\",\"Name\":\"x\"}", 1, "rate limits \"x\": entry has the wrong config entry kind")]
    [InlineData("", 0, "rate limits \"x\": instances must be between 1 and 1000000")]
    public void TryRead_BadRateLimits_SaysWhatIsWrong(string entry, uint instances, string expected) => Assert.StartsWith(
        expected, ResourceReader.TryRead(ResourceType.RateLimits, "x", new RateLimits { Entry = entry, Instances = instances }.ToByteString(), out _), StringComparison.Ordinal);

    [Fact]
    public void TryRead_Cluster_RoundTrips()
    {
        var cluster = Samples.Cluster("api") with { Protocol = ServiceProtocol.Http2, ConnectTimeout = TimeSpan.FromMilliseconds(250) };

        Assert.Equal(cluster, Read<Konsul.Mesh.Model.Snapshots.Cluster>(ResourceType.Cluster, Samples.Of(cluster)));
    }

    [Fact]
    public void TryRead_ClusterWithEverythingSet_RoundTrips()
    {
        HashRule[] hash =
        [
            new(HashSource.Cookie, "session") { Terminal = true, CookieTtl = TimeSpan.Zero, CookiePath = "/" },
            new(HashSource.Header, "x-user"), new(HashSource.QueryParameter, "id"), new(HashSource.SourceAddress, ""),
        ];
        var cluster = Samples.Cluster("api") with
        {
            Balancing = new Balancing
            {
                Algorithm = BalancingAlgorithm.Maglev,
                ChoiceCount = 3,
                MinimumRingSize = 10,
                MaximumRingSize = 20,
                Hash = [.. hash],
                HashBalancePercent = 125,
                SlowStart = TimeSpan.FromSeconds(30),
                PanicPercent = 0,
                PreferNear = true,
                SubsetSize = 20,
            },
            OutlierDetection = new OutlierDetection
            {
                Interval = TimeSpan.FromSeconds(1),
                ConsecutiveFailures = 1,
                ConsecutiveGatewayFailures = 2,
                ConsecutiveLocalFailures = 3,
                SuccessRateDeviationPercent = 4,
                FailurePercent = 5,
                WindowSuccessPercent = 6,
                EnforcingPercent = 7,
                BaseEjectionTime = TimeSpan.FromSeconds(8),
                MaxEjectionTime = TimeSpan.FromSeconds(9),
                MaxEjectionPercent = 10,
            },
            Limits = new CircuitLimits { MaxConnections = 0, MaxPendingRequests = 1, MaxConcurrentRequests = 2, AdaptiveConcurrency = true },
            HealthCheck = new Konsul.Mesh.Model.Snapshots.ActiveHealthCheck { Kind = HealthCheckKind.Http, Target = "/health", UnhealthyThreshold = 1 },
            Failover = ["api.default.dc2", "api.default.dc3"],
            VirtualAddress = IPAddress.Parse("240.1.2.3"),
            ManualAddresses = [IPAddress.Parse("10.1.2.3")],
        };

        var read = Read<Konsul.Mesh.Model.Snapshots.Cluster>(ResourceType.Cluster, Samples.Of(cluster));

        Assert.Equal(cluster.Failover, read.Failover);
        Assert.Equal(hash, read.Balancing.Hash);
        Assert.Equal(cluster.ManualAddresses, read.ManualAddresses);
        Assert.Equal(cluster, read with { Failover = cluster.Failover, ManualAddresses = cluster.ManualAddresses, Balancing = read.Balancing with { Hash = cluster.Balancing.Hash } });
    }

    [Theory]
    [InlineData(null, null)]
    [InlineData(50, 10)]
    public void TryRead_Thresholds_TellsUnsetFromExplicit(int? panic, int? ejection)
    {
        var cluster = Samples.Cluster("api") with
        {
            Balancing = new Balancing { PreferNear = true, PanicPercent = panic },
            OutlierDetection = new OutlierDetection { ConsecutiveFailures = 1, MaxEjectionPercent = ejection },
        };

        var read = Read<Konsul.Mesh.Model.Snapshots.Cluster>(ResourceType.Cluster, Samples.Of(cluster));

        Assert.Equal((panic, ejection), (read.Balancing.PanicPercent, read.OutlierDetection.MaxEjectionPercent));
    }

    [Fact]
    public void TryRead_Route_RoundTrips()
    {
        var route = new Route("api.service.konsul", "api.default.dc1");

        Assert.Equal(route, Read<Route>(ResourceType.Route, Samples.Of(route)));
    }

    [Fact]
    public void TryRead_RouteTable_RoundTrips()
    {
        var wire = RouteTableMapping.ToWire(Samples.Table("api", "blue"));

        var read = Read<RouteTable>(ResourceType.RouteTable, Samples.Resource("api.default.dc1", wire));

        Assert.Equal("api.default.dc1", read.Cluster);
        Assert.Equal(wire, RouteTableMapping.ToWire(read));
        Assert.Equal(["api", "blue", "api", "blue", "blue", "api"], read.Clusters.Select(name => name.Replace(".default.dc1", "")));
    }

    [Fact]
    public void TryRead_Endpoints_RoundTrips()
    {
        Endpoint[] endpoints = [new("n1/a", "10.0.0.1", 21000, 1), new("n2/a", "fd00::1", 21001, 7) { Region = "eu", Zone = "b" }];

        var read = Read<EndpointsResource>(ResourceType.Endpoints, Samples.Endpoints("api", endpoints));

        Assert.Equal(endpoints, read.Endpoints);
    }

    [Fact]
    public void TryRead_TrustBundle_RoundTrips()
    {
        var read = Read<TrustBundle>(ResourceType.TrustBundle, Samples.Of(Samples.Bundle));

        Assert.Equal(Samples.Domain, read.TrustDomain);
        Assert.Equal(Samples.Bundle.Roots.Single().ToArray(), read.Roots.Single().ToArray());
    }

    [Fact]
    public void TryRead_Intentions_CompilesThem()
    {
        var read = Read<IntentionsResource>(ResourceType.Intentions, Samples.Intentions(false, Samples.Allow("shop", "*")));

        Assert.Equal(new IntentionDecision(true, "shop>*"), read.Policy.Decide("shop"));
        Assert.Equal(new IntentionDecision(false, ""), read.Policy.Decide("other"));
    }

    [Fact]
    public void TryRead_IntentionWithPermissions_JudgesRequests()
    {
        var intention = Samples.Allow("shop", "web") with
        {
            Action = IntentionAction.Deny,
            Permissions =
            [
                new() { Action = "deny", Http = new() { PathPrefix = "/admin", Header = [new() { Name = "x-role", Exact = "admin", Invert = true }] } },
                new() { Action = "allow", Http = new() { PathRegex = "/[a-z]+", Methods = ["GET"] } },
            ],
        };

        var decision = Read<IntentionsResource>(ResourceType.Intentions, Samples.Intentions(false, intention)).Policy.Decide("shop");

        Assert.False(decision.Allowed);
        Assert.True(decision.Permissions!.Allow(new PermissionRequest("GET", "/api")));
        Assert.False(decision.Permissions.Allow(new PermissionRequest("GET", "/admin")));
        Assert.False(decision.Permissions.Allow(new PermissionRequest("POST", "/api")));
        Assert.False(decision.Permissions.Allow(new PermissionRequest("GET", "/api/1")));
    }

    public static TheoryData<ResourceType, string, IMessage, string> Bad() => new()
    {
        { ResourceType.Listener, "inbound", new Listener { Address = "0.0.0.0", Port = 1 }, "listener \"inbound\": side" },
        { ResourceType.Listener, "other", ListenerMapping.ToWire(Samples.Inbound(), "web"), "listener \"other\": side" },
        { ResourceType.Listener, "inbound", ListenerMapping.ToWire(Samples.Inbound(70000), "web"), "listener \"inbound\": port 70000" },
        { ResourceType.Listener, "inbound", ListenerMapping.ToWire(Samples.Inbound(), "-"), "listener \"inbound\": inbound.service" },
        { ResourceType.Listener, "upstream:a:1", ListenerMapping.ToWire(Samples.Upstream("", 1)), "listener \"upstream:a:1\": outbound.cluster" },
        { ResourceType.Route, "b", new V1.Route { Host = "a", Cluster = "c" }, "route \"b\": host" },
        { ResourceType.Route, "A", new V1.Route { Host = "A", Cluster = "c" }, "route \"A\": host" },
        { ResourceType.RouteTable, "t", new V1.RouteTable(), "route table \"t\": rules" },
        { ResourceType.RouteTable, "t", Table(new V1.RouteRule()), "route table \"t\": rules[0] has no action" },
        { ResourceType.RouteTable, "t", Table(Share(999_999)), "route table \"t\": rules[0].shares" },
        { ResourceType.RouteTable, "t", Table(Share(1_000_000), Share(1_000_000, @"(a)\1")), "route table \"t\": rules[1].match" },
        { ResourceType.RouteTable, "t", Table(new V1.RouteRule { Response = new() { Status = 200, Headers = { { "a", "b\r\nc: d" } } } }), "route table \"t\": rules[0].response.headers" },
        { ResourceType.RouteTable, "t", Table(new V1.RouteRule { Response = new() { Status = 99 } }), "route table \"t\": rules[0].response.status" },
        { ResourceType.Cluster, "c", new V1.Cluster { Identity = "spiffe://x/agent/server/dc/dc1" }, "cluster \"c\": identity" },
        { ResourceType.Cluster, "c", Cluster(c => c.Balancing = new V1.Balancing()), "cluster \"c\": balancing.choice_count" },
        { ResourceType.Cluster, "c", Cluster(c => c.Balancing = Sticky("a", "/\r\nx: y")), "cluster \"c\": balancing.hash" },
        { ResourceType.Cluster, "c", Cluster(c => c.Balancing = Sticky("a;b", "")), "cluster \"c\": balancing.hash" },
        { ResourceType.Cluster, "c", Cluster(c => c.OutlierDetection = new V1.OutlierDetection()), "cluster \"c\": outlier_detection.interval_ms" },
        { ResourceType.Cluster, "c", Cluster(c => c.HealthCheck = new V1.ActiveHealthCheck { Kind = V1.ActiveHealthCheck.Types.Kind.Http }), "cluster \"c\": health_check.target" },
        { ResourceType.Cluster, "c", Cluster(c => c.Limits = new V1.CircuitLimits { MaxConnections = uint.MaxValue }), "cluster \"c\": limits.max_connections" },
        { ResourceType.Cluster, "c", Cluster(c => c.Failover.Add("")), "cluster \"c\": failover" },
        { ResourceType.Cluster, "c", Cluster(c => c.VirtualAddress = "api"), "cluster \"c\": virtual_address" },
        { ResourceType.Cluster, "c", Cluster(c => c.ManualAddresses.Add("api")), "cluster \"c\": manual_addresses" },
        { ResourceType.Endpoints, "e", Endpoints(1, "a", "a"), "endpoints \"e\": endpoint \"a\" is a duplicate" },
        { ResourceType.Endpoints, "e", Endpoints(0, "a"), "endpoints \"e\": endpoint \"a\": weight" },
        { ResourceType.TrustBundle, "d", new V1.TrustBundle { TrustDomain = "d" }, "trust bundle \"d\": roots" },
        { ResourceType.TrustBundle, "d", new V1.TrustBundle { TrustDomain = "d", Roots = { ByteString.CopyFromUtf8("x") } }, "trust bundle \"d\": roots" },
        { ResourceType.TrustBundle, "d", new V1.TrustBundle { TrustDomain = "e" }, "trust bundle \"d\": trust_domain" },
        { ResourceType.Intentions, "web", Intention("we b"), "intentions \"web\": intention \"1\": source" },
    };

    private static V1.RouteTable Table(params V1.RouteRule[] rules) => new() { Rules = { rules } };

    private static V1.RouteRule Share(uint parts, string pattern = "/.*") => new()
    {
        Match = new() { Path = new() { Regex = pattern } },
        Forward = new() { Shares = { new V1.RouteShare { Cluster = "c", Parts = parts } } },
    };

    [Theory]
    [MemberData(nameof(Bad))]
    public void TryRead_BadField_SaysTypeNameAndField(ResourceType type, string name, IMessage body, string start)
    {
        var error = ResourceReader.TryRead(type, name, body.ToByteString(), out var model);

        Assert.StartsWith(start, error, StringComparison.Ordinal);
        Assert.EndsWith(".", error, StringComparison.Ordinal);
        Assert.Null(model);
    }

    [Fact]
    public void TryRead_AnyBytes_NeverThrows()
    {
        var random = new Random(7);
        for (var i = 0; i < 5_000; i++)
        {
            var bytes = new byte[random.Next(60)];
            random.NextBytes(bytes);
            var type = (ResourceType)random.Next(10);

            var error = ResourceReader.TryRead(type, "inbound", ByteString.CopyFrom(bytes), out var model);

            Assert.Equal(error is null, model is not null);
        }
    }

    private static T Read<T>(ResourceType type, Resource resource)
    {
        Assert.Null(ResourceReader.TryRead(type, resource.Name, resource.Body, out var model));
        return Assert.IsType<T>(model);
    }

    private static V1.Balancing Sticky(string cookie, string path) => new()
    {
        ChoiceCount = 2,
        MinimumRingSize = 1,
        MaximumRingSize = 1,
        Hash = { new V1.HashRule { Cookie = cookie, CookiePath = path } },
    };

    private static V1.Cluster Cluster(Action<V1.Cluster> change)
    {
        var cluster = ClusterMapping.ToWire(Samples.Cluster("api"));
        change(cluster);
        return cluster;
    }

    private static Endpoints Endpoints(uint weight, params string[] ids)
    {
        var endpoints = new Endpoints();
        endpoints.Endpoints_.AddRange(ids.Select(id => new V1.Endpoint { Id = id, Address = "a", Port = 1, Weight = weight }));
        return endpoints;
    }

    private static Intentions Intention(string source)
    {
        var intentions = new Intentions();
        intentions.Intentions_.Add(new V1.Intention { Id = "1", Source = source, Destination = "web" });
        return intentions;
    }
}

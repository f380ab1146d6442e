namespace Konsul.Mesh.EndToEnd.Tests.ConfigurationSize;

/// <summary>Config entries in which one field with a count or a size is about as large as the servers accept.</summary>
/// <param name="Largest">The count at which another limit of the servers, such as the size of a request, is nearly reached.</param>
/// <param name="Create">From a service, a count and an edition. Two editions differ in what the proxy gets.</param>
internal sealed record LargeEntries(int Largest, Func<string, int, int, object[]> Create)
{
    /// <summary>They go to every caller of the service.</summary>
    public static IReadOnlyDictionary<string, LargeEntries> OfUpstream { get; } = new Dictionary<string, LargeEntries>
    {
        ["prefixes"] = Routes(1000, (i, edition) => Matching(new { PathPrefix = $"/api/v{edition}/carts{i}/" })),
        ["long prefixes"] = Routes(500, (i, edition) => Matching(new { PathPrefix = $"/v{edition}/{i}/{Text(900)}" })),
        ["regexes"] = Routes(120, (i, edition) => Matching(new { PathRegex = $"/api/v{edition}/carts{i}/[0-9]+/items(/.*)?" })),
        ["counted regexes"] = Routes(49, (i, edition) => Matching(new { PathRegex = $"/{edition}/{i}/[a-z]{{0,1000}}" })),
        ["long classes"] = Routes(300, (i, edition) => Matching(new { PathRegex = $"/{edition}/{i}/[{Text(1000)}]" })),
        ["regexes of .NET"] = Routes(4, (i, edition) => Matching(new { PathRegex = $@"/{edition}{i}{Ideographs(120)}\Z" })),
        ["regex rewrites"] = Routes(49, (i, edition) => Sending(
            $"/{i}", new { RegexRewrite = new { Pattern = "/([a-z]{0,990})", Substitution = $"/v{edition}/$1" } })),
        ["header matches"] = OneRoute(15_000, (count, edition) =>
            Matching(new { Header = Many(count, i => new { Name = $"{edition}{i:x}", Exact = "a" }) })),
        ["query matches"] = OneRoute(15_000, (count, edition) =>
            Matching(new { QueryParam = Many(count, i => new { Name = $"{edition}{i:x}", Exact = "a" }) })),
        ["removed headers"] = OneRoute(60_000, (count, edition) =>
            Sending("/large", new { RequestHeaders = new { Remove = Many(count, i => $"{edition}{i:x}") } })),
        ["set headers"] = OneRoute(40_000, (count, edition) =>
            Sending("/large", new { RequestHeaders = new { Set = Map(count, i => $"{edition}{i:x}", "a") } })),
        ["header value"] = OneRoute(500_000, (count, edition) =>
            Sending("/large", new { ResponseHeaders = new { Set = Map(1, _ => $"x-{edition}", Text(count)) } })),
        ["retried statuses"] = OneRoute(120_000, (count, edition) =>
            Sending("/large", new { NumRetries = 1000, RetryOnStatusCodes = Many(count, _ => 500 + edition) })),
        ["response body"] = OneRoute(500_000, (count, edition) =>
            new { Match = Prefix("/large"), Response = new { StatusCode = 200 + edition, Body = Text(count) } }),
        ["origins"] = OneRoute(25_000, (count, edition) =>
            new { Match = Prefix("/large"), CORS = new { AllowOrigins = Many(count, i => $"http://a{edition}{i:x}") } }),
        ["mirrors"] = Routes(1000, (i, edition) =>
            new { Match = Prefix($"/{edition}/{i}"), Mirrors = Many(16, _ => new { Service = "api" }) }),
        ["routes times splits"] = new(1000, (service, count, edition) =>
        [
            Resolver(service, subsets: 100, "round_robin"),
            Splitter(service, splits: 100, headers: null),
            Router(service, Many(count, i => Matching(new { PathPrefix = $"/{edition}/{i}" }))),
        ]),
        ["routes times split headers"] = new(1000, (service, count, edition) =>
        [
            Resolver(service, subsets: 2, "round_robin"),
            Splitter(service, splits: 2, new { Set = Map(1, _ => "x-large", Text(20_000)) }),
            Router(service, Many(count, i => Matching(new { PathPrefix = $"/{edition}/{i}" }))),
        ]),
        ["subsets"] = Subsets("round_robin"),
        ["subsets with maglev"] = Subsets("maglev"),
        ["subsets with the largest ring"] = Subsets("ring_hash"),
        ["failover targets"] = new(20_000, (service, count, edition) =>
        [
            new
            {
                Kind = "service-resolver",
                Name = service,
                Failover = Map(1, _ => "*", new { Targets = Many(count, i => new { Service = $"f{edition}{i:x}" }) }),
            },
        ]),
    };

    /// <summary>They go to the service's own sidecars.</summary>
    public static IReadOnlyDictionary<string, LargeEntries> OfOwnService { get; } = new Dictionary<string, LargeEntries>
    {
        ["sources"] = Intentions(14_000, (count, edition) =>
            Many(count, i => new { Name = $"s{i:x}", Action = edition == 1 ? "deny" : "allow" })),
        ["permissions"] = Permissions(9000, (i, edition) => new { PathPrefix = $"/{edition}{i:x}" }),
        ["permission regexes"] = Permissions(300, (i, edition) => new { PathRegex = $"/{edition}/{i}/[{Text(1000)}]" }),
        ["token claims"] = new(12_000, (service, count, edition) =>
        [
            Provider(audiences: 1, edition),
            WithToken(service, Many(count, i => new { Path = Many(1, _ => $"{i:x}"), Value = $"{edition}" })),
        ]),
        ["audiences"] = new(60_000, (service, count, edition) => [Provider(count, edition), WithToken(service, [])]),
        ["rate limits"] = new(100, (service, count, edition) =>
        [
            new
            {
                Kind = "rate-limit",
                Name = service,
                Limits = Many(count, i => new
                {
                    Name = $"l{i}",
                    Limit = 1000 + edition,
                    Window = "1s",
                    Mode = "local",
                    Match = new { Header = Many(150, h => new { Name = $"h{h}", Exact = "a" }) },
                }),
            },
        ]),
        ["limits of routes"] = new(99, (service, count, edition) =>
        [
            new
            {
                Kind = "service-defaults",
                Name = service,
                RateLimits = new
                {
                    InstanceLevel = new { Routes = Many(count, i => new { PathExact = $"/{i:x}", RequestsPerSecond = 1 + edition }) },
                },
            },
        ]),
    };

    /// <summary>They go to the gateway that is named, which has a listener "http".</summary>
    public static IReadOnlyDictionary<string, LargeEntries> OfGateway { get; } = new Dictionary<string, LargeEntries>
    {
        ["hostnames"] = Attached(36_000, (count, _) => Hostnames(count), (_, edition) => Rules(1, edition)),
        ["hostnames times rules"] = Attached(20_000, (count, _) => Hostnames(count), (_, edition) => Rules(1000, edition)),
        ["rules"] = Attached(1000, (_, _) => Hostnames(16), Rules),
        ["allowed sources"] = Attached(30, (_, _) => Hostnames(1), (count, edition) => Many(count, i => new
        {
            Route = new { Match = Prefix($"/{edition}/{i}") },
            Splits = Many(1, _ => new { Service = "api", Weight = 100 }),
            Edge = new { AllowedSources = Many(1000, source => $"10.0.{source / 250}.{source % 250}") },
        })),
    };

    public static object Router(string service, object[] routes) => new { Kind = "service-router", Name = service, Routes = routes };

    public static object[] Many(int count, Func<int, object> create) => [.. Enumerable.Range(0, count).Select(create)];

    private static Dictionary<string, object> Map(int count, Func<int, string> key, object value) =>
        Enumerable.Range(0, count).ToDictionary(key, _ => value);

    private static string Text(int length) => new('a', length);

    private static string Ideographs(int count) => string.Concat(Enumerable.Range(0x4E00, count).Select(code => (char)code));

    private static object Prefix(string path) => new { HTTP = new { PathPrefix = path } };

    private static object Matching(object http) => new { Match = new { HTTP = http } };

    private static object Sending(string prefix, object destination) => new { Match = Prefix(prefix), Destination = destination };

    private static LargeEntries Routes(int largest, Func<int, int, object> route) =>
        new(largest, (service, count, edition) => [Router(service, Many(count, i => route(i, edition)))]);

    private static LargeEntries OneRoute(int largest, Func<int, int, object> route) =>
        new(largest, (service, count, edition) => [Router(service, [route(count, edition)])]);

    private static LargeEntries Subsets(string policy) => new(1000, (service, count, edition) =>
    [
        Resolver(service, count, policy, edition),
        Router(service, Many(count, i => Sending($"/{i}/", new { ServiceSubset = $"s{i}" }))),
    ]);

    private static object Resolver(string service, int subsets, string policy, int edition = 0) => new
    {
        Kind = "service-resolver",
        Name = service,
        ConnectTimeout = $"{60 + edition}s",
        Subsets = Map(subsets, i => $"s{i}", new { }),
        LoadBalancer = new
        {
            Policy = policy,
            SlowStart = $"{edition}ms",
            RingHashConfig = policy == "ring_hash" ? new { MinimumRingSize = 8_388_608 } : null,
        },
    };

    private static object Splitter(string service, int splits, object? headers) => new
    {
        Kind = "service-splitter",
        Name = service,
        Splits = Many(splits, i => new { ServiceSubset = $"s{i}", Weight = 100 / splits, RequestHeaders = headers }),
    };

    private static LargeEntries Intentions(int largest, Func<int, int, object[]> sources) =>
        new(largest, (service, count, edition) => [new { Kind = "service-intentions", Name = service, Sources = sources(count, edition) }]);

    private static LargeEntries Permissions(int largest, Func<int, int, object> http) => Intentions(largest, (count, edition) =>
        [new { Name = "other", Permissions = Many(count, i => new { Action = "deny", HTTP = http(i, edition) }) }]);

    private static object Provider(int audiences, int edition) => new
    {
        Kind = "jwt-provider",
        Name = "issuer",
        Audiences = Many(audiences, i => $"{edition}{i:x}"),
        JSONWebKeySet = new { Local = new { Filename = "/nonexistent/keys.json" } },
    };

    private static object WithToken(string service, object[] claims) => new
    {
        Kind = "service-intentions",
        Name = service,
        JWT = new { Providers = Many(1, _ => new { Name = "issuer", VerifyClaims = claims }) },
        Sources = Many(1, _ => new { Name = "other", Action = "allow" }),
    };

    private static object[] Hostnames(int count) => Many(count, i => $"h{i:x}.test");

    private static object[] Rules(int count, int edition) => Many(count, i => new
    {
        Route = new { Match = Prefix($"/{edition}/{i}/") },
        Splits = Many(1, _ => new { Service = "api", Weight = 100 }),
    });

    private static LargeEntries Attached(int largest, Func<int, int, object[]> hostnames, Func<int, int, object[]> rules) =>
        new(largest, (name, count, edition) =>
        [
            new
            {
                Kind = "attached-route",
                Name = name,
                Parent = new { Service = CappedMesh.Capped, Datacenter = "dc1" },
                Listeners = Many(1, _ => "http"),
                Hostnames = hostnames(count, edition).Select(host => $"{name[^1]}{host}"),
                Rules = rules(count, edition),
            },
        ]);
}

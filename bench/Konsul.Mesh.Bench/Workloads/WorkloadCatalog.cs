using Konsul.Mesh.Bench.Certificates;
using Konsul.Mesh.Bench.Pairs;

namespace Konsul.Mesh.Bench.Workloads;

/// <summary>The loads that <c>LOADS</c> selects from.</summary>
internal static class WorkloadCatalog
{
    public const string Target = "/api/orders/48213?expand=items&limit=20";
    private const string EscapedTarget = "/api/users/a%40b.example/files/Q3%20r%C3%A9sum%C3%A9.pdf";
    private const string UploadTarget = "/api/orders";
    private const string JsonType = "Content-Type: application/json";
    private const int Connections = 64;
    private const int KB = 1024;

    /// <summary>The parts of the mix, each as a load of its own.</summary>
    public static readonly IReadOnlyList<Workload> Components =
    [
        .. ClientTemplate.All.Select(c => Component(c.Name, i => i % 4 == 3 ? c.Create(i, UploadTarget, KB) : c.Create(i, Target))),
        Component("escaped", i => ClientTemplate.Curl.Create(i, EscapedTarget)),
        Component("content-type", i => ClientTemplate.Curl.Create(i, Target, 0, JsonType)),
        Upload(1),
        Upload(32),
        Upload(256),
        Component("5xx", i => ClientTemplate.Curl.Create(i, Body.Error.Path)),
    ];

    public static readonly Workload BareGet = Bare(Connections, "34B", Body.Small) with { IncludesPipeline = true };

    public static readonly IReadOnlyList<Workload> Default =
    [
        new Http2Workload("grpc-4x16", 4, 16) { Topology = Topology.Grpc },
        new Http2Workload("grpc-1x1", 1, 1) { Topology = Topology.Grpc },
        new GrpcStreamWorkload("grpc-stream", 4, 16) { Topology = Topology.Grpc },
        new Http1Workload("mix", Connections, Mix),
        .. Components,
        Get("close", 16, "Connection: close"),
        Cycle("http1.0", 16, i => ClientTemplate.Curl.Create(i, Target, 0, "Connection: close") with { Version = "HTTP/1.0" }),
        Get("get", Connections) with { IncludesPipeline = true },
        Get("utf8", Connections, "X-User-Name: Zo\u00eb M\u00fcller"),
        WithHeaders(60),
        WithHeaders(80),
        Component("download-1MB", _ => ClientTemplate.Curl.Create(0, Body.Download.Path)),
        new PacedWorkload("light", PerSecond: 200),
        Get("large-headers", Connections, $"Cookie: session={AppData.Opaque(8 * KB)}", $"X-Id-Token: {AppData.Opaque(3 * KB)}"),
        BareGet,
        new IncidentWorkload("incident") { Topology = Topology.Incident },
        Get("ingress", Connections) with { Topology = Topology.Ingress },
        new Http2Workload("ingress-h2", 4, 16) { Topology = Topology.Ingress },
        Get("gateway", Connections) with { Topology = Topology.Gateway },
        new AuthorizedWorkload("authorizer", Connections) { Topology = Topology.Authorizer },
        Get("egress", Connections) with { Topology = Topology.Egress },
        new WebSocketWorkload("websocket", Connections) { Topology = Topology.WebSocket },
    ];

    public static readonly IReadOnlyList<Workload> All =
    [
        .. Default,
        Bare(1, "34B", Body.Small), Bare(8, "34B", Body.Small), Bare(256, "34B", Body.Small),
        Bare(1, "16KB", Body.Large), Bare(64, "16KB", Body.Large), Bare(32, "100KB", Body.Huge),
        Bare(64, "post", Body.Small, 100, JsonType, "Content-Length: 100"),
        Bare(64, "chunked", Body.Chunked),
        Bare(16, "close", Body.Small, 0, "Connection: close"),
    ];

    /// <summary>GETs with a dozen headers and a bearer token.</summary>
    public static Workload Get(string name, int connections, params string[] extra) =>
        Cycle(name, connections, i => ClientTemplate.Curl.Create(i, Target, 0, extra));

    /// <summary>Every client sends the same hundred kinds of request, in a fixed random order.</summary>
    private static RawRequest[] Mix()
    {
        var clients = ClientTemplate.All;
        var requests = Enumerable.Range(0, 100 * clients.Count).Select(i => (i / clients.Count, clients[i % clients.Count]) switch
        {
            ( < 58, var client) => client.Create(i, Target),
            ( < 68, var client) => client.Create(i, EscapedTarget),
            ( < 73, var client) => client.Create(i, Target, 0, JsonType),
            ( < 75, var client) => client.Create(i, Body.Error.Path),
            ( < 90, var client) => client.Create(i, UploadTarget, KB),
            ( < 95, var client) => client.Create(i, UploadTarget, 8 * KB),
            ( < 98, var client) => client.Create(i, UploadTarget, 32 * KB),
            ( < 99, var client) => client.Create(i, UploadTarget, 128 * KB),
            (_, var client) => client.Create(i, UploadTarget, 256 * KB),
        }).ToArray();
        new Random(1).Shuffle(requests);
        return requests;
    }

    private static Workload WithHeaders(int count) =>
        Get($"{count}-headers", Connections, [.. Enumerable.Range(12, count - 12).Select(i => $"X-Field-{i}: value-{i}")]);

    private static Http1Workload Upload(int kilobytes) =>
        Component($"upload-{kilobytes}KB", i => ClientTemplate.Curl.Create(i, UploadTarget, kilobytes * KB));

    private static Http1Workload Component(string name, Func<int, RawRequest> create) =>
        Cycle(name, Connections, create) with { IsBrief = true };

    private static Http1Workload Cycle(string name, int connections, Func<int, RawRequest> create) =>
        new(name, connections, () => Enumerable.Range(0, 16).Select(create));

    private static Http1Workload Bare(int connections, string kind, Body response, int bodyBytes = 0, params string[] extra)
    {
        var body = AppData.Json(bodyBytes);
        string[] headers = [$"Host: {MeshCertificates.ServerName}", .. extra];
        return new($"{connections}x{kind}", connections, () => [new(bodyBytes > 0 ? "POST" : "GET", response.Path, headers, body, body)]);
    }
}

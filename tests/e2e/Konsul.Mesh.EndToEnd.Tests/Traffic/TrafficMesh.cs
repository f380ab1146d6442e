using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Traffic;

/// <summary>
/// Three servers with ACLs. The sidecars of web and db (TCP) connect to server 0, that of api (HTTP) to 1, and that of job to 2.
/// Every call goes through <see cref="SendAsync(Call)"/>, which counts it, so the expected counts are exact in any order of tests.
/// </summary>
public sealed class TrafficMesh : IAsyncLifetime
{
    public const int ServerOfJob = 2;
    private const string Root = "6f0c7a52-3b1e-4d7a-9c55-0e8f1a2b3c4d";
    private static readonly string[] Destinations = ["api", "db"];
    private static readonly string[] Sources = ["web", "job", "cron", "quiet"];

    private readonly TemporaryFolder _folder = new();
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseCookies = false });
    private readonly TcpEcho _echo = TcpEcho.Start("hello\n", "bye\n");
    private readonly Dictionary<string, SidecarProcess> _sidecars = [];
    private readonly Dictionary<(string Source, string Destination), int> _ports =
        Sources.SelectMany(_ => Destinations, (s, d) => (s, d)).ToDictionary(edge => edge, _ => FreePorts.Next());

    private readonly List<(Call Call, Outcome Outcome)> _sent = [];
    private FakeApp? _app;
    private bool _isMiscounted;

    /// <summary>One call of each kind on each edge of web and job, with its outcome under the intentions that tests start from.</summary>
    public static IReadOnlyDictionary<Call, Outcome> Usual { get; } = new Dictionary<Call, Outcome>
    {
        [new("web", "api", "GET", "/items")] = Outcome.Succeeded,
        [new("web", "api", "POST", "/items")] = Outcome.Succeeded,
        [new("web", "api", "GET", "/orders/7?page=2")] = Outcome.Succeeded,
        [new("web", "api", "GET", "/fail")] = Outcome.Failed,
        [new("web", "api", "GET", "/admin/users")] = Outcome.Denied,
        [new("web", "db")] = Outcome.Succeeded,
        [new("job", "api", "GET", "/items")] = Outcome.Succeeded,
        [new("job", "db")] = Outcome.Denied,
    };

    public ClusterProcesses Cluster { get; private set; } = null!;

    public async ValueTask InitializeAsync()
    {
        _app = await FakeApp.StartAsync(context =>
        {
            context.Response.StatusCode = context.Request.Path == "/fail" ? 500 : 200;
            return Task.CompletedTask;
        });
        Cluster = await ClusterProcesses.StartAsync(
            new ClusterPlan { Options = ["--acl-enabled", "--initial-management-token", Root, "--traffic-report-interval", "200ms"] });
        await Eventually.HoldsAsync("the management token works", async () => await ApiAsync(0, "/v1/acl/token/self") is not null);
        await ApiAsync(0, "/v1/config", """{"Kind":"service-defaults","Name":"api","Protocol":"http"}""");

        // On a busy machine a connection may take longer than the default five seconds.
        foreach (var service in Destinations)
            await ApiAsync(0, "/v1/config", $$"""{"Kind":"service-resolver","Name":"{{service}}","ConnectTimeout":"2m"}""");
        var destinations = await Task.WhenAll(StartAsync("api", 1, _app.Port), StartAsync("db", 0, _echo.Port, "--protocol", "tcp"));
        (_sidecars["api"], _sidecars["db"]) = (destinations[0], destinations[1]);

        // Callers start afterwards, so that their first configuration has the endpoints.
        foreach (var (server, service) in Enumerable.Range(0, 3).SelectMany(_ => Destinations, (server, service) => (server, service)))
        {
            await Eventually.HoldsAsync($"{service} is healthy on server {server}", async () =>
                (await ApiAsync(server, $"/v1/health/connect/{service}?passing&stale")).AsArray().Count == 1);
        }

        var callers = await Task.WhenAll(StartCallerAsync("web", 0), StartCallerAsync("job", ServerOfJob));
        (_sidecars["web"], _sidecars["job"]) = (callers[0], callers[1]);
        await RestoreIntentionsAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_sidecars.Values.Select(s => s.DisposeAsync().AsTask()));
        if (Cluster is not null)
            await Cluster.DisposeAsync();
        if (_app is not null)
            await _app.DisposeAsync();
        await _echo.DisposeAsync();
        _http.Dispose();
        _folder.Dispose();
    }

    /// <summary>The sidecar of web, job, cron or quiet, with api and db as upstreams.</summary>
    public Task<SidecarProcess> StartCallerAsync(string service, int server, params string[] options) => StartAsync(
        service, server, _app!.Port, [.. Destinations.SelectMany(d => new[] { "--upstream", $"{d}:{_ports[(service, d)]}" }), .. options]);

    /// <summary>A GET with the management token, or by default a PUT if there is a body.</summary>
    public async Task<JsonNode> ApiAsync(int server, string path, string? body = null, HttpMethod? method = null)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(Cluster.HttpAddress(server), path));
        request.Headers.Add("X-Consul-Token", Root);
        if (body is not null)
            (request.Method, request.Content) = (method ?? HttpMethod.Put, new StringContent(body));
        using var response = await _http.SendAsync(request);
        var text = await response.Content.ReadAsStringAsync();
        Assert.True(response.IsSuccessStatusCode, $"{path}: {text}");
        return JsonNode.Parse(text)!;
    }

    /// <summary>The secret of a new token, once every server knows it.</summary>
    public async Task<string> TokenAsync(string json)
    {
        var token = await ApiAsync(0, "/v1/acl/token", json);
        for (var server = 0; server < Cluster.Size; server++)
        {
            await Eventually.HoldsAsync($"server {server} has the token", async () =>
                await ApiAsync(server, $"/v1/acl/token/{token["AccessorID"]}?stale") is not null);
        }

        return (string)token["SecretID"]!;
    }

    public ProgramProcess StartCtl(int server, string[] arguments, string token = Root, string? input = null) => ProgramProcess.Start(
        "konsulctl", Programs.Ctl, [.. arguments, "--timeout", "100s", "--token", token, "--address", $"{Cluster.HttpAddress(server)}"],
        input: input);

    public async Task<(int Code, string Output)> CtlAsync(int server, string[] arguments, string token = Root, string? input = null)
    {
        await using var process = StartCtl(server, arguments, token, input);
        return (await process.WaitForExitAsync(), process.Output);
    }

    /// <summary>Waits until api and db have an intention for this source, which shows that a change has arrived.</summary>
    public Task EnforcedAsync(string marker) => Task.WhenAll(Destinations.Select(service => Eventually.HoldsAsync(
        $"{service} has the intention for {marker}",
        async () => (await _sidecars[service].Admin.GetStringAsync("/config_dump")).Contains(marker, StringComparison.Ordinal))));

    public async Task RestoreIntentionsAsync()
    {
        var marker = $"marker-{Guid.NewGuid():N}";
        await ApiAsync(0, "/v1/config", """{"Kind":"service-intentions","Name":"*","Sources":[{"Name":"nobody","Action":"deny"}]}""");
        await ApiAsync(0, "/v1/config", $$$"""
            {"Kind":"service-intentions","Name":"api","Sources":[{"Name":"{{{marker}}}","Action":"deny"},{"Name":"web","Permissions":[
              {"Action":"deny","HTTP":{"PathPrefix":"/admin"}},{"Action":"allow","HTTP":{"PathPrefix":"/"}}]}]}
            """);
        await ApiAsync(0, "/v1/config", $$"""
            {"Kind":"service-intentions","Name":"db","Sources":[{"Name":"{{marker}}","Action":"deny"},{"Name":"job","Action":"deny"}]}
            """);
        await EnforcedAsync(marker);
    }

    public async Task<Outcome> SendAsync(Call call)
    {
        var port = _ports[(call.Source, call.Destination)];
        var outcome = call.IsTcp ? await ConnectAsync(port) : await RequestAsync(call, port);
        _sent.Add((call, outcome));
        if (call.IsTcp && outcome == Outcome.Succeeded)
            await ClosedAtDbAsync();
        return outcome;
    }

    public async Task<Dictionary<Call, Outcome>> SendAsync(IEnumerable<Call> calls)
    {
        var outcomes = new Dictionary<Call, Outcome>();
        foreach (var call in calls)
            outcomes[call] = await SendAsync(call);
        return outcomes;
    }

    /// <summary>The calls sent so far, in the order in which servers list edges.</summary>
    public List<EdgeCounts> Expected() =>
    [
        .. _sent.GroupBy(s => (s.Call.Source, s.Call.Destination))
            .Select(edge => new EdgeCounts(
                edge.Key.Source, edge.Key.Destination, edge.Count(s => !s.Call.IsTcp), edge.Count(s => s.Call.IsTcp),
                edge.Count(s => s.Outcome == Outcome.Failed), edge.Count(s => s.Outcome == Outcome.Denied)))
            .OrderBy(edge => $"{edge.Source} {edge.Destination}", StringComparer.Ordinal),
    ];

    /// <summary>Waits until these servers, by default all, have the calls that were sent and no others.</summary>
    public async Task CountedAsync(params int[] servers)
    {
        // Counts are cumulative, so after one mismatch every later test would wait for the whole timeout.
        Assert.False(_isMiscounted, "An earlier test left wrong counts in the shared mesh.");
        _isMiscounted = true;
        var expected = Expected();
        foreach (var server in servers.Length > 0 ? servers : [0, 1, 2])
        {
            await Eventually.HoldsAsync($"server {server} has the edges that were sent", async () =>
            {
                var traffic = await ApiAsync(server, "/v1/mesh/traffic/edges?window=1h");
                var edges = traffic["Edges"]!.AsArray().Select(e => EdgeCounts.Read(name => $"{e![name] ?? e["Stats"]![name]}")).ToList();
                var gaps = traffic["Window"]!["Gaps"]!.AsArray().Select(g => $"{g!["Kind"]} {g["Subject"]}");
                return edges.SequenceEqual(expected)
                    ? null
                    : $"lacks {List(expected.Except(edges))}; has {List(edges.Except(expected))}; gaps: {List(gaps)}";
            });
        }

        _isMiscounted = false;

        static string List(IEnumerable<object> items) => string.Join(", ", items);
    }

    private static async Task<Outcome> ConnectAsync(int port)
    {
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, port);
        try
        {
            using var reader = new StreamReader(client.GetStream());
            if (await reader.ReadLineAsync() != "hello")
                return Outcome.Denied;
            client.Client.Shutdown(SocketShutdown.Send);
            return await reader.ReadToEndAsync() == "bye\n" ? Outcome.Succeeded : Outcome.Failed;
        }
        catch (Exception e) when (e is IOException or InvalidOperationException)
        {
            return Outcome.Denied;
        }
    }

    /// <summary>A connection that db's sidecar still holds when an intention changes would count as denied too.</summary>
    private Task<TimeSpan> ClosedAtDbAsync() => Eventually.HoldsAsync("db has closed its connections", async () =>
    {
        var lines = (await _sidecars["db"].Admin.GetStringAsync("/metrics")).Split('\n');
        double Total(string state) => lines.Where(l => l.StartsWith($"konsul_mesh_tcp_connections_{state}_total", StringComparison.Ordinal))
            .Sum(l => double.Parse(l.Split(' ')[^1], CultureInfo.InvariantCulture));
        return Total("opened") > 0 && Total("opened") == Total("closed");
    });

    private async Task<Outcome> RequestAsync(Call call, int port)
    {
        using var request = new HttpRequestMessage(new HttpMethod(call.Method), $"http://127.0.0.1:{port}{call.Path}");
        foreach (var (name, value) in call.Headers)
            request.Headers.Add(name, value);
        using var response = await _http.SendAsync(request);
        return response.IsSuccessStatusCode ? Outcome.Succeeded
            : response.StatusCode == HttpStatusCode.Forbidden ? Outcome.Denied
            : Outcome.Failed;
    }

    private async Task<SidecarProcess> StartAsync(string service, int server, int appPort, params string[] options)
    {
        var token = await TokenAsync($$"""{"ServiceIdentities":[{"ServiceName":"{{service}}"}]}""");
        var sidecar = await SidecarProcess.StartAsync(
            service, _folder.Path, Cluster.GrpcAddress(server),
            [
                "--service", service, "--service-port", $"{appPort}", "--token", token, "--outbound-addr", "127.0.0.1:0",
                "--drain-timeout", "1s", .. options,
            ]);
        await sidecar.WaitUntilReadyAsync();
        return sidecar;
    }
}

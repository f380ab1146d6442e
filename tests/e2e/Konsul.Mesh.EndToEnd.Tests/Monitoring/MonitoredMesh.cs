using System.Net;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Konsul.Mesh.EndToEnd.Tests.Monitoring;

/// <summary>
/// A mesh in which everything that the dashboards show keeps happening, scraped by Prometheus. An ingress gateway calls web, and web calls
/// api, whose canary v2 always fails, and the TCP service db in a second datacenter. Its calls to slow, slow-rpc and absent fail, and so
/// does one instance of sick.
/// </summary>
public sealed class MonitoredMesh : IAsyncLifetime
{
    public const int StreamedBytes = 100_000;

    private readonly (int Ingress, int Api, int Db, int Agent) _ports =
        (FreePorts.Next(), FreePorts.Next(), FreePorts.Next(), FreePorts.Next());
    private readonly (int Slow, int SlowRpc, int Absent) _failing = (FreePorts.Next(), FreePorts.Next(), FreePorts.Next());
    private readonly int _sick = FreePorts.Next();
    private readonly HttpClient _client = new();
    private readonly TcpClient _waiting = new();
    private readonly TemporaryFolder _issuer = new();
    private MeshHarness? _mesh;
    private int _round;

    public static bool CanRun => Programs.Find("prometheus") is not null && RedisProcess.Program is not null;

    internal PrometheusProcess Prometheus { get; private set; } = null!;

    internal (int Port, string Datacenter)[] Targets { get; private set; } = [];

    public async ValueTask InitializeAsync()
    {
        if (!CanRun)
            return;
        var intermediate = ExternalCa.Root().Issue("Mesh");
        var issuerFile = _issuer.File("issuer.pem");
        await File.WriteAllTextAsync(issuerFile, intermediate.ChainPem + intermediate.KeyPem);
        var one = _mesh = await MeshHarness.StartAsync("--ca-issuer-cert", issuerFile, "--ca-issuer-key", issuerFile);
        await PeerAsync(one, one.Keep(await MeshHarness.StartAsync()));
        var two = one.Keep(await MeshHarness.StartAsync(
            "--datacenter", "dc2", "--primary-datacenter", "dc1", "--retry-join-wan", one.Server.GrpcAddress));
        string[] redis = ["--redis", one.Keep(await RedisProcess.StartAsync()).Address, "--redis-timeout", "10s"];
        foreach (var entry in JsonNode.Parse(Entries())!.AsArray())
            await one.Server.PutAsync("/v1/config?revision-name=release-1", entry);

        var (web, db) = (one.Keep(await FakeApp.StartAsync(StreamAsync)), one.Keep(TcpEcho.Start("hello\n", "bye\n", countAtEnd: true)));
        SidecarProcess[] proxies =
        [
            await one.AddSidecarAsync("api-v1", "api", one.Keep(await FakeApp.SayingAsync("v1")).Port, redis),
            await one.AddSidecarAsync("api-v2", "api", one.Keep(await FakeApp.StartAsync(FailAsync)).Port, redis),
            await one.AddSidecarAsync(
                "web", "web", web.Port, "--upstream", $"api:{_ports.Api}", "--upstream", $"db:{_ports.Db}:dc2",
                "--upstream", $"slow:{_failing.Slow}", "--upstream", $"slow-rpc:{_failing.SlowRpc}",
                "--upstream", $"absent:{_failing.Absent}", "--upstream", $"sick:{_sick}"),
            await one.AddGatewayAsync("ingress", "edge", [.. redis, "--session-ttl", "10m"]),
        ];

        await one.AddSidecarAsync("sick-1", "sick", one.Keep(await FakeApp.SayingAsync("ok")).Port);
        await one.AddSidecarAsync("sick-2", "sick", one.Keep(await FakeApp.StartAsync(FailAsync)).Port);
        await one.AddSidecarAsync("slow", "slow", one.Keep(await FakeApp.StartAsync(HangAsync)).Port);
        await one.AddSidecarAsync("slow-rpc", "slow-rpc", one.Keep(await FakeApp.StartAsync(HangAsync, HttpProtocols.Http2)).Port);

        // The port of this upstream is in use, so the proxy rejects the listener and is not ready. It still serves its callers.
        string[] ofDb =
            ["--service", "db", "--service-port", $"{db.Port}", "--outbound-addr", "127.0.0.1:0", "--upstream", $"web:{web.Port}"];
        var remote = two.Keep(await SidecarProcess.StartAsync("sidecar-db", two.Folder, two.Server.GrpcAddress, ofDb));
        one.Keep(ProgramProcess.Start("agent", Programs.Proxy,
        [
            "agent", $"--server={one.Server.GrpcAddress}", "--node=agent", $"--cache-dir={Path.Combine(one.Folder, "agent")}",
            $"--agent-addr=127.0.0.1:{_ports.Agent}", "--dns-addr=127.0.0.1:0", "--grpc-addr=127.0.0.1:0",
            "--mode=edge", $"--mqtt-broker=tcp://127.0.0.1:{FreePorts.Next()}",
        ]));
        await Eventually.HoldsAsync("every call has its expected result", ExerciseAsync);
        await _waiting.ConnectAsync(IPAddress.Loopback, _ports.Db);
        await TcpEcho.RoundTripAsync(_waiting, "hello\n");
        await _waiting.GetStream().WriteAsync("never answered"u8.ToArray());

        (int, string)[] servers = [(one.Server.HttpPort, "dc1"), (two.Server.HttpPort, "dc2")];
        (int, string)[] sidecars = [.. proxies.Select(p => (p.Ports["admin"], "dc1")), (remote.Ports["admin"], "dc2")];
        Targets = [.. servers, .. sidecars];
        Prometheus = one.Keep(PrometheusProcess.Start(one.Folder, servers, sidecars, [(_ports.Agent, "dc1")]));
    }

    /// <summary>Sends traffic until <paramref name="probe"/> returns null, because rates and quantiles need it between scrapes.</summary>
    internal Task UntilAsync(string what, Func<Task<string?>> probe) => Eventually.HoldsAsync(what, async () =>
    {
        var unexpected = await ExerciseAsync();
        if (await probe() is not { } problem)
            return null;
        await Task.Delay(TimeSpan.FromSeconds(0.5));
        return $"{problem}\n{unexpected}";
    });

    public ValueTask DisposeAsync()
    {
        _issuer.Dispose();
        _client.Dispose();
        _waiting.Dispose();
        return _mesh?.DisposeAsync() ?? default;
    }

    private static async Task StreamAsync(HttpContext context)
    {
        context.Response.Headers["x-konsul-session"] = "cart";
        for (var i = 0; i < 4; i++)
            await context.Response.WriteAsync(new string('x', StreamedBytes / 4));
    }

    private static Task HangAsync(HttpContext context) => Task.Delay(Timeout.Infinite, context.RequestAborted);

    private static Task FailAsync(HttpContext context)
    {
        if (context.Request.ContentType == "application/grpc")
            (context.Response.ContentType, context.Response.Headers["grpc-status"]) = ("application/grpc", "14");
        else if (context.Request.Path == "/v2/abort")
            context.Abort();
        else
            context.Response.StatusCode = 500;
        return Task.CompletedTask;
    }

    private string Entries() => $$"""
        [
          {"Kind": "service-defaults", "Name": "web", "Protocol": "http"},
          {"Kind": "service-defaults", "Name": "api", "Protocol": "http"},
          {"Kind": "service-defaults", "Name": "slow", "Protocol": "http"},
          {"Kind": "service-defaults", "Name": "slow-rpc", "Protocol": "grpc"},
          {"Kind": "service-resolver", "Name": "slow-rpc", "RequestTimeout": "50ms"},
          {"Kind": "service-defaults", "Name": "absent", "Protocol": "tcp"},
          {"Kind": "service-router", "Name": "slow",
           "Routes": [{"Match": {"HTTP": {"PathPrefix": "/timeout"} }, "Destination": {"RequestTimeout": "50ms"} }]},
          {"Kind": "service-resolver", "Name": "api", "ConnectTimeout": "2m",
           "Subsets": {"v1": {"Filter": "Service.ID contains v1"}, "v2": {"Filter": "Service.ID contains v2"} } },
          {"Kind": "service-splitter", "Name": "api",
           "Splits": [{"Weight": 50, "ServiceSubset": "v1"}, {"Weight": 50, "ServiceSubset": "v2"}]},
          {"Kind": "service-router", "Name": "api", "Routes": [
            {"Match": {"HTTP": {"PathPrefix": "/v1"} }, "Destination": {"ServiceSubset": "v1"} },
            {"Match": {"HTTP": {"PathPrefix": "/v2"} },
             "Destination": {"ServiceSubset": "v2", "NumRetries": 1, "RetryOnStatusCodes": [500]} }
          ]},
          {"Kind": "service-intentions", "Name": "api", "Sources": [{"Name": "web", "Permissions": [
            {"Action": "deny", "HTTP": {"PathPrefix": "/v1/denied"} }, {"Action": "allow", "HTTP": {"PathPrefix": "/"} }]}]},
          {"Kind": "rate-limit", "Name": "api", "Limits": [
            {"Name": "few", "Match": {"PathPrefix": "/v1/limited"}, "Limit": 1, "Window": "1h", "Mode": "local"},
            {"Name": "shared", "Match": {"PathPrefix": "/v1/ok"}, "Limit": 100000, "Window": "1h", "Mode": "exact"}]},
          {"Kind": "ingress-gateway", "Name": "edge",
           "Listeners": [{"Port": {{_ports.Ingress}}, "Protocol": "http", "Services": [{"Name": "web", "Hosts": ["*"]}]}]}
        ]
        """;

    /// <summary>One of everything; returns the statuses if they are not the expected ones.</summary>
    private async Task<string?> ExerciseAsync()
    {
        var server = _mesh!.Server;
        await server.PutAsync("/v1/kv/key");
        await server.PutAsync("/v1/agent/service/register", new { Name = "batch", Check = new { TTL = "1h" } });
        await server.SetIntentionAsync("batch", "web", _round++ % 2 == 0 ? "allow" : "deny");
        await StatusAsync(_ports.Api, "/");
        await StatusAsync(_sick, "/");
        await StatusAsync(_ports.Agent, "/v1/health/service/web");
        await SendUnparsableAsync(_ports.Api);
        await Task.WhenAll(
            StatusAsync(_failing.Slow, "/timeout"), StatusAsync(_failing.SlowRpc, "/", "application/grpc"),
            GiveUpAsync(_failing.Slow), GiveUpAsync(_failing.Absent));
        int[] statuses =
        [
            await StatusAsync(server.HttpPort, "/v1/kv/key?dc=nowhere"), await StatusAsync(_ports.Ingress, "/"),
            await StatusAsync(_ports.Api, "/v1/ok"), await StatusAsync(_ports.Api, "/v1/denied"),
            await StatusAsync(_ports.Api, "/v1/limited"), await StatusAsync(_ports.Api, "/v2"),
            await StatusAsync(_ports.Api, "/v2", "application/grpc"), await StatusAsync(_ports.Api, "/v2/abort"),
        ];
        using var db = new TcpClient();
        await db.ConnectAsync(IPAddress.Loopback, _ports.Db);
        await db.GetStream().WriteAsync("ping\n"u8.ToArray());
        var seen = $"{string.Join(' ', statuses)} {(await TcpEcho.EndAsync(db)).Split('\n')[0]}";
        return seen == "500 200 200 403 429 500 200 502 hello" ? null : seen;
    }

    private async Task<int> StatusAsync(int port, string path, string? posted = null)
    {
        using var request = new HttpRequestMessage(posted is null ? HttpMethod.Get : HttpMethod.Post, $"http://127.0.0.1:{port}{path}");
        request.Content = posted is null ? null : new ByteArrayContent([0, 0, 0, 0, 0]) { Headers = { ContentType = new(posted) } };
        using var response = await _client.SendAsync(request);
        return (int)response.StatusCode;
    }

    private async Task GiveUpAsync(int port)
    {
        using var patience = new CancellationTokenSource(TimeSpan.FromMilliseconds(100));
        Task call = _client.GetAsync($"http://127.0.0.1:{port}/", patience.Token);
        await call.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
    }

    private static async Task SendUnparsableAsync(int port)
    {
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, port);
        await client.GetStream().WriteAsync("PING\r\n"u8.ToArray());
        await client.GetStream().CopyToAsync(Stream.Null).WaitAsync(Eventually.DefaultTimeout);
    }

    private static async Task PeerAsync(MeshHarness dialer, MeshHarness acceptor)
    {
        using var offer = await acceptor.Server.Http.PostAsJsonAsync("/v1/peering/token", new { PeerName = "west" });
        var body = (await offer.Content.ReadFromJsonAsync<JsonNode>())!;
        body["PeerName"] = "east";
        using var response = await dialer.Server.Http.PostAsJsonAsync("/v1/peering/establish", body);
        response.EnsureSuccessStatusCode();
    }
}

using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Konsul.Mesh.Releases;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Konsul.Mesh.EndToEnd.Tests.Upgrades;

/// <summary>Makes the same calls under the previous release's programs and the current ones, for each pair of protocols.</summary>
public sealed class TrafficUpgradeTests : IAsyncDisposable
{
    private static readonly string[] Protocols = ["auto", "tcp", "http", "http2"];

    private readonly TemporaryFolder _folder = new();
    private readonly Dictionary<(string Caller, string Destination), int> _upstreams =
        (from caller in Protocols from destination in Protocols select (caller, destination)).ToDictionary(p => p, _ => FreePorts.Next());

    private readonly Dictionary<string, int> _inboundPorts = [];
    private readonly List<FakeApp> _apps = [];

    [Fact]
    public async Task Calls_ThatAReleaseAnswered_GetTheSameAnswerNow()
    {
        await using var cluster = await PreviousRelease.StartServersAsync(1);
        using var api = new AdminClient(cluster, 0);
        foreach (var protocol in Protocols)
            await RegisterAsync(api, protocol);

        var before = await CallAsync(cluster, api, PreviousRelease.Folder, PreviousRelease.Folder);
        Assert.Equal(0, await cluster.StopAsync(0));
        await cluster.StartAgainAsync(0);

        Assert.Equal("200 403", before["http to http over HTTP/1.1"]);
        Assert.Equal("200 200", before["tcp to http over HTTP/1.1"]);
        foreach (var callers in new[] { PreviousRelease.Folder, Programs.Folder })
        {
            var after = await CallAsync(cluster, api, callers, Programs.Folder);
            var worked = before.Where(call => call.Value.StartsWith("200", StringComparison.Ordinal));
            Assert.All(worked, call => Assert.Equal($"{call}", $"{KeyValuePair.Create(call.Key, after[call.Key])}"));
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var app in _apps)
            await app.DisposeAsync();
        _folder.Dispose();
    }

    /// <summary>The statuses of an allowed path and of one that intentions deny where they see requests.</summary>
    private static async Task<string> StatusesAsync(int port, Version version)
    {
        using var client = new HttpClient { DefaultRequestVersion = version, DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact };
        try
        {
            using var allowed = await client.GetAsync($"http://127.0.0.1:{port}/");
            using var denied = await client.GetAsync($"http://127.0.0.1:{port}/no");
            return $"{(int)allowed.StatusCode} {(int)denied.StatusCode}";
        }
        catch (Exception e) when (e is HttpRequestException or IOException or SocketException)
        {
            return "closed";
        }
    }

    /// <summary>Registers a destination that is declared with the protocol, and a caller that declares it for every upstream.</summary>
    private async Task RegisterAsync(AdminClient api, string protocol)
    {
        var app = await FakeApp.StartAsync(_ => Task.CompletedTask, protocol == "http2" ? HttpProtocols.Http2 : HttpProtocols.Http1);
        _apps.Add(app);
        var name = $"to-{protocol}";
        if (protocol != "auto")
            await api.PutAsync("/v1/config", $$"""{"Kind": "service-defaults", "Name": "{{name}}", "Protocol": "{{protocol}}"}""");
        var rule = protocol is "auto" or "tcp"
            ? """ "Action": "allow" """
            : """ "Permissions": [{"Action": "deny", "HTTP": {"PathExact": "/no"}}, {"Action": "allow", "HTTP": {"PathPrefix": "/"}}] """;

        var sources = $$"""[{"Name": "*", {{rule}}}, {"Name": "from-tcp", "Action": "allow"}]""";
        await api.PutAsync("/v1/config", $$"""{"Kind": "service-intentions", "Name": "{{name}}", "Sources": {{sources}}}""");
        await RegisterAsync(api, name, app.Port, []);
        await RegisterAsync(api, $"from-{protocol}", app.Port, Protocols.Select(destination => new
        {
            DestinationName = $"to-{destination}",
            LocalBindPort = _upstreams[(protocol, destination)],
            Config = new { protocol = protocol == "auto" ? "" : protocol },
        }));
    }

    /// <summary>Without checks, so that no call depends on when one has run.</summary>
    private Task<string> RegisterAsync(AdminClient api, string name, int port, IEnumerable<object> upstreams)
    {
        var sidecar = new { Port = _inboundPorts[name] = FreePorts.Next(), Checks = Array.Empty<object>(), Proxy = new { upstreams } };
        var service = new { name, port, Address = "127.0.0.1", Connect = new { SidecarService = sidecar } };
        return api.PutAsync("/v1/agent/service/register", JsonSerializer.Serialize(service));
    }

    /// <param name="callers">The folder of the callers' programs.</param>
    /// <param name="destinations">That of the destinations' programs.</param>
    private async Task<Dictionary<string, string>> CallAsync(ClusterProcesses cluster, AdminClient api, string callers, string destinations)
    {
        var sidecars = new List<SidecarProcess>();
        try
        {
            foreach (var (prefix, programs) in new[] { ("to", destinations), ("from", callers) })
            {
                foreach (var name in Protocols.Select(protocol => $"{prefix}-{protocol}"))
                {
                    var token = await api.FieldAsync(
                        "SecretID", HttpMethod.Put, "/v1/acl/token", $$"""{"ServiceIdentities": [{"ServiceName": "{{name}}"}]}""");
                    sidecars.Add(await SidecarProcess.StartFromAsync(
                        programs, name, _folder.Path, cluster.GrpcAddress(0), "--sidecar-for", name, "--token", token,
                        "--inbound-addr", $"127.0.0.1:{_inboundPorts[name]}", "--outbound-addr", "127.0.0.1:0"));
                    await sidecars[^1].WaitUntilReadyAsync();
                }
            }

            var outcomes = new Dictionary<string, string>();
            foreach (var ((caller, destination), port) in _upstreams)
            {
                foreach (var version in new[] { HttpVersion.Version11, HttpVersion.Version20 })
                    outcomes[$"{caller} to {destination} over HTTP/{version}"] = await StatusesAsync(port, version);
            }

            TestContext.Current.TestOutputHelper?.WriteLine($"{callers} to {destinations}:\n{string.Join('\n', outcomes)}");
            return outcomes;
        }
        finally
        {
            sidecars.ForEach(sidecar => sidecar.Process.Send(Signal.Kill));
            foreach (var sidecar in sidecars)
                await sidecar.DisposeAsync();
        }
    }
}

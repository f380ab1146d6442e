using System.Net;
using System.Net.Sockets;
using System.Text;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Traffic;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Tests.AccessLogs;

public sealed class MetricsTests
{
    private readonly CertFactory _certs = new();

    [Fact]
    public async Task Requests_OnBothSides_AreCountedWithTheirOutcome()
    {
        await using var app = await FakeApp.SayingAsync("ok");
        await using var api = await Sidecar.ForAppAsync(_certs, "api", app.Port);
        await using var web = await Sidecar.StartAsync(_certs, "web");
        using var client = Sidecar.Client(await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", api.InboundPort)));
        await client.GetStringAsync("/");
        await client.GetStringAsync("/");
        await api.MustApplyAsync(s => s with { Intentions = Sidecar.Policy("api", IntentionAction.Allow, Sidecar.Deny("web", "api")) });

        using var denied = await client.GetAsync("/");

        await ShowsAsync(web, "konsul_mesh_requests_total", "reporter=\"source\"", "destination_service=\"api\"", "status_code=\"200\"", " 2");
        await ShowsAsync(api, "konsul_mesh_requests_total", "reporter=\"destination\"", $"source_principal=\"{_certs.Id("web")}\"", "status_code=\"200\"", " 2");
        await ShowsAsync(api, "konsul_mesh_requests_total", "response_flags=\"INT\"", "status_code=\"403\"", " 1");

        // Counted by connection, and web may have more than one.
        await ShowsAsync(api, "konsul_proxy_authz_denied_total", "intention_id=\"deny-1\"", "source=\"web\"");
    }

    [Fact]
    public async Task TcpConnections_OnBothSides_AreCountedWithTheirBytes()
    {
        using var echo = TcpEcho.Start();
        await using var api = await Sidecar.ForAppAsync(_certs, "db", echo.Port, ServiceProtocol.Tcp);
        await using var web = await Sidecar.StartAsync(_certs, "web");
        using (var client = new TcpClient("127.0.0.1", await web.AddUpstreamAsync("db", ServiceProtocol.Tcp, ("a", api.InboundPort))))
        {
            await TcpEcho.RoundTripAsync(client, "hello");
            Assert.Equal("", await TcpEcho.EndAsync(client));
        }

        foreach (var sidecar in new[] { web, api })
        {
            await ShowsAsync(sidecar, "konsul_mesh_tcp_received_bytes_total", " 5");
            await ShowsAsync(sidecar, "konsul_mesh_tcp_sent_bytes_total", " 5");
            await ShowsAsync(sidecar, "konsul_mesh_tcp_connections_closed_total", "response_flags=\"-\"", " 1");
        }
    }

    [Theory]
    [InlineData(Lane.Fast, true)]
    [InlineData(Lane.Fast, false)]
    [InlineData(Lane.Pipeline, true)]
    public async Task Stream_WhileItIsOpen_HasItsBytesCounted_AndOnlyOnce(Lane lane, bool reportsTraffic)
    {
        var end = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var app = await FakeApp.StartAsync(async http =>
        {
            await http.Response.WriteAsync("first");
            await end.Task;
            await http.Response.WriteAsync("end");
        });
        var options = Sidecar.LongTimeouts with { FastestLane = lane, ReportTraffic = reportsTraffic };
        await using var api = await Sidecar.ForAppAsync(_certs, "api", app.Port);
        await using var web = await Sidecar.StartAsync(_certs, "web", options: options);
        using var client = Sidecar.Client(await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", api.InboundPort)));
        using var response = await client.GetAsync("/", HttpCompletionOption.ResponseHeadersRead);

        await Eventually.HoldsAsync("the first bytes are counted", () =>
        {
            if (reportsTraffic)
                web.Engine.CollectTraffic();
            var lines = web.MetricLines("konsul_mesh_http_sent_bytes_total");
            return Task.FromResult(lines.Exists(line => line.EndsWith(" 5", StringComparison.Ordinal)));
        });
        end.SetResult();
        await response.Content.ReadAsStringAsync();
        await web.EndedAsync(1);
        await ShowsAsync(web, "konsul_mesh_http_sent_bytes_total", " 8");
    }

    [Fact]
    public async Task TcpTurn_LastsFromTheClientsLastBytes_ToTheServersNextOnes()
    {
        var time = new ManualTimeProvider(DateTimeOffset.UtcNow);
        using var database = new TcpListener(IPAddress.Loopback, 0);
        database.Start();
        await using var db = await Sidecar.ForAppAsync(_certs, "db", ((IPEndPoint)database.LocalEndpoint).Port, ServiceProtocol.Tcp);
        var options = Sidecar.LongTimeouts with { ReportTraffic = true };
        await using var web = await Sidecar.StartAsync(_certs, "web", options: options, time: time);
        using var client = new TcpClient("127.0.0.1", await web.AddUpstreamAsync("db", ServiceProtocol.Tcp, ("a", db.InboundPort)));
        using var server = await database.AcceptTcpClientAsync().WaitAsync(Eventually.DefaultTimeout);

        await SendAsync(server, client, "greeting", thenSeconds: 1);
        await SendAsync(client, server, "select", thenSeconds: 1);
        await SendAsync(client, server, " 1;", thenSeconds: 2);
        await ShowsAsync(web, "konsul_mesh_tcp_oldest_wait_seconds", "destination_service=\"db\"", " 2");
        var waiting = Assert.Single(web.Engine.CollectTraffic().Edges).Value;
        await SendAsync(server, client, "one row", thenSeconds: 1);
        await SendAsync(server, client, "a notification", thenSeconds: 1);
        var answered = Assert.Single(web.Engine.CollectTraffic().Edges).Value;

        Assert.Equal((0, 1, 2), (waiting.Turns.Sum(), waiting.Waiting, waiting.OldestWait.TotalSeconds));
        Assert.Equal((1, 1, 0), (answered.Turns.Sum(), answered.Turns[TurnBuckets.IndexOf(2)], answered.Waiting));
        await ShowsAsync(web, "konsul_mesh_tcp_turn_duration_seconds_sum", " 2");
        Assert.Empty(web.MetricLines("konsul_mesh_tcp_oldest_wait_seconds{"));

        async Task SendAsync(TcpClient from, TcpClient to, string text, int thenSeconds)
        {
            await from.GetStream().WriteAsync(Encoding.ASCII.GetBytes(text));
            Assert.Equal(text, await TcpEcho.ReadAsync(to, text.Length));
            time.Advance(TimeSpan.FromSeconds(thenSeconds));
        }
    }

    private static Task ShowsAsync(Sidecar sidecar, string name, params string[] parts) => Eventually.HoldsAsync($"{name} {string.Join(' ', parts)}", () =>
    {
        var lines = sidecar.MetricLines(name);
        return Task.FromResult(
            lines.Any(l => parts.All(p => p[0] == ' ' ? l.EndsWith(p, StringComparison.Ordinal) : l.Contains(p, StringComparison.Ordinal)))
                ? null
                : string.Join('\n', lines));
    });
}

using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Tests.Authorization;

/// <summary>The services web and prod/web call staging/api.</summary>
public sealed class CallerNamespaceTests : IDisposable
{
    private const string Api = "staging/api";

    private readonly CertFactory _certs = new();

    [Fact]
    public async Task Http_CallersOfTheSameName_HaveTheirOwnIntentionsLimitsAndMetrics()
    {
        await using var app = await FakeApp.StartAsync(c => c.Response.WriteAsync(c.Request.Headers["x-forwarded-client-cert"].ToString()));
        await using var api = await Sidecar.ForAppAsync(_certs, Api, app.Port);
        await using var web = await Sidecar.StartAsync(_certs, "web");
        await using var prodWeb = await Sidecar.StartAsync(_certs, "prod/web");
        using var client = Sidecar.Client(await ConnectAsync(web, api, ServiceProtocol.Http));
        using var prodClient = Sidecar.Client(await ConnectAsync(prodWeb, api, ServiceProtocol.Http));
        var limit = new RateLimitRule { Name = "one", Limit = 1, Window = TimeSpan.FromHours(1), Mode = "local", Key = ["source-service"] };
        await api.MustApplyAsync(s => s with
        {
            Intentions = Sidecar.Policy(Api, IntentionAction.Deny, Allow("web"), Allow("*")),
            RateLimits = s.RateLimits.Add(Api, new RateLimitPolicy { Limits = [limit], Instances = 1 }),
        });

        Assert.Equal(HttpStatusCode.Forbidden, await StatusAsync(prodClient));
        Assert.Equal(HttpStatusCode.OK, await StatusAsync(client));
        Assert.Equal(HttpStatusCode.TooManyRequests, await StatusAsync(client));

        await api.MustApplyAsync(s => s with { Intentions = Sidecar.Policy(Api, IntentionAction.Deny, Allow("prod/*")) });

        Assert.Contains("/ns/prod/dc/dc1/svc/web", await prodClient.GetStringAsync("/"), StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.Forbidden, await StatusAsync(client));
        string[] labels =
            ["source_service=\"web\"", "source_namespace=\"prod\"", "destination_service=\"api\"", "destination_namespace=\"staging\""];
        await Eventually.HoldsAsync("both sidecars report the namespaces", () => Task.FromResult(new[] { api, prodWeb }.All(
            s => s.MetricLines("konsul_mesh_requests_total").Exists(line => labels.All(l => line.Contains(l, StringComparison.Ordinal))))));
    }

    [Fact]
    public async Task Tcp_DenyForOneNamespace_ClosesOnlyItsConnections()
    {
        using var echo = TcpEcho.Start();
        await using var api = await Sidecar.ForAppAsync(_certs, Api, echo.Port, ServiceProtocol.Tcp);
        await using var web = await Sidecar.StartAsync(_certs, "web");
        await using var prodWeb = await Sidecar.StartAsync(_certs, "prod/web");
        using var open = new TcpClient("127.0.0.1", await ConnectAsync(web, api, ServiceProtocol.Tcp));
        using var prodOpen = new TcpClient("127.0.0.1", await ConnectAsync(prodWeb, api, ServiceProtocol.Tcp));
        Assert.Equal(("a", "b"), (await TcpEcho.RoundTripAsync(open, "a"), await TcpEcho.RoundTripAsync(prodOpen, "b")));

        await api.MustApplyAsync(s => s with { Intentions = Sidecar.Policy(Api, IntentionAction.Allow, Sidecar.Deny("prod/web", "*/*")) });

        Assert.Equal("", await TcpEcho.ReadToEndAsync(prodOpen));
        Assert.Equal("c", await TcpEcho.RoundTripAsync(open, "c"));
    }

    public void Dispose() => _certs.Dispose();

    private static Intention Allow(string source) => Sidecar.Deny(source, Api) with { Action = IntentionAction.Allow };

    private static async Task<HttpStatusCode> StatusAsync(HttpClient client)
    {
        using var response = await client.GetAsync("/");
        return response.StatusCode;
    }

    private static Task<int> ConnectAsync(Sidecar caller, Sidecar api, ServiceProtocol protocol) =>
        caller.AddUpstreamAsync(Api, protocol, ("a", api.InboundPort));
}

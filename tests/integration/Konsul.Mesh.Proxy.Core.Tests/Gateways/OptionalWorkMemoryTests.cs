using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.Transport.Buffers;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Tests.Gateways;

/// <summary>Mirroring and compression take only the memory that the buffer budget has to spare, and fail no call for lack of it.</summary>
public sealed class OptionalWorkMemoryTests : IDisposable
{
    private const int Mebibyte = 1024 * 1024;
    private const int BudgetBytes = 12 * Mebibyte;

    private readonly CertFactory _certs = new();

    public void Dispose() => _certs.Dispose();

    [Theory]
    [InlineData(Mebibyte, 40)]
    [InlineData(0, 2000)]
    public async Task Copies_ThatTheMirrorNeverReads_StayWithinTheBudget(int bodyBytes, int calls)
    {
        await using var app = await FakeApp.StartAsync(http => http.Request.Body.CopyToAsync(Stream.Null));
        await using var gateway = await StartAsync(Lane.Fast, app.Port);
        using var client = Sidecar.Client(gateway.Port("ingress:0"));
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        await gateway.AddUpstreamAsync("shadow", Model.Catalog.ServiceProtocol.Http, ("a", ((IPEndPoint)silent.LocalEndpoint).Port));
        var mirror = new RouteMirror("shadow.default.dc1", 100)
        {
            MaxBodyBytes = 16 * Mebibyte,
            MaxRequests = 10_000,
            Timeout = TimeSpan.FromHours(1),
        };
        var table = new RouteTable("api.default.dc1", [new() { Shares = [new("api.default.dc1", RouteShare.Whole)], Mirrors = [mirror] }]);
        await gateway.MustApplyAsync(s => s with { RouteTables = s.RouteTables.SetItem("api.default.dc1", table) });

        for (var i = 0; i < calls; i++)
        {
            await PostAsync();
        }

        await gateway.EndedAsync(calls);
        var pending = calls - Dropped();
        Assert.InRange(pending * Math.Max(bodyBytes, BufferBudget.SocketCost), 1, BudgetBytes);

        // Copies that fail give their memory back.
        silent.Stop();
        await Eventually.HoldsAsync("a copy is made again", async () =>
        {
            var droppedBefore = Dropped();
            await PostAsync();
            await gateway.EndedAsync(++calls);
            return Dropped() == droppedBefore;
        });

        double Dropped() => gateway.Metrics.Mirrors.Dropped(mirror.Cluster).Value;

        async Task PostAsync()
        {
            using var response = await client.PostAsync("/", new ByteArrayContent(new byte[bodyBytes]));
            Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        }
    }

    [Theory]
    [InlineData(Lane.Fast)]
    [InlineData(Lane.Pipeline)]
    public async Task SlowResponses_BeyondTheBudget_PassUncompressed(Lane lane)
    {
        // There is no room for so many encoders.
        const int Calls = 40;
        var release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var app = await FakeApp.StartAsync(async http =>
        {
            http.Response.ContentType = "text/html";
            await http.Response.WriteAsync("first ");
            await release.Task.WaitAsync(Eventually.DefaultTimeout);
            await http.Response.WriteAsync("second");
        });
        await using var gateway = await StartAsync(lane, app.Port);
        using var client = Sidecar.Client(gateway.Port("ingress:0"));
        client.DefaultRequestHeaders.AcceptEncoding.Add(new("gzip"));

        List<HttpResponseMessage> open = [];
        for (var i = 0; i < Calls; i++)
        {
            open.Add(await client.GetAsync("/", HttpCompletionOption.ResponseHeadersRead));
        }

        release.SetResult();
        Assert.InRange(open.Count(IsCompressed), 1, Calls - 1);
        foreach (var response in open)
        {
            var body = await response.Content.ReadAsStringAsync();
            Assert.Equal(IsCompressed(response), body != "first second");
        }

        await gateway.EndedAsync(Calls);
        await Eventually.HoldsAsync("responses are compressed again", async () => IsCompressed(await client.GetAsync("/")));

        static bool IsCompressed(HttpResponseMessage response) => response.Content.Headers.ContentEncoding.Contains("gzip");
    }

    private async Task<Sidecar> StartAsync(Lane lane, int appPort)
    {
        var buffers = new BufferBudget().Using(20, ofMebibytes: 48);
        var options = Sidecar.LongTimeouts with { Buffers = buffers, FastestLane = lane, CompressesResponses = true };
        var gateway = await Sidecar.StartAsync(_certs, "web", options);
        await gateway.AddUnmeshedUpstreamAsync("api", appPort);
        await gateway.AddIngressAsync(usesTls: false);
        return gateway;
    }
}

using System.Net;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Tests.Http.Http1;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Konsul.Mesh.Proxy.Core.Tests.Outbound;

/// <summary>Failures that come too late for a retry.</summary>
public sealed partial class UnhealthyEndpointTests
{
    [Theory]
    [InlineData(Lane.Fast, "14", "ejected")]
    [InlineData(Lane.Pipeline, "14", "ejected")]
    [InlineData(Lane.Fast, "5", "ok")]
    [InlineData(Lane.Pipeline, "5", "ok")]
    [InlineData(Lane.Fast, "4", "ejected")]
    [InlineData(Lane.Fast, "4", "ok", "message")]
    [InlineData(Lane.Pipeline, "4", "ok", "message")]
    [InlineData(Lane.Fast, null, "ok")]
    [InlineData(Lane.Pipeline, null, "ok")]
    public async Task GrpcCalls_ThatEndAfterTheirHeaders_CountByTheirTrailers(Lane lane, string? status, string health, string body = "")
    {
        var app = Own(await FakeApp.StartAsync(
            async c =>
            {
                c.Response.ContentType = "application/grpc";
                await c.Response.WriteAsync(body);
                await (status is null ? Task.Delay(Timeout.InfiniteTimeSpan, _time, c.RequestAborted) : Task.CompletedTask);
                c.Response.AppendTrailer("grpc-status", status);
            },
            HttpProtocols.Http2));
        var api = Own(await Sidecar.ForAppAsync(_certs, "api", app.Port, ServiceProtocol.Grpc));
        await StartAsync(ServiceProtocol.Grpc, [api.InboundPort], lane: lane);
        using var client = Sidecar.Client(_port);

        for (var i = 0; i < 5; i++)
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, "/echo.Echo/Say") { Content = new ByteArrayContent([]) };
            (request.Version, request.VersionPolicy) = (HttpVersion.Version20, HttpVersionPolicy.RequestVersionExact);
            request.Content.Headers.ContentType = new("application/grpc");
            request.Headers.Add("TE", "trailers");
            using var response = await client.SendAsync(
                request, status is null ? HttpCompletionOption.ResponseHeadersRead : HttpCompletionOption.ResponseContentRead);
        }

        await Eventually.TrueAsync(() => Endpoints[0].Pending == 0, () => Endpoints);
        Assert.Equal(health, Endpoints[0].Health);
    }

    [Theory]
    [InlineData(true, "")]
    [InlineData(false, "")]
    [InlineData(true, "greeting")]
    public async Task Connections_ThatTheAppResets_AreFailuresOnlyBeforeItsFirstByte(bool kmux, string greeting)
    {
        using var app = RawApp.Start(async c =>
        {
            await c.ReadHeadAsync();
            await c.WriteAsync(greeting);
            c.Stream.Socket.Close(0);
        });
        var api = Own(await Sidecar.ForAppAsync(_certs, "api", app.Port, ServiceProtocol.Tcp));
        await StartAsync(ServiceProtocol.Tcp, [api.InboundPort], kmux);

        for (var i = 0; i < 5; i++)
        {
            await CallAsync();
        }

        Assert.Equal(greeting.Length == 0, (await CallAsync()).EndsWith("backup", StringComparison.Ordinal));
        await Eventually.TrueAsync(() => new[] { _web, api }.All(s => ReportsUc(s) == (greeting.Length == 0)), () => Endpoints);

        static bool ReportsUc(Sidecar sidecar) => sidecar.MetricLines("konsul").Any(l => l.Contains("\"UC\"", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Connections_ThatTheAppResetsOnAccept_FailOver(bool kmux)
    {
        using var app = RawApp.Start(c =>
        {
            c.Stream.Socket.Close(0);
            return Task.CompletedTask;
        });
        await StartAsync(ServiceProtocol.Tcp, [Own(await Sidecar.ForAppAsync(_certs, "api", app.Port)).InboundPort], kmux);

        for (var i = 0; i < 5; i++)
        {
            // The reset may arrive before the request is written.
            await Record.ExceptionAsync(() => CallAsync("\0"));
        }

        Assert.EndsWith("backup", await CallAsync(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Lane.Fast, false)]
    [InlineData(Lane.Fast, true)]
    [InlineData(Lane.Pipeline, false)]
    [InlineData(Lane.Pipeline, true)]
    public async Task LargeUploads_AfterAConnectFailure_AvoidTheInstanceUntilItsAppIsBack(Lane lane, bool isChunked)
    {
        var api = Own(await Sidecar.ForAppAsync(_certs, "api", FreePorts.Closed, ServiceProtocol.Http));
        await StartAsync(ServiceProtocol.Http, [api.InboundPort], lane: lane);
        using var client = Sidecar.Client(_port);
        client.DefaultRequestHeaders.TransferEncodingChunked = isChunked;
        Assert.EndsWith("backup", await CallAsync(), StringComparison.Ordinal);

        for (var i = 0; i < 4; i++)
        {
            Assert.Equal("backup", await UploadAsync());
        }

        await api.EndedAsync(1);
        var app = Own(await FakeApp.SayingAsync("api"));
        await api.MustApplyAsync(s => s with { Inbound = s.Inbound! with { LocalPort = app.Port } });
        await Eventually.HoldsAsync("the instance returns", async () => await UploadAsync() == "api");

        async Task<string> UploadAsync()
        {
            _time.Advance(4 * Tick);
            using var body = new ByteArrayContent(new byte[100_000]);
            using var response = await client.PostAsync("/", body);
            return await response.Content.ReadAsStringAsync();
        }
    }
}

using System.Net;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Konsul.Mesh.AspNetCore;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using static Konsul.Mesh.EndToEnd.Tests.InProcess.InProcessFixture;

namespace Konsul.Mesh.EndToEnd.Tests.InProcess;

/// <summary>A client that controls its own connections stays out of the mesh, and within its egress rules.</summary>
[Collection(nameof(InProcessMesh))]
public sealed class OwnConnectionTests(InProcessFixture fixture)
{
    private const string Own = "own";

    /// <summary>127.0.0.9, in a form that does not count as loopback.</summary>
    private const string OutsideHost = "[::ffff:127.0.0.9]";

    private int _dials;

    [Theory]
    [InlineData("callback", "WithKonsulMesh()")]
    [InlineData("subclass", "its primary handler is a OwnHandler")]
    public async Task CallToAService_ByNameOrAddress_IsRefusedWithTheRemedy(string kind, string remedy)
    {
        await using var pair = await fixture.StartPairAsync(client: (builder, _) => AddClient(builder, kind));
        var client = ClientOf(pair.Web, name: Own);
        var sidecars = await fixture.Mesh.Server.Http.GetFromJsonAsync<JsonNode>($"/v1/catalog/connect/{pair.ApiName}");
        var address = (string)sidecars![0]!["ServiceTaggedAddresses"]!["consul-virtual"]!["Address"]!;
        string[] hosts = [pair.ApiName, $"{pair.ApiName}.service.konsul", .. kind == "subclass" ? [address] : Array.Empty<string>()];

        foreach (var host in hosts)
        {
            var refused = await Assert.ThrowsAsync<HttpRequestException>(() => client.GetAsync($"http://{host}/up"));
            Assert.Contains(remedy, refused.Message, StringComparison.Ordinal);
        }

        Assert.Equal(0, _dials);
    }

    [Fact]
    public async Task Consent_CoversTheCallbackThatItWasGivenFor()
    {
        await using var pair = await fixture.StartPairAsync(client: (builder, _) =>
        {
            builder.Services.ConfigureHttpClientDefaults(all => all.UseSocketsHttpHandler((handler, _) =>
            {
                handler.ConnectCallback = DialAsync;
                handler.WithKonsulMesh();
            }));
            builder.Services.AddHttpClient(Own)
                .UseSocketsHttpHandler((handler, _) => handler.ConnectCallback = (_, _) => throw new IOException("internal host"));
        });

        Assert.Equal(pair.ApiName, await pair.Http.GetStringAsync("/up"));
        await Assert.ThrowsAsync<HttpRequestException>(() => ClientOf(pair.Web, pair.ApiName, Own).GetAsync("/up"));
    }

    [Fact]
    public async Task OutsideCall_RunsTheCallbackAndIsReported()
    {
        await using var outside = await FakeApp.SayingAsync("outside", address: IPAddress.Parse("127.0.0.9"));
        await using var app = await fixture.StartAsync(fixture.NewName("web"), configure: builder => AddClient(builder, "callback"));

        Assert.Equal("outside", await ClientOf(app, name: Own).GetStringAsync($"http://{OutsideHost}:{outside.Port}"));

        Assert.Equal(1, _dials);
        await Eventually.HoldsAsync("the map has the host", async () =>
        {
            var map = await fixture.Mesh.Server.Http.GetStringAsync("/v1/mesh/traffic/map");
            return map.Contains($"127.0.0.9:{outside.Port}", StringComparison.Ordinal) ? null : map;
        });
    }

    [Theory]
    [InlineData("callback")]
    [InlineData("consent")]
    [InlineData("subclass")]
    public async Task ConfinedApp_LosesItsOpenConnection_AndOpensNoOther(string kind)
    {
        await using var outside = await FakeApp.SayingAsync("outside", address: IPAddress.Parse("127.0.0.9"));
        var space = fixture.NewName("confined");
        await using var app = await fixture.StartAsync($"{space}/web", configure: builder => AddClient(builder, kind));
        var client = ClientOf(app, name: Own);
        var url = $"http://{OutsideHost}:{outside.Port}";
        Assert.Equal("outside", await client.GetStringAsync(url));

        await ConfineAsync(space);

        await Eventually.HoldsAsync("the open connection is no longer used", async () =>
            await Record.ExceptionAsync(() => client.GetStringAsync(url)) is HttpRequestException);
        var dials = _dials;
        await Assert.ThrowsAsync<HttpRequestException>(() => client.GetAsync($"http://{OutsideHost}:{FreePorts.Closed}"));
        Assert.Equal(dials, _dials);
    }

    [Fact]
    public async Task ConfinedApp_StillReachesAUnixSocket()
    {
        using var folder = new TemporaryFolder();
        var path = folder.File("daemon.sock");
        var daemonBuilder = WebApplication.CreateSlimBuilder();
        daemonBuilder.Logging.ClearProviders();
        daemonBuilder.WebHost.ConfigureKestrel(kestrel => kestrel.ListenUnixSocket(path));
        await using var daemon = daemonBuilder.Build();
        daemon.MapGet("/", () => "daemon");
        await daemon.StartAsync();
        var space = fixture.NewName("confined");
        await ConfineAsync(space);
        await using var app = await fixture.StartAsync($"{space}/web", configure: builder =>
            builder.Services.AddHttpClient(Own).UseSocketsHttpHandler((handler, _) =>
            {
                handler.UseProxy = false;
                handler.ConnectCallback = async (_, cancellation) =>
                {
                    var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
                    await socket.ConnectAsync(new UnixDomainSocketEndPoint(path), cancellation);
                    return new NetworkStream(socket, ownsSocket: true);
                };
            }));

        // A label of more than 63 characters fails to resolve without a query.
        Assert.Equal("daemon", await ClientOf(app, name: Own).GetStringAsync($"http://{new string('d', 64)}/"));
    }

    private Task ConfineAsync(string space) => fixture.Mesh.Server.PutAsync(
        "/v1/config", new { Kind = "mesh", TransparentProxy = new { MeshDestinationsOnlyNamespaces = new[] { space } } });

    private void AddClient(WebApplicationBuilder builder, string kind) =>
        builder.Services.AddHttpClient(Own).ConfigurePrimaryHttpMessageHandler(() => kind switch
        {
            "subclass" => new OwnHandler { UseProxy = false },
            "consent" => new SocketsHttpHandler { UseProxy = false, ConnectCallback = DialAsync }.WithKonsulMesh(),
            _ => new SocketsHttpHandler { UseProxy = false, ConnectCallback = DialAsync },
        });

    private async ValueTask<Stream> DialAsync(SocketsHttpConnectionContext context, CancellationToken cancellation)
    {
        Interlocked.Increment(ref _dials);
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        await socket.ConnectAsync(context.DnsEndPoint, cancellation);
        return new NetworkStream(socket, ownsSocket: true);
    }

    private sealed class OwnHandler : HttpClientHandler;
}

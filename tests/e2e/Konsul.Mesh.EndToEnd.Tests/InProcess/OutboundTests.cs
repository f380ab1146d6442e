using System.IO.Compression;
using System.Net;
using System.Net.Sockets;
using System.Net.WebSockets;
using System.Security.Cryptography;
using System.Text;
using Grpc.Core;
using Konsul.Mesh.AspNetCore;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using static Konsul.Mesh.EndToEnd.Tests.InProcess.InProcessFixture;

namespace Konsul.Mesh.EndToEnd.Tests.InProcess;

/// <summary>.NET's clients in an app with the library.</summary>
[Collection(nameof(InProcessMesh))]
public sealed class OutboundTests(InProcessFixture fixture)
{
    [Fact]
    public async Task HttpClient_ByAnyNameOrScheme_ReachesTheService()
    {
        await using var pair = await fixture.StartPairAsync();
        var api = pair.ApiName;
        string[] origins =
        [
            $"https://{api}", $"https+http://{api}", $"http://{api}.service.konsul", $"http://{api}.:8080",
            $"http://{api}.service.default.ns.konsul", $"http://{api}.service.dc1.consul", $"http://{api}.service.default.ns.dc1.dc.konsul",
        ];

        foreach (var origin in origins)
        {
            Assert.Equal(api, await pair.Http.GetStringAsync($"{origin}/up"));
        }

        using var request = new HttpRequestMessage(HttpMethod.Get, "/up") { Headers = { Host = "shop.example" } };
        using var response = await Task.Run(() => pair.Http.Send(request));
        Assert.Equal(api, await response.Content.ReadAsStringAsync());
    }

    [Fact]
    public async Task Call_WithoutAnIntention_Gets403FromItsDestination()
    {
        await using var pair = await fixture.StartPairAsync();
        await using var stranger = await fixture.StartAsync(fixture.NewName("stranger"));

        await UntilStatusAsync(ClientOf(stranger, pair.ApiName), "/up", HttpStatusCode.Forbidden);
        await fixture.Mesh.Server.DeleteIntentionAsync(pair.WebName, pair.ApiName);
        await UntilStatusAsync(pair.Http, "/up", HttpStatusCode.Forbidden);
    }

    [Theory]
    [InlineData("1.1")]
    [InlineData("2.0")]
    public async Task LargeBody_InBothDirections_ArrivesWholeInItsOwnProtocol(string version)
    {
        await using var pair = await fixture.StartPairAsync(app => app.MapPost("/echo", async context =>
        {
            var body = new MemoryStream();
            await context.Request.Body.CopyToAsync(body);
            context.Response.Headers["x-protocol"] = context.Request.Protocol;
            await context.Response.Body.WriteAsync(body.ToArray());
        }));
        var sent = RandomNumberGenerator.GetBytes(5_000_000);
        using var request = new HttpRequestMessage(HttpMethod.Post, "/echo")
        {
            Content = new ByteArrayContent(sent),
            Version = Version.Parse(version),
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };

        using var response = await pair.Http.SendAsync(request);

        Assert.Equal(SHA256.HashData(sent), SHA256.HashData(await response.Content.ReadAsByteArrayAsync()));
        Assert.Equal(version == "1.1" ? "HTTP/1.1" : "HTTP/2", response.Headers.GetValues("x-protocol").Single());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task PrimaryHandler_KeepsItsRedirectsCookiesAndDecompression(bool isClassic)
    {
        await using var pair = await fixture.StartPairAsync(
            app =>
            {
                app.MapGet("/login", (HttpResponse response) =>
                {
                    response.Cookies.Append("session", "s1");
                    return Results.Redirect("/home");
                });
                app.MapGet("/home", async context =>
                {
                    context.Response.Headers.ContentEncoding = "gzip";
                    await using var compressed = new GZipStream(context.Response.Body, CompressionLevel.Fastest);
                    await compressed.WriteAsync(Encoding.UTF8.GetBytes(context.Request.Cookies["session"]!));
                });
            },
            client: (builder, _) => builder.Services.AddHttpClient("own").ConfigurePrimaryHttpMessageHandler(() => isClassic
                ? new HttpClientHandler { AutomaticDecompression = DecompressionMethods.GZip }
                : new SocketsHttpHandler { AutomaticDecompression = DecompressionMethods.GZip }));

        Assert.Equal("s1", await ClientOf(pair.Web, pair.ApiName, "own").GetStringAsync("/login"));
    }

    [Fact]
    public async Task HttpProxy_GetsOutsideCallsAndNoneToServices()
    {
        await using var proxy = await FakeApp.SayingAsync("proxy");
        await using var pair = await fixture.StartPairAsync();
        var handler = new SocketsHttpHandler { Proxy = new WebProxy($"http://127.0.0.1:{proxy.Port}") };
        using var client = new HttpClient(pair.WebMesh.CreateHandler(handler));

        Assert.Equal(pair.ApiName, await client.GetStringAsync($"http://{pair.ApiName}/up"));
        Assert.Equal("proxy", await client.GetStringAsync("http://outside.test/up"));
    }

    [Fact]
    public async Task OutsideHost_IsDialedDirectlyAndFailsAsUsual()
    {
        await using var outside = await FakeApp.SayingAsync("outside");
        await using var web = await fixture.StartAsync(fixture.NewName("web"));
        var client = ClientOf(web);

        Assert.Equal("outside", await client.GetStringAsync($"http://localhost:{outside.Port}"));
        var refused = await Assert.ThrowsAsync<HttpRequestException>(() => client.GetAsync($"http://127.0.0.1:{FreePorts.Next()}"));
        Assert.Equal(SocketError.ConnectionRefused, Assert.IsType<SocketException>(refused.InnerException).SocketErrorCode);
    }

    [Fact]
    public async Task GrpcClient_FromTheFactory_MakesUnaryAndStreamingCalls()
    {
        await using var pair = await fixture.StartPairAsync(
            app => app.MapGrpcService<EchoService>(),
            EchoService.AddTo,
            (builder, api) => builder.Services.AddGrpcClient<EchoService.Client>(options => options.Address = new Uri($"https://{api}")));
        var client = pair.Web.Services.GetRequiredService<EchoService.Client>();

        Assert.Equal($"{pair.WebName}: one", await client.CallAsync("one"));
        Assert.Equal("no such item", (await Assert.ThrowsAsync<RpcException>(() => client.CallAsync("fail"))).Status.Detail);
        using var stream = client.Stream();
        foreach (var text in new[] { "two", new string('x', 300_000) })
        {
            await stream.RequestStream.WriteAsync(text);
            Assert.True(await stream.ResponseStream.MoveNext());
            Assert.Equal($"{pair.WebName}: {text}", stream.ResponseStream.Current);
        }

        await stream.RequestStream.CompleteAsync();
        Assert.False(await stream.ResponseStream.MoveNext());
    }

    [Theory]
    [InlineData("ws", "1.1")]
    [InlineData("wss", "1.1")]
    [InlineData("ws", "2.0")]
    public async Task WebSocket_EchoesAndCloses(string scheme, string version)
    {
        await using var pair = await fixture.StartPairAsync(app =>
        {
            app.UseWebSockets();
            app.Map("/socket", async context =>
            {
                using var accepted = await context.WebSockets.AcceptWebSocketAsync();
                var buffer = new byte[16];
                var message = await accepted.ReceiveAsync(buffer, default);
                await accepted.SendAsync(buffer[..message.Count], WebSocketMessageType.Binary, endOfMessage: true, default);
                await accepted.CloseAsync(WebSocketCloseStatus.NormalClosure, "done", default);
            });
        });
        using var invoker = new HttpMessageInvoker(pair.WebMesh.CreateHandler());
        using var socket = new ClientWebSocket();
        socket.Options.HttpVersion = Version.Parse(version);
        socket.Options.HttpVersionPolicy = HttpVersionPolicy.RequestVersionExact;
        var received = new byte[3];

        await socket.ConnectAsync(new Uri($"{scheme}://{pair.ApiName}/socket"), invoker, default);
        await socket.SendAsync(new byte[] { 1, 2, 3 }, WebSocketMessageType.Binary, endOfMessage: true, default);
        await socket.ReceiveAsync(received, default);
        await socket.CloseAsync(WebSocketCloseStatus.NormalClosure, null, default);

        Assert.Equal([1, 2, 3], received);
        Assert.Equal("done", socket.CloseStatusDescription);
    }

    /// <summary>The mesh makes 3 attempts and the handler 4, which would multiply to 12.</summary>
    [Fact]
    public async Task StandardResilienceHandler_AddsItsRetriesInsteadOfMultiplying()
    {
        var headers = new List<string>();
        await using var pair = await fixture.StartPairAsync(
            app => app.MapGet("/down", (HttpRequest request) =>
            {
                headers.Add(string.Join(',', request.Headers.Keys));
                return Results.StatusCode(503);
            }),
            client: (builder, _) => builder.Services.AddHttpClient("resilient")
                .AddStandardResilienceHandler(options => options.Retry.Delay = TimeSpan.FromMilliseconds(1)));
        await fixture.Mesh.Server.PutAsync("/v1/config", new { Kind = "service-defaults", Name = pair.ApiName, Protocol = "http" });
        await fixture.Mesh.Server.PutAsync("/v1/config", new
        {
            Kind = "service-router",
            Name = pair.ApiName,
            Routes = new[] { new { Destination = new { NumRetries = 2, RetryOnStatusCodes = new List<int> { 503 } } } },
        });
        await Eventually.HoldsAsync("the route retries", async () => await AttemptsAsync(pair.Http) == 3);

        Assert.Equal(3 + 3, await AttemptsAsync(ClientOf(pair.Web, pair.ApiName, "resilient")));
        Assert.DoesNotContain(headers, names => names.Contains("konsul-repeat", StringComparison.OrdinalIgnoreCase));

        async Task<int> AttemptsAsync(HttpClient client)
        {
            headers.Clear();
            using var response = await client.GetAsync("/down");
            return headers.Count;
        }
    }

    [Fact]
    public async Task UpstreamPort_CarriesATcpClientToASidecar()
    {
        await using var database = TcpEcho.Start();
        var (web, db, port) = (fixture.NewName("web"), fixture.NewName("db"), FreePorts.Next());
        await fixture.Mesh.Server.SetIntentionAsync(web, db, "allow");
        await fixture.Mesh.AddSidecarAsync(db, db, database.Port, "--protocol", "tcp");
        await using var app = await fixture.StartAsync(web, configure: b => b.Configuration["Konsul:Mesh:Upstream:0"] = $"{db}:{port}");

        await Eventually.HoldsAsync("the port echoes", async () =>
        {
            using var client = new TcpClient("127.0.0.1", port);
            return await TcpEcho.RoundTripAsync(client, "select 1") == "select 1";
        });
    }

    [Fact]
    public async Task CallerThatBlocksItsOwnContext_StallsNoCall()
    {
        await using var pair = await fixture.StartPairAsync();

        // Nothing that is posted to this scheduler runs until the task has returned.
        var exclusive = new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler;
        var calling = Task.Factory.StartNew(
            () => pair.Http.GetStringAsync("/up").GetAwaiter().GetResult(), default, TaskCreationOptions.None, exclusive);

        Assert.Equal(pair.ApiName, await calling.WaitAsync(Eventually.DefaultTimeout));
    }

    [Fact]
    public async Task ClientWithoutTheMesh_KeepsItsOwnHandler()
    {
        var handler = new SocketsHttpHandler();
        await using var web = await fixture.StartAsync(fixture.NewName("web"), configure: builder =>
            builder.Services.AddHttpClient("plain").ConfigurePrimaryHttpMessageHandler(() => handler).WithoutKonsulMesh());

        ClientOf(web, name: "plain");

        Assert.Null(handler.ConnectCallback);
    }
}

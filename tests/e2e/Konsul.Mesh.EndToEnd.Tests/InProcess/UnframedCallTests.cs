using System.Net;
using System.Text;
using Grpc.Core;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.EndToEnd.Tests.InProcess;

/// <summary>Which gRPC calls skip HTTP/2 in memory, and how they follow the mesh's rules and their connection.</summary>
[Collection(nameof(InProcessMesh))]
public sealed class UnframedCallTests(InProcessFixture fixture)
{
    /// <summary>It fails if a new runtime has changed the stages of <see cref="SocketsHttpHandler"/>.</summary>
    [Theory]
    [InlineData("http")]
    [InlineData("https")]
    public async Task Call_AfterTheFirst_IsUnframed(string scheme)
    {
        await using var grpc = await ScriptedGrpc.StartAsync(fixture, isMeshed: true, scheme: scheme);
        Assert.False(grpc.WasUnframed);

        Assert.Equal("second", await grpc.Call("second"));

        Assert.True(grpc.WasUnframed);
    }

    [Theory]
    [InlineData("filter")]
    [InlineData("encoding")]
    [InlineData("credentials")]
    [InlineData("limit")]
    public async Task Handler_WithASettingOfItsConnections_KeepsUsingThem(string setting)
    {
        SocketsHttpHandler sockets = setting switch
        {
            "filter" => new() { PlaintextStreamFilter = (context, _) => new(context.PlaintextStream) },
            "encoding" => new() { ResponseHeaderEncodingSelector = (_, _) => Encoding.UTF8 },
            "credentials" => new() { Credentials = new NetworkCredential("user", "password") },
            _ => new() { MaxResponseHeadersLength = 1 },
        };
        await using var grpc = await ScriptedGrpc.StartAsync(fixture, isMeshed: true, sockets);

        Assert.Equal("second", await grpc.Call("second"));

        Assert.False(grpc.WasUnframed);
    }

    [Fact]
    public async Task Route_RetriesAnUnframedCallWithItsMessage()
    {
        await using var grpc = await ScriptedGrpc.StartAsync(fixture, isMeshed: true);
        var attempts = 0;
        grpc.OnCall = (input, output, call) =>
            ++attempts == 1 ? throw new RpcException(new Status(StatusCode.Unavailable, "")) : ScriptedGrpc.EchoAsync(input, output, call);

        await RouteAsync(grpc, new { NumRetries = 1, RetryOn = new List<string> { "unavailable" } });

        await Eventually.HoldsAsync("the route retries", async () =>
        {
            attempts = 0;
            return await OutcomeOfAsync(grpc.Call("again")) == "again";
        });
        Assert.True(grpc.WasUnframed);
    }

    /// <summary>Only the general path edits the Date header.</summary>
    [Fact]
    public async Task Route_ThatNeedsTheGeneralPath_SendsCallsOnTheConnection()
    {
        await using var grpc = await ScriptedGrpc.StartAsync(fixture, isMeshed: true);

        await RouteAsync(grpc, new { RequestHeaders = new { Remove = (string[])["date"] } });

        await Eventually.HoldsAsync("calls are framed", async () => await grpc.Call("hello") == "hello" && !grpc.WasUnframed);
    }

    [Fact]
    public async Task Intention_ThatIsDeleted_DeniesTheNextCall()
    {
        await using var grpc = await ScriptedGrpc.StartAsync(fixture, isMeshed: true);

        await fixture.Mesh.Server.DeleteIntentionAsync(grpc.Apps.WebName, grpc.Apps.ApiName);

        await Eventually.HoldsAsync("calls are denied", async () => await OutcomeOfAsync(grpc.Call("")) == "PermissionDenied");
        Assert.True(grpc.WasUnframed);
    }

    [Fact]
    public async Task Stream_OutlivesTheConnectionThatItLeftIdle()
    {
        var sockets = new SocketsHttpHandler { PooledConnectionIdleTimeout = TimeSpan.FromSeconds(1) };
        await using var grpc = await ScriptedGrpc.StartAsync(fixture, isMeshed: true, sockets);
        using var stream = await OpenUnframedAsync(grpc);

        await Eventually.HoldsAsync("a call opens a new connection", async () => await grpc.Call("x") == "x" && !grpc.WasUnframed);

        await stream.RequestStream.WriteAsync("later");
        Assert.True(await stream.ResponseStream.MoveNext());
        Assert.Equal("later", stream.ResponseStream.Current);
    }

    [Fact]
    public async Task Stream_ThatIsOpenWhenItsAppStops_FailsAsUnavailable()
    {
        await using var grpc = await ScriptedGrpc.StartAsync(fixture, isMeshed: true);
        using var stream = await OpenUnframedAsync(grpc);
        var reading = stream.ResponseStream.MoveNext();

        await grpc.Apps.Web.DisposeAsync().AsTask().WaitAsync(Eventually.DefaultTimeout);

        var failure = await Assert.ThrowsAsync<RpcException>(() => reading.WaitAsync(Eventually.DefaultTimeout));
        Assert.Equal(StatusCode.Unavailable, failure.StatusCode);
    }

    [Fact]
    public async Task Caller_ThatBlocksItsOwnContext_StallsNoCall()
    {
        await using var grpc = await ScriptedGrpc.StartAsync(fixture, isMeshed: true);
        var exclusive = new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler;
        var method = ScriptedGrpc.MethodOf(MethodType.Unary);
        var large = new string('x', 1_000_000);

        var calling = Task.Factory.StartNew(
            () => grpc.Invoker.BlockingUnaryCall(method, null, default, large), default, TaskCreationOptions.None, exclusive);

        Assert.Equal(large, await calling.WaitAsync(Eventually.DefaultTimeout));
        Assert.True(grpc.WasUnframed);
    }

    /// <summary>The code behind the handler runs on the thread that delivers the response.</summary>
    [Fact]
    public async Task Caller_ThatBlocksAfterItsResponse_StallsNoCall()
    {
        await using var grpc = await ScriptedGrpc.StartAsync(fixture, isMeshed: true);
        using var invoker = new HttpMessageInvoker(grpc.Handler, disposeHandler: false);
        using var request = new HttpRequestMessage(HttpMethod.Post, new Uri(grpc.Address, ScriptedGrpc.Path))
        {
            Content = new UnsizedContent { Headers = { ContentType = new("application/grpc") } },
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };

        var calling = Task.Run(async () =>
        {
            using var response = await invoker.SendAsync(request, default);
            Assert.True(grpc.WasUnframed);
            return grpc.Invoker.BlockingUnaryCall(ScriptedGrpc.MethodOf(MethodType.Unary), null, default, "nested");
        });

        Assert.Equal("nested", await calling.WaitAsync(Eventually.DefaultTimeout));
    }

    /// <summary>Where the connection may end at any moment, a stream can be the one that opens the next.</summary>
    private static async Task<AsyncDuplexStreamingCall<string, string>> OpenUnframedAsync(ScriptedGrpc grpc)
    {
        AsyncDuplexStreamingCall<string, string>? stream = null;
        await Eventually.HoldsAsync("a stream is unframed", async () =>
        {
            stream?.Dispose();
            stream = grpc.Stream();
            await stream.RequestStream.WriteAsync("open");
            return await stream.ResponseStream.MoveNext() && grpc.WasUnframed;
        });
        return stream!;
    }

    /// <returns>The reply, or the name of the status.</returns>
    private static async Task<string> OutcomeOfAsync(AsyncUnaryCall<string> call)
    {
        try
        {
            return await call;
        }
        catch (RpcException e)
        {
            return e.StatusCode.ToString();
        }
    }

    private async Task RouteAsync(ScriptedGrpc grpc, object destination)
    {
        var (server, name) = (fixture.Mesh.Server, grpc.Apps.ApiName);
        await server.PutAsync("/v1/config", new { Kind = "service-defaults", Name = name, Protocol = "grpc" });
        var routes = new[] { new { Destination = destination } };
        await server.PutAsync("/v1/config", new { Kind = "service-router", Name = name, Routes = routes });
    }

    private sealed class UnsizedContent : HttpContent
    {
        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) => Task.CompletedTask;

        protected override bool TryComputeLength(out long length)
        {
            length = -1;
            return false;
        }
    }
}

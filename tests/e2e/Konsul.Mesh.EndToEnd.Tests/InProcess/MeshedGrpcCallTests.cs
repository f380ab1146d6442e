using System.Net;
using System.Text;
using Grpc.Core;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.EndToEnd.Tests.InProcess;

/// <summary>How the library's gRPC calls follow the mesh's rules, their handler's settings and their app's life.</summary>
[Collection(nameof(InProcessMesh))]
public sealed class MeshedGrpcCallTests(InProcessFixture fixture)
{
    [Theory]
    [InlineData("http")]
    [InlineData("https")]
    public async Task Call_OnAnOpenConnection_GetsItsReply(string scheme)
    {
        await using var grpc = await ScriptedGrpc.StartAsync(fixture, isMeshed: true, scheme: scheme);

        Assert.Equal("second", await grpc.Call("second"));
    }

    [Theory]
    [InlineData("filter")]
    [InlineData("encoding")]
    [InlineData("credentials")]
    [InlineData("limit")]
    public async Task Handler_WithASettingOfItsConnections_CallsThroughTheMesh(string setting)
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
    }

    [Fact]
    public async Task Route_RetriesACallWithItsMessage()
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
    }

    /// <summary>Only the general path edits the Date header.</summary>
    [Fact]
    public async Task Route_ThatNeedsTheGeneralPath_AppliesToCalls()
    {
        await using var grpc = await ScriptedGrpc.StartAsync(fixture, isMeshed: true);
        grpc.OnCall = (_, output, call) => output.WriteAsync(call.RequestHeaders.GetValue("date") ?? "no date");
        var dated = new CallOptions(new Metadata { { "date", "today" } });
        Assert.Equal("today", await grpc.Call("", dated));

        await RouteAsync(grpc, new { RequestHeaders = new { Remove = (string[])["date"] } });

        await Eventually.HoldsAsync("the route removes the header", async () => await grpc.Call("", dated) == "no date");
    }

    [Fact]
    public async Task Intention_ThatIsDeleted_DeniesTheNextCall()
    {
        await using var grpc = await ScriptedGrpc.StartAsync(fixture, isMeshed: true);

        await fixture.Mesh.Server.DeleteIntentionAsync(grpc.Apps.WebName, grpc.Apps.ApiName);

        await Eventually.HoldsAsync("calls are denied", async () => await OutcomeOfAsync(grpc.Call("")) == "PermissionDenied");
    }

    [Fact]
    public async Task Stream_ThatIsOpenWhenItsAppStops_FailsAsUnavailable()
    {
        await using var grpc = await ScriptedGrpc.StartAsync(fixture, isMeshed: true);
        using var stream = grpc.Stream();
        await stream.RequestStream.WriteAsync("open");
        Assert.True(await stream.ResponseStream.MoveNext());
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
    }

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
            return grpc.Invoker.BlockingUnaryCall(ScriptedGrpc.MethodOf(MethodType.Unary), null, default, "nested");
        });

        Assert.Equal("nested", await calling.WaitAsync(Eventually.DefaultTimeout));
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

using System.Net;
using System.Net.Sockets;
using Grpc.Core;
using Grpc.Net.Client;
using Konsul.Mesh.AspNetCore;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using static Konsul.Mesh.EndToEnd.Tests.InProcess.InProcessFixture;

namespace Konsul.Mesh.EndToEnd.Tests.InProcess;

/// <summary>A call to a service never leaves the mesh, even while the service has no instance.</summary>
[Collection(nameof(InProcessMesh))]
public sealed class AbsentServiceTests(InProcessFixture fixture)
{
    [Theory]
    [InlineData("http")]
    [InlineData("https")]
    public async Task OnlyInstance_Restarts_CallsGet503MeanwhileAndNoneGoesToDns(string scheme)
    {
        await using var pair = await fixture.StartPairAsync();
        var url = $"{scheme}://{pair.ApiName}/up";
        using var pooled = new HttpClient(pair.WebMesh.CreateHandler(WithoutDns()));
        using var channel = GrpcChannel.ForAddress(url, new() { HttpHandler = pair.WebMesh.CreateHandler(WithoutDns()) });
        await pooled.GetStringAsync(url);

        await pair.Api.StopAsync();
        await fixture.Mesh.Server.DeleteIntentionAsync(pair.WebName, pair.ApiName);

        using var fresh = new HttpClient(pair.WebMesh.CreateHandler(WithoutDns()));
        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await pooled.GetAsync(url)).StatusCode);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await fresh.GetAsync(url)).StatusCode);
        var failure = await Assert.ThrowsAsync<RpcException>(() => new EchoService.Client(channel.CreateCallInvoker()).CallAsync("one"));
        Assert.Equal(StatusCode.Unavailable, failure.StatusCode);

        await fixture.Mesh.Server.SetIntentionAsync(pair.WebName, pair.ApiName, "allow");
        await using var restarted = await fixture.StartAsync(pair.ApiName);
        await UntilStatusAsync(pooled, url, HttpStatusCode.OK);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Caller_StartsWhileTheServiceIsDown_Gets503(bool hasEverRun)
    {
        var (web, api) = (fixture.NewName("web"), fixture.NewName("api"));
        if (hasEverRun)
        {
            await using var stopped = await fixture.StartAsync(api);
            await stopped.StopAsync();
        }
        else
        {
            await fixture.Mesh.Server.SetIntentionAsync(web, api, "allow");
        }

        await using var app = await fixture.StartAsync(web);
        using var client = new HttpClient(MeshOf(app).CreateHandler(WithoutDns()));

        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await client.GetAsync($"http://{api}/up")).StatusCode);
    }

    /// <summary>A server of 0.3.0, or one that has restarted, stops listing the service. Deleting a resolver has the same effect.</summary>
    [Fact]
    public async Task Service_ThatTheServersForget_StaysAServiceForItsCaller()
    {
        var api = fixture.NewName("api");
        await fixture.Mesh.Server.PutAsync("/v1/config", new { Kind = "service-resolver", Name = api });
        var admin = FreePorts.Next();
        await using var app = await fixture.StartAsync(
            fixture.NewName("web"), configure: builder => builder.Configuration["Konsul:Mesh:AdminAddr"] = $"127.0.0.1:{admin}");
        using var client = new HttpClient(MeshOf(app).CreateHandler(WithoutDns()));
        await UntilStatusAsync(client, $"http://{api}/up", HttpStatusCode.ServiceUnavailable);

        (await fixture.Mesh.Server.Http.DeleteAsync($"/v1/config/service-resolver/{api}")).EnsureSuccessStatusCode();
        await Eventually.HoldsAsync("the app has lost the cluster", async () =>
            !(await ClientOf(app).GetStringAsync($"http://127.0.0.1:{admin}/clusters")).Contains($"{api}.", StringComparison.Ordinal));

        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await client.GetAsync($"http://{api}/up")).StatusCode);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await client.GetAsync($"http://{api}/up")).StatusCode);
    }

    [Fact]
    public async Task Name_JoinsTheMeshLater_LeavesItsPlaintextConnection()
    {
        var (web, api) = (fixture.NewName("web"), fixture.NewName("api"));
        await using var unmeshed = await FakeApp.SayingAsync("plaintext");
        await using var app = await fixture.StartAsync(web);
        var handler = new SocketsHttpHandler
        {
            UseProxy = false,
            ConnectCallback = (_, _) => new(new TcpClient("127.0.0.1", unmeshed.Port).GetStream()),
        };
        using var client = new HttpClient(MeshOf(app).CreateHandler(handler));
        Assert.Equal("plaintext", await client.GetStringAsync($"http://{api}/up"));

        await fixture.Mesh.Server.SetIntentionAsync(web, api, "allow");
        await using var meshed = await fixture.StartAsync(api);
        using var other = new HttpClient(MeshOf(app).CreateHandler(WithoutDns()));
        await UntilStatusAsync(other, $"http://{api}/up", HttpStatusCode.OK);

        Assert.Equal(api, await client.GetStringAsync($"http://{api}/up"));
    }

    private static IKonsulMesh MeshOf(WebApplication app) => app.Services.GetRequiredService<IKonsulMesh>();

    private static SocketsHttpHandler WithoutDns() => new()
    {
        UseProxy = false,
        ConnectCallback = (context, _) => throw new IOException($"{context.DnsEndPoint.Host} went to DNS."),
    };
}

using Grpc.Core;
using Grpc.Net.Client;
using Grpc.Net.Client.Configuration;
using Konsul.Mesh.AspNetCore;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;

namespace Konsul.Mesh.EndToEnd.Tests.InProcess;

/// <summary>Balancing, connectivity states and <c>WaitForReady</c> of a gRPC channel to a service.</summary>
[Collection(nameof(InProcessMesh))]
public sealed class GrpcChannelTests(InProcessFixture fixture)
{
    [Theory]
    [InlineData("http://{0}")]
    [InlineData("dns:///{0}")]
    [InlineData("dns:///{0}.service.konsul:5000")]
    public async Task FactoryClient_WithRoundRobin_ReachesTheService(string address)
    {
        await using var pair = await fixture.StartPairAsync(Map, EchoService.AddTo, (builder, api) => builder.Services
            .AddGrpcClient<EchoService.Client>(options => options.Address = new Uri(address.Replace("{0}", api, StringComparison.Ordinal)))
            .ConfigureChannel(channel => Balance(channel)));

        var client = pair.Web.Services.GetRequiredService<EchoService.Client>();

        Assert.Equal($"{pair.WebName}: one", await client.CallAsync("one"));
    }

    [Theory]
    [InlineData("http://")]
    [InlineData("dns:///")]
    public async Task OwnChannel_WithRoundRobin_Connects(string scheme)
    {
        await using var pair = await fixture.StartPairAsync(Map, EchoService.AddTo);
        using var channel = GrpcChannel.ForAddress(scheme + pair.ApiName, Balance(new()).UseKonsulMeshForGrpc(pair.WebMesh));

        await channel.ConnectAsync();

        Assert.Equal(ConnectivityState.Ready, channel.State);
        Assert.Equal($"{pair.WebName}: one", await new EchoService.Client(channel.CreateCallInvoker()).CallAsync("one"));
    }

    [Fact]
    public async Task WaitForReady_WaitsForTheFirstInstance_OrUntilItsDeadline()
    {
        var (web, api) = (fixture.NewName("web"), fixture.NewName("api"));
        await fixture.Mesh.Server.SetIntentionAsync(web, api, "allow");
        await using var app = await fixture.StartAsync(web);
        var handler = app.Services.GetRequiredService<IKonsulMesh>().CreateHandler();
        using var channel = GrpcChannel.ForAddress($"http://{api}", new() { HttpHandler = handler });
        var client = new EchoService.Client(channel.CreateCallInvoker());
        var patient = new CallOptions().WithWaitForReady();

        var waiting = client.CallAsync("one", patient);
        var ordinary = await Assert.ThrowsAsync<RpcException>(() => client.CallAsync("two"));
        var deadline = TimeProvider.System.GetUtcNow().AddMilliseconds(200).UtcDateTime;
        var limited = await Assert.ThrowsAsync<RpcException>(() => client.CallAsync("three", patient.WithDeadline(deadline)));
        await using var late = await fixture.StartAsync(api, Map, EchoService.AddTo);

        Assert.Equal((StatusCode.Unavailable, StatusCode.DeadlineExceeded), (ordinary.StatusCode, limited.StatusCode));
        Assert.Equal($"{web}: one", await waiting);
    }

    private static void Map(WebApplication app) => app.MapGrpcService<EchoService>();

    private static GrpcChannelOptions Balance(GrpcChannelOptions channel)
    {
        channel.Credentials = ChannelCredentials.Insecure;
        channel.ServiceConfig = new ServiceConfig { LoadBalancingConfigs = { new RoundRobinConfig() } };
        return channel;
    }
}

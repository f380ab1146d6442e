using System.Collections.Concurrent;
using System.Reflection;
using Grpc.Core;
using Grpc.Health.V1;
using Grpc.Net.Client;
using Grpc.Net.Client.Balancer;
using Grpc.Net.Client.Configuration;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;

namespace FrameworkTests;

/// <summary>The features of gRPC's client that need its own connections, toward servers outside the mesh.</summary>
public sealed class GrpcFeatureTests(Sites sites) : IAsyncDisposable
{
    private readonly LocalApps _apps = new(sites);
    private readonly ConcurrentDictionary<int, int> _callsByPort = new();

    public ValueTask DisposeAsync() => _apps.DisposeAsync();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task RoundRobin_OverAResolver_ReachesEveryServer(bool withLibrary)
    {
        int[] ports = [Processes.FreePort(), Processes.FreePort()];
        await Task.WhenAll(ports.Select(StartServerAsync));
        var resolver = new StaticResolverFactory(_ => ports.Select(port => new BalancerAddress("127.0.0.9", port)));
        var client = await ClientAsync(withLibrary, "static:///health", channel =>
        {
            channel.Credentials = ChannelCredentials.Insecure;
            channel.ServiceProvider = new ServiceCollection().AddSingleton<ResolverFactory>(resolver).BuildServiceProvider();
            channel.ServiceConfig = new ServiceConfig { LoadBalancingConfigs = { new RoundRobinConfig() } };
        });

        await sites.Programs.EventuallyAsync(async () =>
        {
            await client.Health.CheckAsync(new());
            Assert.Equal(2, _callsByPort.Count);
        });
    }

    [Theory]
    [InlineData(true, LocalApps.OutsideHost)]
    [InlineData(true, "127.0.0.9")]
    [InlineData(false, LocalApps.OutsideHost)]
    public async Task ConnectAndWaitForReady_WaitForAServerThatStartsLater(bool withLibrary, string host)
    {
        var port = Processes.FreePort();
        var client = await ClientAsync(withLibrary, $"http://{host}:{port}", channel =>
            channel.ServiceConfig = new ServiceConfig { LoadBalancingConfigs = { new RoundRobinConfig() } });
        using var call = client.Health.CheckAsync(new(), new CallOptions().WithWaitForReady());
        await sites.Programs.EventuallyAsync(() =>
        {
            Assert.Equal(ConnectivityState.TransientFailure, client.Channel.State);
            return Task.CompletedTask;
        });

        await StartServerAsync(port);

        await client.Channel.ConnectAsync();
        Assert.Equal(HealthCheckResponse.Types.ServingStatus.Serving, (await call).Status);
    }

    [Fact]
    public async Task RetryPolicy_TowardAService_LeavesTheConnectionsToTheMesh()
    {
        var service = LocalApps.NewName();
        await _apps.StartAsync(service, all => all.AddGrpc().Services.AddGrpcHealthChecks(), app => app.MapGrpcHealthChecksService());
        var policy = new RetryPolicy
        {
            MaxAttempts = 2,
            InitialBackoff = TimeSpan.FromMilliseconds(1),
            MaxBackoff = TimeSpan.FromMilliseconds(1),
            BackoffMultiplier = 1,
            RetryableStatusCodes = { StatusCode.Unavailable },
        };
        var caller = await _apps.StartCallerAsync(service, all => AddClient(all, $"http://{service}.service.konsul", channel =>
            channel.ServiceConfig = new() { MethodConfigs = { new() { Names = { MethodName.Default }, RetryPolicy = policy } } }));

        var health = caller.Services.GetRequiredService<Client>().Health;

        var refused = await Assert.ThrowsAsync<RpcException>(() => health.CheckAsync(new() { Service = "absent" }).ResponseAsync);
        Assert.Equal(StatusCode.NotFound, refused.StatusCode);
    }

    private static void AddClient(IServiceCollection services, string address, Action<GrpcChannelOptions> configure) =>
        services.AddGrpcClient<Client>(options => options.Address = new Uri(address)).ConfigureChannel(configure);

    private async Task<Client> ClientAsync(bool withLibrary, string address, Action<GrpcChannelOptions> configure)
    {
        var app = await _apps.StartAsync(withLibrary ? LocalApps.NewName() : null, all => AddClient(all, address, configure));
        return app.Services.GetRequiredService<Client>();
    }

    private Task StartServerAsync(int port) => _apps.StartOutsideAsync(port, HttpProtocols.Http2, usesTls: false, app =>
    {
        app.Use((context, next) =>
        {
            _callsByPort.AddOrUpdate(port, 1, (_, calls) => calls + 1);
            return next(context);
        });
        app.MapGrpcHealthChecksService();
    });

    public sealed class Client(CallInvoker invoker)
    {
        public Health.HealthClient Health { get; } = new(invoker);

        /// <summary>The factory offers no other way to the channel.</summary>
        public GrpcChannel Channel => (GrpcChannel)invoker.GetType()
            .GetProperty("Channel", BindingFlags.Instance | BindingFlags.NonPublic)!.GetValue(invoker)!;
    }
}

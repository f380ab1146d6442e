using System.Net.Sockets;
using Konsul.Mesh.Api.InFlight;
using Konsul.Mesh.Etcd.Protocol;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Audit;
using Konsul.Mesh.Server.Features.EtcdGateway;
using Konsul.Mesh.Server.Http.Protection;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;

namespace Konsul.Mesh.Server.Startup;

/// <summary>The port of etcd's gRPC API: HTTP/2 without TLS, the default of etcd clients. Nothing else is served there.</summary>
internal sealed class EtcdListener : IAsyncDisposable
{
    /// <summary>Fits a transaction with a few 512 KiB values.</summary>
    private const int MaxMessage = 2 * 1024 * 1024;

    private readonly WebApplication _app;
    private readonly CancellationToken _forced;

    private EtcdListener(WebApplication app, CancellationToken forced) => (_app, _forced) = (app, forced);

    public int Port { get; private init; }

    public static async Task<EtcdListener> StartAsync(
        HostPort address, ServerParts parts, EtcdApi api, EtcdCaller caller, MemoryBudgets budgets, AclTransitionGuard transition,
        ProtectionOptions limits, ProtectionMetrics protection, AuditLog? audit, CancellationToken cancellationToken)
    {
        var builder = BareHost.CreateBuilder(parts.Logging);
        builder.Services.AddSingleton(parts.Time);
        builder.Services.AddSingleton(limits).AddSingleton(protection).AddSingleton<IConnectionListenerFactory, LimitedTransport>();
        builder.Services.AddGrpc(options => options.MaxReceiveMessageSize = MaxMessage);
        var calls = GrpcAudit.Register(builder.Services, audit);
        builder.WebHost.ConfigureKestrel(kestrel =>
        {
            ServerListeners.Limit(kestrel);
            kestrel.Limits.MaxRequestBodySize = null;
            kestrel.Listen(address.ToEndPoint(), listen => listen.Protocols = HttpProtocols.Http2);
        });
        var app = builder.Build();
        app.Use(transition.InvokeAsync);
        app.Use((http, next) => EtcdCallMemory.InvokeAsync(http, next, new RequestMemory(http, budgets, parts.Time), MaxMessage));
        app.UseRouting();
        app.MapGrpcService(KV.BindService(new EtcdKvService(api, caller)));
        app.MapGrpcService(Lease.BindService(new EtcdLeaseService(api, caller, parts.Drain.Draining)));
        app.MapGrpcService(Watch.BindService(new EtcdWatchService(api, caller, calls, parts.Drain.Draining)));
        app.MapGrpcReflection(KV.Descriptor, Lease.Descriptor, Watch.Descriptor);
        try
        {
            await app.StartAsync(cancellationToken);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            await app.DisposeAsync();
            throw new StartupException(ExitCode.Unavailable, $"cannot listen for etcd clients on {address}: {e.Message.TrimEnd('.')}", e);
        }

        var bound = ((IApplicationBuilder)app).ServerFeatures.Get<IServerAddressesFeature>()!.Addresses.Select(a => new Uri(a)).Single();
        return new EtcdListener(app, parts.Drain.Forced) { Port = bound.Port };
    }

    public async ValueTask DisposeAsync()
    {
        await _app.StopAsync(_forced);
        await _app.DisposeAsync();
    }
}

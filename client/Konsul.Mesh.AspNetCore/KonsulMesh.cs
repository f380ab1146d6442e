using Konsul.Mesh.AspNetCore.Configuration;
using Konsul.Mesh.AspNetCore.Inbound;
using Konsul.Mesh.AspNetCore.Membership;
using Konsul.Mesh.AspNetCore.Outbound;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Proxy.Core.Outbound;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Konsul.Mesh.AspNetCore;

/// <summary>
/// Ties the member to the host's life. It starts before every hosted service, or earlier if a client or an upstream port is used first,
/// and stops after all of them.
/// </summary>
internal sealed class KonsulMesh : IKonsulMesh, IHostedLifecycleService, IAsyncDisposable, IDisposable
{
    private readonly SharedMember _shared;
    private readonly AppSettings _settings;
    private readonly MeshSwitch _switch;
    private readonly IServiceProvider _services;
    private readonly Lock _lock = new();

    /// <summary>Null until the host starts, and while the mesh is off.</summary>
    private MemberRun? _ofHost;
    private bool _hasOpenedUpstreams;
    private bool _isDisposed;

    public KonsulMesh(SharedMember shared, AppSettings settings, MeshSwitch mesh, IServiceProvider services)
    {
        _shared = shared;
        _settings = settings;
        _switch = mesh;
        _services = services;
        var routes = new MeshRoutes(() => shared.Dialer, JoinAsync, TimeProvider.System);
        var connector = new MeshConnector(routes, TimeProvider.System);
        Handlers = new MeshHandlers(routes, connector, new(() => services.GetRequiredService<ILogger<MeshHandlers>>()));
    }

    public MeshHandlers Handlers { get; }

    /// <summary>Resolved late, because a logger provider may need an HTTP client, which needs this object.</summary>
    private ILogger Log => field ??= _services.GetRequiredService<ILogger<KonsulMesh>>();

    private InProcessMember? Member => _ofHost?.Member;

    public Task WaitUntilJoinedAsync(CancellationToken cancellationToken = default) =>
        _switch.IsOn ? JoinAsync().WaitAsync(cancellationToken) : Task.CompletedTask;

    public HttpMessageHandler CreateHandler(SocketsHttpHandler? handler = null)
    {
        handler ??= new SocketsHttpHandler { EnableMultipleHttp2Connections = true };
        return Wrap(handler);
    }

    /// <param name="own">See <see cref="HandlerCopy.IsPossible"/>.</param>
    public HttpMessageHandler Wrap(HttpMessageHandler own)
    {
        if (!_switch.IsOn)
        {
            return own;
        }

        GrpcClients.DisableOwnConnections(own);
        return Handlers.Wrap(own);
    }

    /// <summary>Opens the upstream ports. Only a client on one of them makes the app join before it starts.</summary>
    public void OnHostBuilt()
    {
        if (!_switch.IsOn || _shared.HasStarted || Interlocked.Exchange(ref _hasOpenedUpstreams, true))
        {
            return;
        }

        try
        {
            if (_settings.UpstreamPortsOf(_settings.Read(_settings.Early)) is [_, ..] ports)
            {
                _shared.Upstreams.Open(ports);
                _shared.Upstreams.OnFirstClient(() => TryStart(replaces: false));
            }
        }
        catch (StartupException e)
        {
            // The start tries again, and then fails with the reason.
            Log.LogDebug("Cannot open the upstream ports yet: {Reason}", Redactor.Redact(e.Message));
        }
    }

    public Task StartingAsync(CancellationToken cancellationToken)
    {
        if (!_switch.IsOn)
        {
            RefuseIfInPod();
            Log.LogInformation("Not joining the mesh, because {Reason}.", _switch.WhyOff);
            return Task.CompletedTask;
        }

        if (!FactoryClients.IsHooked(_services))
        {
            throw new InvalidOperationException(
                "The clients of IHttpClientFactory would call services in plaintext, because the app has removed the mesh's "
                + "IHttpMessageHandlerBuilderFilter and replaced HttpMessageHandlerBuilder. Call AddKonsulMesh after both.");
        }

        _ofHost = Start(replaces: true);
        return _ofHost.Starting;
    }

    /// <summary>The obsolete <c>WebHost</c> calls only this, and would serve its default ports outside the mesh.</summary>
    public Task StartAsync(CancellationToken cancellationToken) => _switch.IsOn && _ofHost is null
        ? throw new NotSupportedException("The mesh needs the generic host. Use Host.CreateDefaultBuilder with ConfigureWebHostDefaults.")
        : Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken)
    {
        if (Member is not { } member)
        {
            return Task.CompletedTask;
        }

        var obstacle = CheckServer();

        // The health checks run for the life of the app, so they must not inherit the context of its start.
        using (ExecutionContext.SuppressFlow())
        {
            return Task.Run(() => member.OnAppStarted(obstacle), CancellationToken.None);
        }
    }

    public Task StoppingAsync(CancellationToken cancellationToken) => Member?.WithdrawAsync(cancellationToken) ?? Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Member?.LeaveAsync(cancellationToken) ?? Task.CompletedTask;

    public ValueTask DisposeAsync()
    {
        lock (_lock)
        {
            _isDisposed = true;
        }

        if (_hasOpenedUpstreams)
        {
            _shared.Upstreams.Dispose();
        }

        return _shared.ReleaseAsync(_settings);
    }

    /// <summary>A container that is disposed synchronously refuses a service that lacks this method.</summary>
    public void Dispose() => Task.Run(() => DisposeAsync().AsTask()).GetAwaiter().GetResult();

    /// <summary>Such a pod counts as meshed, while its app would serve its ports without intentions.</summary>
    private void RefuseIfInPod()
    {
        var options = _settings.Early;
        if (options.Enabled == false && options.Settings.TryGetValue("Pod", out var pod) && !string.IsNullOrEmpty(pod))
        {
            var reason = $"{_switch.WhyOff}, but the pod is in the mesh; remove that setting or the annotation konsul.io/library";
            throw new OptionsValidationException(Options.DefaultName, typeof(KonsulMeshOptions), [reason]);
        }
    }

    private MemberRun Start(bool replaces) => TryStart(replaces) ?? throw new ObjectDisposedException(nameof(IKonsulMesh));

    /// <returns>Null if the container is disposed.</returns>
    private MemberRun? TryStart(bool replaces)
    {
        lock (_lock)
        {
            return _isDisposed ? null : _shared.Start(_settings, _services, replaces);
        }
    }

    private async Task<InProcessDialer> JoinAsync()
    {
        while (true)
        {
            // Another member follows one that is disposed before it has joined.
            if (await Start(replaces: false).JoinedAsync().ConfigureAwait(false) is { } dialer)
            {
                return dialer;
            }
        }
    }

    /// <summary>Warns of what the app's server does outside the mesh.</summary>
    /// <returns>Why the mesh cannot call it; null if it can, or if the app has no server.</returns>
    private string? CheckServer()
    {
        if (_services.GetService<IServer>() is not { } server)
        {
            return null;
        }

        var addresses = server.Features.Get<IServerAddressesFeature>()?.Addresses ?? [];
        foreach (var address in addresses.Where(address => !MemoryTransport.IsOwnAddress(address)))
        {
            // A loopback port is what any app behind a sidecar has.
            var isLoopback = Uri.TryCreate(address, UriKind.Absolute, out var url) && url.IsLoopback;
            var level = isLoopback ? LogLevel.Information : LogLevel.Warning;
            Log.Log(level, "The app also listens on {Address}, where the mesh neither authenticates nor authorizes calls.", address);
        }

        if (_services.GetRequiredService<MemoryTransport>().IsBound)
        {
            return null;
        }

        Log.LogWarning("The mesh cannot call this app, because its server is {Server} and not Kestrel.", server.GetType().Name);
        return $"The app's server is {server.GetType().Name}, which the mesh cannot call.";
    }
}

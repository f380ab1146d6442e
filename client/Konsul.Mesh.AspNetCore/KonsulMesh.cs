using System.Diagnostics.Metrics;
using System.Globalization;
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
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Konsul.Mesh.AspNetCore;

/// <summary>
/// Ties the member to the host's life. It starts before every hosted service, or earlier if a client is used first, and stops after all
/// of them. Its clock is always the system's, because certificates expire by it.
/// </summary>
internal sealed class KonsulMesh : IKonsulMesh, IHostedLifecycleService, IAsyncDisposable, IDisposable
{
    private const string MeterName = "Konsul.Mesh";

    private readonly string _processSuffix = Guid.NewGuid().ToString("N", CultureInfo.InvariantCulture)[..8];
    private readonly IServiceProvider _services;
    private readonly ILogger _log;
    private readonly Lazy<Task<InProcessMember>> _member;
    private readonly List<IDisposable?> _watchers = [];
    private readonly Lock _reloading = new();
    private int _isDisposed;

    public KonsulMesh(IServiceProvider services, ILogger<KonsulMesh> log)
    {
        _services = services;
        _log = log;
        _member = new Lazy<Task<InProcessMember>>(() => Detach(StartMemberAsync));
        Connector = new MeshConnector(JoinAsync, TimeProvider.System);
    }

    public MeshConnector Connector { get; }

    /// <summary>Null unless it has started.</summary>
    private InProcessMember? Started => _member is { IsValueCreated: true, Value.IsCompletedSuccessfully: true }
        ? _member.Value.GetAwaiter().GetResult()
        : null;

    public Task WaitUntilJoinedAsync(CancellationToken cancellationToken = default) => JoinAsync().WaitAsync(cancellationToken);

    public HttpMessageHandler CreateHandler(SocketsHttpHandler? handler = null)
    {
        handler ??= new SocketsHttpHandler { EnableMultipleHttp2Connections = true };
        Connector.Attach(handler);
        return new MeshRequestHandler(Connector) { InnerHandler = handler };
    }

    public Task StartingAsync(CancellationToken cancellationToken) => _member.Value;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken)
    {
        WarnOfOtherPorts();
        return Detach(() =>
        {
            Started!.OnAppStarted();
            return Task.FromResult(true);
        });
    }

    public Task StoppingAsync(CancellationToken cancellationToken) => Started?.WithdrawAsync(cancellationToken) ?? Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Started?.LeaveAsync(cancellationToken) ?? Task.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) != 0 || !_member.IsValueCreated)
        {
            return;
        }

        await ((Task)_member.Value).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _watchers.ForEach(watcher => watcher?.Dispose());
        await (Started?.DisposeAsync() ?? ValueTask.CompletedTask);
    }

    /// <summary>A container that is disposed synchronously refuses a service that lacks this method.</summary>
    public void Dispose() => Task.Run(() => DisposeAsync().AsTask()).GetAwaiter().GetResult();

    /// <summary>The member's loops run for the life of the app, so they must not inherit the context of whoever started them.</summary>
    private static Task<T> Detach<T>(Func<Task<T>> start)
    {
        using (ExecutionContext.SuppressFlow())
        {
            return Task.Run(start);
        }
    }

    private static string Describe(StartupException e) => Redactor.Redact(SettingNames.Translate(e.Message));

    private async Task<InProcessDialer> JoinAsync()
    {
        var member = await _member.Value.ConfigureAwait(false);
        return await member.JoinedAsync().ConfigureAwait(false);
    }

    /// <exception cref="OptionsValidationException">A setting is invalid, or names an address that cannot be bound.</exception>
    private async Task<InProcessMember> StartMemberAsync()
    {
        InProcessMember? member = null;
        try
        {
            var options = _services.GetRequiredService<IOptionsMonitor<KonsulMeshOptions>>();
            var settings = ReadSettings(options.CurrentValue);
            member = new InProcessMember(
                settings, _services.GetRequiredService<MemoryTransport>(), _services.GetService<HealthCheckService>(),
                _services.GetRequiredService<ILoggerFactory>(), _services.GetRequiredService<IMeterFactory>().Create(MeterName),
                TimeProvider.System);
            await member.StartAsync();
            WatchSettings(member, options, settings);
            _ = StopAppOnFaultAsync(member);
            return member;
        }
        catch (StartupException e)
        {
            await (member?.DisposeAsync() ?? ValueTask.CompletedTask);
            throw new OptionsValidationException(Options.DefaultName, typeof(KonsulMeshOptions), [Describe(e)]);
        }
    }

    private MeshSettings ReadSettings(KonsulMeshOptions options) =>
        MeshSettings.Read(options.Settings, _services.GetRequiredService<IHostEnvironment>().ApplicationName, _processSuffix);

    private void WatchSettings(InProcessMember member, IOptionsMonitor<KonsulMeshOptions> options, MeshSettings settings)
    {
        _watchers.Add(options.OnChange(_ => Reload(hasFileChanged: false)));
        foreach (var path in new[] { settings.Sidecar.TokenFile, settings.Sidecar.ServerRootsFile }.OfType<string>())
        {
            _watchers.Add(new FileWatcher(path, () => Reload(hasFileChanged: true), TimeProvider.System));
        }

        // The app's configuration reports every change, and usually several times.
        void Reload(bool hasFileChanged)
        {
            try
            {
                lock (_reloading)
                {
                    var next = ReadSettings(options.CurrentValue);
                    if (hasFileChanged || next.Values.DifferingFrom(settings.Values).Any())
                    {
                        member.Reload(next);
                        settings = next;
                    }
                }
            }
            catch (StartupException e)
            {
                _log.LogError("Keeping the previous mesh settings: {Reason}", Describe(e));
            }
        }
    }

    /// <summary>Such a member would go on enforcing old intentions until its certificate expired.</summary>
    private async Task StopAppOnFaultAsync(InProcessMember member)
    {
        try
        {
            await member.Running;
        }
        catch (Exception e)
        {
            _log.LogCritical(e, "The mesh has failed, so the app is stopping.");
            _services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
        }
    }

    private void WarnOfOtherPorts()
    {
        if (_services.GetService<IServer>() is not { } server)
        {
            return;
        }

        if (!_services.GetRequiredService<MemoryTransport>().IsBound)
        {
            _log.LogWarning("The mesh cannot call this app, because its server is {Server} and not Kestrel.", server.GetType().Name);
        }

        var addresses = server.Features.Get<IServerAddressesFeature>()?.Addresses ?? [];
        foreach (var address in addresses.Where(address => !MemoryTransport.IsOwnAddress(address)))
        {
            _log.LogWarning("The app also listens on {Address}, where the mesh neither authenticates nor authorizes calls.", address);
        }
    }
}

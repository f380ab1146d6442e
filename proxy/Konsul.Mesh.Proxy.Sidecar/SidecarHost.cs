using System.Net;
using System.Runtime.Versioning;
using Konsul.Mesh.Hosting;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Model.Platforms;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.Core;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Sidecar.Admin;
using Konsul.Mesh.Proxy.Sidecar.Capture;
using Konsul.Mesh.Proxy.Sidecar.Joining;
using Konsul.Mesh.Proxy.Sidecar.Options;
using Konsul.Mesh.Proxy.Sidecar.Restart;
using Konsul.Mesh.Proxy.Sidecar.Secrets;
using Konsul.Mesh.Proxy.Xds.Serving;
using Konsul.Mesh.Proxy.Xds.Spiffe;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.Streaming;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Sidecar;

/// <summary>
/// Runs a <see cref="MeshMember"/> as the whole of a process. It adds what only a program may do: signals, reloads, hot restart, the admin,
/// agent and health ports, secret files and the Workload API. The endpoints open first, so that they can say what the member waits for.
/// </summary>
internal sealed class SidecarHost : IAsyncDisposable
{
    private readonly ProgramContext _context;
    private readonly SidecarOptions _options;
    private readonly ILogger _log;
    private readonly MeshMember _member;
    private readonly WorkloadState _workload;
    private readonly HotRestart _hotRestart;
    private readonly InstanceClaim _claim;
    private readonly OptionReload _reload;
    private readonly LocalEndpoints _endpoints;
    private IAsyncDisposable? _workloadApi;
    private SecretDelivery? _secrets;

    /// <summary>Null until it exists, and always with xDS.</summary>
    private ProxyEngine? _engine;

    public SidecarHost(ProgramContext context, SidecarOptions options)
    {
        _context = context;
        _options = options;
        _log = context.Logging.Factory.CreateLogger(LogCategories.Sidecar);
        _member = new MeshMember(options, new MemberContext(context.Logging.Factory, context.Mesh, context.Readiness, context.Time)
        {
            Conditions = context.Logging.Conditions,
        });
        _workload = new WorkloadState(_member.Identity);
        _hotRestart = new HotRestart(options.HotRestart, options.Health is not null, options.AppUser is not null, context.Time, _log);
        _claim = new InstanceClaim(options);
        _reload = new OptionReload(context.Values, _member.Servers.Pool, _member.Servers.Trust, _member.State, _log);
        _endpoints = new LocalEndpoints(context, options, _member.Servers.Pool, _member.State, _log);
    }

    /// <summary>Runs until a signal or POST /drain, and returns the exit code.</summary>
    public async Task<int> RunAsync()
    {
        using var working = _context.Drain.Watch();
        using var signals = _context.WatchSignals(_options.DrainTimeout, _reload.Apply);
        using var file = _context.WatchFile(_reload.Apply);
        using var token = ReloadOnChange(_options.TokenFile);
        using var roots = ReloadOnChange(_options.ServerRootsFile);
        await VerifyCaptureAsync();
        await _hotRestart.StartAsync(_member.Stopping);
        if (_hotRestart.HasParent)
        {
            _ = _claim.TakeWhenFreeAsync(_context.Time, _member.Stopping);
        }
        else
        {
            _claim.Take();
        }

        using var secrets = CreateSecretDelivery();

        // In a hot restart these open at the takeover, so that an aborted restart leaves them to the old process.
        if (!_hotRestart.HasParent)
        {
            await OpenEndpointsAsync();
            await OpenWorkloadApiAsync(takesOver: false);
        }

        AddEndpointPorts();
        if (_options.Workload is { Directory: { } directory } && !OperatingSystem.IsWindows())
        {
            await new XdsHost(_context, _member, _workload, directory).RunAsync(_endpoints.Admin, CreateHooks());
        }
        else
        {
            await RunProxyAsync();
        }

        return ExitCode.Ok;
    }

    public async ValueTask DisposeAsync()
    {
        await _member.StopAsync();
        await _endpoints.DisposeAsync();
        await (_workloadApi?.DisposeAsync() ?? default);
        _hotRestart.Dispose();
        _claim.Dispose();
        _member.Dispose();
    }

    private Task VerifyCaptureAsync()
    {
        if (_options.CaptureHolder is not { } holder)
            return Task.CompletedTask;

        Func<bool>? isHookRunning = holder == CaptureCheck.PostStart ? PostStartHook.IsRunning : null;
        var gate = new CaptureGate(() => CaptureProbe.IsCapturedAsync(_context.Time), isHookRunning, _context.Time, _log);
        return gate.WaitAsync(_context.Drain.Draining);
    }

    private async Task RunProxyAsync()
    {
        AppContext.SetSwitch(ProxyEngineOptions.RejectBareLineFeedsSwitch, true);
        if (_options is { TrustedHops: > 0, Service.Gateway: not null, Limits.TrustedProxies.IsEmpty: true })
        {
            _log.LogWarning("With --trusted-hops alone, a client that connects directly can name its own address. Add --trusted-proxies.");
        }

        await using var plane = new ProxyDataPlane(_member) { OnAccepted = _workload.Publish };
        var engine = plane.Engine;
        _engine = engine;
        _reload.Engine = engine;
        engine.Sockets.ControlPorts = LocalEndpoints.ControlPortsOf(_hotRestart);
        _hotRestart.TransferListeners(engine);
        await plane.StartAsync();
        _context.Ports.Write();

        var drain = new InboundDrain(_context, _member.State, () => engine.Current, _options.DrainTimeout);
        AdminPages.Map(_endpoints.Admin, engine, () => _member.State.Discovery, _member.Identity, _member.LinkedIdentities, _context.Time);
        _endpoints.Admin.MapPost("/drain", drain.HandleAsync);
        await _member.RunAsync(plane, CreateHooks(), _context.Drain.Draining, _context.Drain.Forced);
    }

    private MemberHooks CreateHooks() => new()
    {
        HasPredecessor = _hotRestart.HasParent,
        AdminAddress = _options.AdminAddress with { Port = _hotRestart.AdminPort.Port },
        MetricsAddress = (_hotRestart.HealthPort.Socket ?? _hotRestart.AdminPort.Socket)?.LocalEndPoint as IPEndPoint,
        OwnsInstance = () => _hotRestart.OwnsInstance,
        IsReplaced = () => _hotRestart.IsReplaced,
        FindSettingErrors = () => [.. _reload.Errors, .. FindSecretErrors()],
        OnApplied = WriteListenerPorts,
        StartLoops = discovery => [.. StartLoops(discovery)],
    };

    private IEnumerable<Task> StartLoops(DiscoveryClient discovery)
    {
        if (_secrets is not null && !OperatingSystem.IsWindows())
        {
            yield return DeliverSecretsAsync(_secrets, discovery);
        }

        if (_options.HotRestart is not null)
        {
            yield return RunHotRestartAsync(_engine!);
        }
    }

    private FileWatcher? ReloadOnChange(string? path) =>
        path is null ? null : new FileWatcher(path, () => _context.Reload(_reload.Apply), _context.Time);

    private Task OpenEndpointsAsync() => _endpoints.StartAsync(_hotRestart, _member.Stopping);

    private async Task OpenWorkloadApiAsync(bool takesOver)
    {
        if (_options.Workload is not { SpiffeSocket: { } path } options || OperatingSystem.IsWindows())
        {
            return;
        }

        var api = new WorkloadApi(_workload, _context.Time);
        _workloadApi ??= await GrpcSocket.StartAsync(path, options.FileMode, takesOver, api.HandleAsync, _context.Logging);
    }

    private async Task RunHotRestartAsync(ProxyEngine engine)
    {
        await _member.State.Serving.WaitAsync(_member.Stopping);
        await _hotRestart.RunAsync(engine, TakeOverAsync, _member.Stopping);
        _log.LogInformation("Hot restart: the new process has taken over; draining for up to {Timeout}.", _options.DrainTimeout);
        _ = _context.Drain.StartAsync(_options.DrainTimeout);

        Task TakeOverAsync() => Task.WhenAll(OpenEndpointsAsync(), OpenWorkloadApiAsync(takesOver: true));
    }

    private void AddEndpointPorts()
    {
        _context.Ports.Add("admin", _hotRestart.AdminPort.Port);
        _context.Ports.Add("agent", _hotRestart.AgentPort.Port);
        if (_hotRestart.HealthPort.Port > 0)
        {
            _context.Ports.Add("health", _hotRestart.HealthPort.Port);
        }
    }

    /// <summary>Precedes readiness, which is when clients read the ports file.</summary>
    private void WriteListenerPorts(ProxySnapshot snapshot)
    {
        foreach (var listener in _engine?.DescribeListeners() ?? [])
        {
            var keepsName = listener.Name is ResourceNames.Inbound or LocalListeners.Name || snapshot.Gateway is not null;
            var upstream = snapshot.Clusters.GetValueOrDefault(listener.Cluster)?.Service ?? listener.Name;
            _context.Ports.Add(keepsName ? listener.Name : $"upstream:{upstream}", listener.Port);
        }

        try
        {
            _context.Ports.Write();
        }
        catch (StartupException e)
        {
            // It could be written at the start; a disk that is full now is no reason to stop serving.
            _context.Logging.Factory.CreateLogger(LogCategories.SidecarState).LogWarning("{Reason}", e.Message);
        }
    }

    private IDisposable? CreateSecretDelivery()
    {
        if (_options.Secrets is not { } options || OperatingSystem.IsWindows())
        {
            return null;
        }

        var service = _options.SidecarFor ?? _options.Service!.Name;
        var log = _context.Logging.Factory.CreateLogger(LogCategories.SecretDelivery);
        _secrets = new SecretDelivery(options, service, _hotRestart.HasParent, _context.Readiness, _context.Time, log);
        return _secrets;
    }

    private IEnumerable<SettingError> FindSecretErrors() => _secrets is not null && !OperatingSystem.IsWindows() ? _secrets.Errors : [];

    [UnsupportedOSPlatform("windows")]
    private async Task DeliverSecretsAsync(SecretDelivery secrets, DiscoveryClient discovery)
    {
        await _member.Identified.WaitAsync(_member.Stopping);
        await secrets.RunAsync(new SecretClient(_member.Servers.Pool, discovery, _member.Identity, _context.Time), _member.Stopping);
    }
}

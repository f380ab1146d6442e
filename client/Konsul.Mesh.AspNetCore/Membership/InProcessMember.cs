using System.Diagnostics.Metrics;
using Konsul.Mesh.AspNetCore.Configuration;
using Konsul.Mesh.AspNetCore.Inbound;
using Konsul.Mesh.AspNetCore.Runtime;
using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Proxy.Core.Outbound;
using Konsul.Mesh.Proxy.Sidecar;
using Konsul.Mesh.Proxy.Sidecar.Joining;
using Konsul.Mesh.Telemetry.Conditions;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Telemetry.Metrics;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.AspNetCore.Membership;

/// <summary>
/// Runs a <see cref="MeshMember"/> and its engine beside an app. It leaves in two steps, between which the app stops: first callers are
/// turned away, and only then is the engine drained. So the app can call others until its last request has ended.
/// </summary>
internal sealed class InProcessMember : IAsyncDisposable
{
    private readonly TaskCompletionSource _withdrawn = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _appStopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _forced = new();
    private readonly MetricRegistry _metrics;
    private readonly Drain _drain;
    private readonly MeshMember _member;
    private readonly ProxyDataPlane _plane;
    private readonly OwnPorts _ports;
    private readonly AppHealth _health;
    private readonly OptionReload _reload;
    private readonly PeerConnection _peers;
    private readonly ILogger _runtimeLog;
    private volatile string? _obstacle;

    public InProcessMember(
        MeshSettings settings, MemoryTransport app, ChosenChecks? checks, ILoggerFactory loggers, Meter meter, TimeProvider time)
    {
        var options = settings.Sidecar.InProcess(app);
        var instanceId = settings.Values.TextOrNull("instance-id") ?? options.Service?.Id ?? options.Node;
        var readiness = new Readiness();
        _metrics = new MetricRegistry(time, new MetricRegistryOptions { Meter = meter });
        _drain = new Drain(time);
        _peers = app.Peers;
        var conditions = new ConditionRegistry(_metrics, time);
        var context = new MemberContext(new ConditionLoggers(loggers, conditions), new MeshMetrics(_metrics), readiness, time);
        _runtimeLog = context.Loggers.CreateLogger(typeof(RuntimeSelfTest).FullName!);
        _member = new MeshMember(options with { InstanceId = instanceId }, context with { Conditions = conditions });
        _plane = new ProxyDataPlane(_member) { OnApplying = snapshot => _peers.Use(snapshot.TrustBundle) };
        _ports = new OwnPorts(settings, _member, _plane.Engine, _drain);
        _health = new AppHealth(checks, settings, readiness, () => _member.State.Registration?.Wake(), time);

        var servers = _member.Servers;
        _reload = new OptionReload(settings.Values, servers.Pool, servers.Trust, _member.State, loggers.CreateLogger<InProcessMember>())
        {
            Engine = _plane.Engine,
        };
    }

    /// <summary>Completes when it has left. It fails only for a bug, after which the member no longer follows the servers.</summary>
    public Task Running { get; private set; } = Task.CompletedTask;

    /// <summary>Binds the configured ports, and begins to join without waiting for a server.</summary>
    /// <exception cref="StartupException">An address cannot be bound.</exception>
    public async Task StartAsync(UpstreamPorts upstreams)
    {
        upstreams.HandTo(_plane.Engine);
        await _ports.StartAsync();
        await _plane.StartAsync();
        var hooks = new MemberHooks
        {
            MetricsAddress = _ports.HealthAddress,
            AppProblem = () => _obstacle ?? _health.Problem,
            FindSettingErrors = () => _reload.Errors,
            BeforeDrain = WaitForAppAsync,
        };
        Running = _member.RunAsync(_plane, hooks, _drain.Draining, _forced.Token);
        _ = RuntimeSelfTest.ReportAsync(_runtimeLog);
    }

    public async Task<InProcessDialer> JoinedAsync()
    {
        await _member.State.Serving;
        return _plane.Engine.InProcess;
    }

    /// <param name="obstacle">Why the app can never take calls; null if it can.</param>
    public void OnAppStarted(string? obstacle)
    {
        _obstacle = obstacle;
        _ = _health.RunAsync(_member.Stopping);
    }

    /// <exception cref="StartupException">The settings are inconsistent; nothing was changed.</exception>
    public void Reload(MeshSettings settings) => _reload.Apply(settings.Values);

    /// <summary>Deregisters, and completes when callers have had time to learn of it.</summary>
    public async Task WithdrawAsync(CancellationToken forced)
    {
        using var forcing = forced.Register(_forced.Cancel);
        _ = _drain.StartAsync(_member.Options.DrainTimeout);
        await Task.WhenAny(_withdrawn.Task, Running);
    }

    /// <summary>Follows <see cref="WithdrawAsync"/>, once the app has stopped.</summary>
    public async Task LeaveAsync(CancellationToken forced)
    {
        using var forcing = forced.Register(_forced.Cancel);
        _appStopped.TrySetResult();
        await Running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Leaves at once if the host never stopped, as after a failed start.</summary>
    public async ValueTask DisposeAsync()
    {
        var now = new CancellationToken(canceled: true);
        await WithdrawAsync(now);
        await LeaveAsync(now);
        await _member.StopAsync();
        await _ports.DisposeAsync();
        await _plane.DisposeAsync();
        _member.Dispose();
        _drain.Dispose();
        _forced.Dispose();
        _metrics.Dispose();
    }

    private Task WaitForAppAsync()
    {
        _withdrawn.TrySetResult();
        return _appStopped.Task;
    }
}

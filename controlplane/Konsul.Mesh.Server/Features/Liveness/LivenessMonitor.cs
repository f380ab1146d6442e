using Konsul.Mesh.Api.Features.HealthChecks;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Features.Workloads;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.Server.Scheduling;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Liveness;

/// <summary>On the leader, updates the liveness checks of servers, agents and sidecars through the log.</summary>
internal sealed class LivenessMonitor : IAsyncDisposable
{
    /// <summary>
    /// A server is marked failed after this long without contact. Shorter than autopilot's limit, which leads to removal.
    /// </summary>
    public static readonly TimeSpan DeadAfter = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan ReconcileInterval = TimeSpan.FromSeconds(1);

    /// <summary>Checks per command, to stay within the command size limit.</summary>
    private const int MaxChecksPerCommand = 500;

    private readonly CancellationTokenSource _stopping = new();
    private readonly ReplicatedState _state;
    private readonly ServerNodes _servers;
    private readonly LeaderTenure _tenure;
    private readonly SidecarLiveness _sidecars;
    private readonly Func<IReadOnlySet<string>> _alive;
    private readonly WorkloadLiveness _workloads;
    private readonly AgentLiveness _agents;
    private readonly Func<CancellationToken, Task<IReadOnlySet<ProxyKey>?>> _connected;
    private readonly FleetPace _pace;
    private readonly TimeSpan _grace;
    private readonly CheckReporter _reporter;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private Task _loop = Task.CompletedTask;
    private long _observingSince;
    private long? _lastObserved;

    /// <param name="state">With its log attached.</param>
    /// <param name="workloads">The self-registered instances.</param>
    /// <param name="alive">Returns the names of servers in recent contact. Called only on the leader.</param>
    /// <param name="connected">The streams and heartbeats of all servers; null while they are not known.</param>
    /// <param name="grace">How long a new leader observes before acting.</param>
    public LivenessMonitor(
        ReplicatedState state, ServerNodes servers, WorkloadChecks workloads, FleetPace pace,
        Func<IReadOnlySet<string>> alive, Func<CancellationToken, Task<IReadOnlySet<ProxyKey>?>> connected,
        TimeSpan grace, CheckReporter reporter, TimeProvider time, ILogger<LivenessMonitor> log)
    {
        (_state, _servers, _alive, _connected, _grace, _reporter, _time, _log) = (state, servers, alive, connected, grace, reporter, time, log);
        (_pace, _tenure, _sidecars) = (pace, new LeaderTenure(state, time), new SidecarLiveness(time));
        (_workloads, _agents) = (new WorkloadLiveness(workloads, time), new AgentLiveness(time));
    }

    public void Start() => _loop = Task.Run(RunAsync);

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _loop;
        _stopping.Dispose();
    }

    private async Task RunAsync()
    {
        try
        {
            await WarmUpAsync();
            while (true)
            {
                await Task.Delay(_time.UntilNextRound(ReconcileInterval), _time, _stopping.Token);
                if (_tenure.Elapsed() is not null)
                    await ReconcileAsync();
                else
                    _lastObserved = null;
            }
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
        {
            return;
        }
        catch (Exception e)
        {
            _log.LogCritical(e, "The liveness monitor stopped unexpectedly");
        }
    }

    /// <summary>A dry run for JIT warm-up. The slow first pass would otherwise delay a new leader's clients.</summary>
    private async Task WarmUpAsync()
    {
        if (await _connected(_stopping.Token) is { } connected)
            _sidecars.Evaluate(_state.View.Catalog, connected, TimeSpan.Zero);
        _sidecars.Forget();
    }

    private async Task ReconcileAsync()
    {
        var before = _state.View.Catalog;
        var connected = await _connected(_stopping.Token);
        if (_tenure.Elapsed() >= _grace)
        {
            var catalog = _state.View.Catalog;
            await _reporter.ReportAsync([.. NodeLiveness.Stale(catalog, _servers.In(catalog), _alive())], _stopping.Token);
        }

        if (connected is null || _tenure.Elapsed() is not { } led)
            return;

        // Silence counts only while this server listened: not before its term, nor while it was paused or lacked reports.
        if (_lastObserved is not { } last || _time.GetElapsedTime(last) is var gap && (gap > led || gap >= WorkloadLiveness.CriticalAfter))
        {
            _observingSince = _time.GetTimestamp();
            _sidecars.Forget();
            _workloads.Reset();
            _agents.Reset();
        }

        _lastObserved = _time.GetTimestamp();
        var (critical, reaped) = _workloads.Evaluate(before, connected, _pace.FailoverGrace);
        foreach (var dead in reaped)
            _log.LogInformation("Reaping {ServiceId} on node {Node}: no heartbeat", dead.ServiceIds[0], dead.Node);
        var (failed, gone) = _agents.Evaluate(before, connected);
        var saved = reaped.SelectMany(dead => LastingMaintenance.Save(before, dead));
        foreach (var some in saved.Concat(reaped).Concat(gone).Concat(_workloads.EmptyNodes(_state.View.Catalog)).Chunk(MaxChecksPerCommand))
            await _reporter.ProposeAsync(new Batch { Commands = [.. some] }, _stopping.Token);

        var observed = _time.GetElapsedTime(_observingSince) - _pace.FailoverGrace;
        var (missing, stale) = _sidecars.Evaluate(_state.View.Catalog, connected, observed);
        var registrations = missing.GroupBy(c => c.Node, StringComparer.Ordinal)
            .SelectMany(node => node.Chunk(MaxChecksPerCommand).Select(some => Registration(node.Key, some)));
        foreach (var some in registrations.Chunk(MaxChecksPerCommand))
            await Task.WhenAll(some.Select(r => _reporter.ProposeAsync(r, _stopping.Token)));

        foreach (var some in stale.Concat(critical).Concat(failed).Chunk(MaxChecksPerCommand))
            await _reporter.ReportAsync(some, _stopping.Token);
    }

    private static Register Registration(string node, HealthCheck[] checks) => new()
    {
        Node = new Node { Name = node, Address = "" },
        SkipNodeUpdate = true,
        Checks = [.. checks],
    };
}

using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Api.Scheduling;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Api.Features.HealthChecks;

/// <summary>
/// Reconciles the running checks with the catalog for one node, usually the local one. Catalog changes only signal a single loop, so they
/// coalesce.
/// </summary>
public sealed class HealthCheckService : IAsyncDisposable
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    /// <summary>Short, because a node whose heartbeats pause for 7 s loses its sessions.</summary>
    private static readonly TimeSpan ResumeTimeout = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _stopping = new();
    private readonly SemaphoreSlim _changed = new(1, 1);
    private readonly Dictionary<string, HealthCheck> _seen = new(StringComparer.Ordinal);
    private readonly ReplicatedState _state;
    private readonly string _node;
    private readonly Func<HealthCheck, Node?, bool> _isReachable;
    private readonly DeadlineScheduler _scheduler;
    private readonly CheckReporter _reporter;
    private readonly ProbeRunner _probes;
    private readonly CriticalReaper _reaper;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private Task _loop = Task.CompletedTask;

    /// <param name="isReachable">Whether a check can be run here; others are left as they are.</param>
    /// <param name="random">Staggers the first probes.</param>
    /// <param name="runScripts">Whether script checks are enabled.</param>
    /// <param name="ttlStore">Lets TTLs run on across a restart.</param>
    public HealthCheckService(
        ReplicatedState state, string node, Func<HealthCheck, Node?, bool> isReachable, TimeProvider time, IRandom random, ILoggerFactory loggers,
        bool runScripts = false, ITtlStore? ttlStore = null)
    {
        (_state, _node, _isReachable, _time) = (state, node, isReachable, time);
        _log = loggers.CreateLogger<HealthCheckService>();
        _scheduler = new DeadlineScheduler(time);
        _reporter = new CheckReporter(state, loggers.CreateLogger<CheckReporter>());
        var probes = new Dictionary<string, IProbe>(StringComparer.Ordinal)
        {
            [CheckKind.Http] = new HttpProbe(),
            [CheckKind.Tcp] = new TcpProbe(check => state.View.Catalog.Instance(check.Node, check.ServiceId)?.Port ?? 0),
            [CheckKind.Udp] = new UdpProbe(time),
            [CheckKind.Grpc] = new GrpcProbe(),
            [CheckKind.H2Ping] = new H2PingProbe(),
        };
        if (runScripts)
            probes[CheckKind.Script] = new ScriptProbe();
        _probes = new ProbeRunner(_scheduler, probes, _reporter, random, time, _stopping.Token);
        _reaper = new CriticalReaper(_scheduler, _reporter, () => state.View.Catalog, loggers.CreateLogger<CriticalReaper>(), _stopping.Token);
        Ttl = new TtlExpiry(
            _scheduler, _reporter, check => state.View.Catalog.Check(check.Node, check.CheckId), ttlStore, _stopping.Token);
    }

    public TtlExpiry Ttl { get; }

    public int Scheduled => _scheduler.Count;

    public void Start()
    {
        _state.Changed += OnChanged;
        _loop = RunAsync();
    }

    /// <summary>
    /// Starts after a downtime, and probes at once the checks that were not critical. Completes when their results and aliases are in the
    /// catalog; a slow probe is not waited for, and its check keeps its status meanwhile.
    /// </summary>
    public async Task ResumeAsync()
    {
        var (checks, stopping) = (Runnable(_state.View.Catalog).ToList(), _stopping.Token);
        var probing = Task.WhenAll(checks.Where(c => c.Status != CheckStatus.Critical).Select(_probes.ResumeAsync));
        Compare(checks, recovered: true);
        Start();
        await probing.WaitAsync(ResumeTimeout, _time, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!stopping.IsCancellationRequested)
            await _reporter.ReportAsync([.. AliasCheckRunner.Stale(_state.View.Catalog, _node)], stopping);
    }

    public async ValueTask DisposeAsync()
    {
        _state.Changed -= OnChanged;
        await _stopping.CancelAsync();
        await _loop;
        _scheduler.Dispose();
        _probes.Dispose();
        _changed.Dispose();
        _stopping.Dispose();
    }

    private void OnChanged(StateChange change)
    {
        var (before, after) = (change.Before.Catalog, change.After.Catalog);
        if (change.Restored || before.ChecksIndex != after.ChecksIndex || before.ServicesIndex != after.ServicesIndex)
            Wake();
    }

    private void Wake()
    {
        try
        {
            _changed.Release();
        }
        catch (SemaphoreFullException)
        {
            // Already signaled.
        }
    }

    private async Task RunAsync()
    {
        var recovered = true;
        try
        {
            while (true)
            {
                await _changed.WaitAsync(_stopping.Token);
                var catalog = _state.View.Catalog;
                Compare(Runnable(catalog), recovered);
                recovered = false;
                if (!await _reporter.ReportAsync([.. AliasCheckRunner.Stale(catalog, _node)], _stopping.Token))
                {
                    await Task.Delay(RetryInterval, _time, _stopping.Token);
                    Wake();
                }
            }
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
        {
            return;
        }
        catch (Exception e)
        {
            _log.LogCritical(e, "The health check runner stopped unexpectedly");
        }
    }

    private IEnumerable<HealthCheck> Runnable(CatalogView catalog)
    {
        var node = catalog.Node(_node);
        return catalog.Checks(_node).Where(c => !WorkloadChecks.IsMonitored(c) && _isReachable(c, node));
    }

    private void Compare(IEnumerable<HealthCheck> checks, bool recovered)
    {
        var gone = new HashSet<string>(_seen.Keys, StringComparer.Ordinal);
        foreach (var check in checks)
        {
            gone.Remove(check.CheckId);
            if (_seen.TryGetValue(check.CheckId, out var before) && ReferenceEquals(before, check))
                continue;
            _seen[check.CheckId] = check;
            _probes.Updated(check, recovered);
            Ttl.Updated(check);
            _reaper.Updated(check);
        }

        foreach (var id in gone)
        {
            _seen.Remove(id, out var check);
            _probes.Removed(check!);
            Ttl.Removed(check!);
            _reaper.Removed(check!);
        }
    }
}

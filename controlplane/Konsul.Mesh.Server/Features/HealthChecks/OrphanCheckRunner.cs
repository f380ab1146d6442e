using System.Collections.Concurrent;
using Konsul.Mesh.Api.Features.HealthChecks;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Log;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.Server.Scheduling;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.HealthChecks;

/// <summary>
/// On the leader, runs the checks of nodes whose server is dead or removed. Every TTL restarts, and only once this server has led long
/// enough to detect dead servers, so a leader change never expires one early.
/// </summary>
internal sealed class OrphanCheckRunner : IAsyncDisposable
{
    private static readonly TimeSpan ReconcileInterval = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _stopping = new();
    private readonly ConcurrentDictionary<string, HealthCheckService> _adopted = new(StringComparer.Ordinal);
    private readonly ReplicatedState _state;
    private readonly ServerNodes _servers;
    private readonly WorkloadChecks _workloads;
    private readonly LeaderTenure _tenure;
    private readonly Func<IReadOnlySet<string>> _alive;
    private readonly Func<string, HealthCheckService> _begin;
    private readonly TimeSpan _grace;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private Task _loop = Task.CompletedTask;
    private TaskCompletionSource _woken = NewSignal();

    /// <param name="state">With its log attached.</param>
    /// <param name="servers">The server nodes. As in Consul, other nodes' checks are not taken over.</param>
    /// <param name="workloads">Checks that were added to self-registered instances are run here too.</param>
    /// <param name="alive">Returns the names of live servers. Called only on the leader.</param>
    /// <param name="begin">Creates a node's check runner.</param>
    /// <param name="grace">How long a new leader waits to learn which servers are dead.</param>
    public OrphanCheckRunner(
        ReplicatedState state, ServerNodes servers, WorkloadChecks workloads,
        Func<IReadOnlySet<string>> alive, Func<string, HealthCheckService> begin, TimeSpan grace,
        TimeProvider time, ILogger<OrphanCheckRunner> log) =>
        (_state, _servers, _workloads, _alive, _begin, _grace, _time, _log, _tenure) =
            (state, servers, workloads, alive, begin, grace, time, log, new LeaderTenure(state, time));

    /// <summary>The TTL timers of a node whose checks are run here; null for any other.</summary>
    public TtlExpiry? TtlOf(string node) => _adopted.GetValueOrDefault(node)?.Ttl;

    public void Start()
    {
        _state.Log.LeadershipChanged += OnLeadership;
        _loop = Task.Run(RunAsync);
    }

    public async ValueTask DisposeAsync()
    {
        _state.Log.LeadershipChanged -= OnLeadership;
        await _stopping.CancelAsync();
        await _loop;
        _stopping.Dispose();
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private void OnLeadership(LogStatus status) => Volatile.Read(ref _woken).TrySetResult();

    private async Task RunAsync()
    {
        while (!_stopping.IsCancellationRequested)
        {
            var woken = Volatile.Read(ref _woken);
            await SetAsync(Orphans());
            try
            {
                await woken.Task.WaitAsync(_time.UntilNextRound(ReconcileInterval), _time, _stopping.Token);
                Volatile.Write(ref _woken, NewSignal());
            }
            catch (Exception e) when (e is TimeoutException or OperationCanceledException)
            {
                // Time for the next pass, or shutting down.
            }
        }

        await SetAsync([]);
    }

    /// <summary>Empty unless this server has been the leader for the grace period.</summary>
    private HashSet<string> Orphans()
    {
        if (_tenure.Elapsed() is not { } led)
            return [];
        var (alive, catalog) = (_alive(), _state.View.Catalog);
        var dead = _servers.In(catalog).Where(n => led >= _grace && n != _state.NodeName && !alive.Contains(n));
        return [.. dead, .. _workloads.NodesToProbe(catalog)];
    }

    private async Task SetAsync(HashSet<string> orphans)
    {
        foreach (var (node, checks) in _adopted.Where(c => !orphans.Contains(c.Key)).ToList())
        {
            _adopted.TryRemove(node, out _);
            await checks.DisposeAsync();
        }

        foreach (var node in orphans.Where(n => !_adopted.ContainsKey(n)))
        {
            _log.LogInformation("Running the checks of node {Node}, which has no live server", node);
            var checks = _adopted[node] = _begin(node);
            checks.Start();
        }
    }
}

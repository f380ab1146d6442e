using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Hosting.Admin;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Replication;

/// <summary>
/// Finds out whether the cluster is moving on without this server. Such a server would keep its proxies on old intentions, so it turns
/// unready and tells them to leave. The Raft log knows when its disk or state machine hangs. One read barrier per round finds every other
/// cause, on etcd too. A server without a leader is not stale: it says that it has none, and stays ready for stale reads.
/// </summary>
internal sealed class StalenessMonitor
{
    /// <summary>How often <see cref="CheckAsync"/> is to be called.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    public const string Reason = "this server cannot keep up with the replicated log";

    /// <summary>Rounds are counted instead of seconds, so that a pause of the whole process does not count.</summary>
    private const int MaxUnconfirmedRounds = 5;

    /// <summary>With a long election timeout, the log still names a leader that has been silent for longer than this.</summary>
    private static readonly TimeSpan MaxLeaderSilence = TimeSpan.FromSeconds(3);

    private readonly ReplicatedState _state;
    private readonly ReadinessCondition _ready;
    private readonly ILogger _log;
    private Task _barrier = Task.CompletedTask;
    private volatile int _unconfirmedRounds;

    public StalenessMonitor(ReplicatedState state, Readiness readiness, ILogger log)
    {
        (_state, _log) = (state, log);
        _ready = readiness.Add("log");
        _ready.Met();
    }

    public bool IsStale => _unconfirmedRounds >= MaxUnconfirmedRounds || _state.Log.Status.IsBehind;

    /// <summary>Whether this server hears a leader and follows it.</summary>
    public bool IsCurrent => HearsLeader && !IsStale;

    private bool HearsLeader => _state.Log.Status is { Leader.Length: > 0 } status && !(status.SinceLeaderContact > MaxLeaderSilence);

    /// <summary>Never waits for the barrier, which may hang.</summary>
    public Task CheckAsync(CancellationToken cancellation)
    {
        _unconfirmedRounds = HearsLeader && !_barrier.IsCompletedSuccessfully ? _unconfirmedRounds + 1 : 0;
        if (_barrier.IsCompleted)
        {
            _ = _barrier.Exception;
            _barrier = _state.BarrierAsync(cancellation);
        }

        Publish(IsStale);
        return Task.CompletedTask;
    }

    private void Publish(bool isStale)
    {
        if (isStale && _ready.IsMet)
        {
            _log.LogError("This server cannot keep up with the replicated log (fault: {Fault}); shedding proxies", _state.Log.Status.Fault);
            _ready.NotMet(Reason);
        }
        else if (!isStale && !_ready.IsMet)
        {
            _log.LogInformation("This server follows the replicated log again");
            _ready.Met();
        }
    }
}

using System.Globalization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Cluster;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.Api.Replication;

/// <summary>
/// Admits this server's writes by the <see cref="QuotaRules"/>, before they enter the log. The state machine knows no quota, so servers
/// with different limits still agree on every entry.
/// </summary>
public sealed class StateQuota
{
    private readonly ReplicatedState _state;
    private readonly Lock _gate = new();
    private volatile Baseline? _baseline;
    private long _inFlight;
    private TaskCompletionSource? _released;

    /// <param name="own">What this server can hold.</param>
    public StateQuota(ReplicatedState state, long own)
    {
        (_state, Own) = (state, own);
        state.Changed += FollowBaseline;

        // Until its first write is applied, a server may still be replaying a state that grew under a larger quota.
        state.Committed += _ => _baseline ??= new(Smallest().Bytes, state.View.Usage);
    }

    public long Own { get; }

    /// <summary>The smallest quota of the voters, and whose it is. A stopped voter counts, because it will have to catch up.</summary>
    public (long Bytes, string Server) Smallest()
    {
        var view = _state.View;
        var smallest = (Bytes: Own, Server: _state.NodeName);
        foreach (var server in view.Cluster.Servers)
        {
            var announced = server.Name == _state.NodeName ? null : AnnouncedQuotas.Of(view, server.Name);
            if (announced is { } quota && quota < smallest.Bytes && IsVoter(server))
                smallest = (quota, server.Name);
        }

        return smallest;
    }

    /// <summary>Holds room for a write until <see cref="Release"/>. It waits if the writes in flight decide whether there is any.</summary>
    /// <returns>False if there is no room.</returns>
    public async ValueTask<bool> TryReserveAsync(WritePriority priority, Growth growth, CancellationToken cancellation)
    {
        while (true)
        {
            var quota = Smallest().Bytes;
            Task released;
            lock (_gate)
            {
                var view = _state.View;
                if (_baseline is not null && _baseline.Quota != quota)
                    _baseline = new(quota, view.Usage);
                var rules = new QuotaRules(quota, view.Usage, _baseline?.Usage ?? view.Usage);

                // Each of the other servers may have as much in flight as this one.
                if (rules.Admits(priority, growth, _inFlight * Math.Max(view.Cluster.ServerCount, 1)))
                {
                    _inFlight += growth.Bytes;
                    return true;
                }

                if (!rules.Admits(priority, growth, inFlight: 0))
                    return false;
                released = (_released ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
            }

            await released.WaitAsync(cancellation);
        }
    }

    public void Release(Growth growth)
    {
        lock (_gate)
        {
            _inFlight -= growth.Bytes;
            _released?.SetResult();
            _released = null;
        }
    }

    /// <summary>Names no consumer, because the writer may not be allowed to see them.</summary>
    public ApiException Refusal(WritePriority priority, Growth growth)
    {
        var reserve = priority == WritePriority.Essential ? ", and such records have used up their share of the reserve" : "";
        return ApiException.QuotaExceeded(
            $"This write was refused: it adds {SizeText.Of(growth.Bytes)} to the servers' state, which takes "
            + $"{SizeText.Of(_state.View.Usage.Live)} of its quota of {SizeText.Of(Smallest().Bytes)}{reserve}. "
            + "Delete data or raise the quota; \"konsulctl check\" says how");
    }

    private bool IsVoter(ServerMember server) =>
        _state.Consensus is not { } raft
        || raft.Consensus.Members.Any(member => member.IsVoter && member.Id.ToString("x16", CultureInfo.InvariantCulture) == server.Id);

    private void FollowBaseline(StateChange change)
    {
        var usage = change.After.Usage;
        if (_baseline is { } baseline && (change.Restored || usage.Live <= baseline.Quota))
            _baseline = baseline with { Usage = usage };
    }

    /// <summary>What the reserve is counted from: the state when it was last within this quota, or when that was set.</summary>
    private sealed record Baseline(long Quota, StateUsage Usage);
}

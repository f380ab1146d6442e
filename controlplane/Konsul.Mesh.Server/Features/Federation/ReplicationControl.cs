using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Log;
using Konsul.Mesh.Server.Authorization;
using Konsul.Mesh.Server.Scheduling;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>
/// Runs the replicators while this server leads a secondary datacenter, and knows on every server how far behind they are.
/// </summary>
internal sealed class ReplicationControl
{
    /// <summary>Less lag than this is the normal delay of a change, and is not written to the log.</summary>
    private static readonly TimeSpan Behind = TimeSpan.FromSeconds(2);

    /// <summary>A response is overdue after <see cref="IReplicator.Wait"/>, its jitter and a generous round trip.</summary>
    private static readonly TimeSpan Overdue = TimeSpan.FromSeconds(13);

    /// <summary>How often a secondary without changes records that it is still current.</summary>
    private static readonly TimeSpan Refresh = TimeSpan.FromMinutes(1);

    private readonly ReplicatedState _state;
    private readonly DatacenterDirectory _directory;
    private readonly PrimaryRole _role;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly Stream _records;
    private readonly Stream _keys;
    private bool _isOverLimit;

    public ReplicationControl(
        ReplicatedState state, ClusterSecurity security, DatacenterDirectory directory, DatacenterClient client, PrimaryRole role,
        TimeProvider time, ILogger log)
    {
        (_state, _directory, _role, _time, _log) = (state, directory, role, time, log);
        Records = new PrimaryReplicator(state, security, client, role, time);
        _records = new Stream(Records, new ReplicationLag(time, Overdue));
        _keys = new Stream(new KeyReplicator(state, client, role), new ReplicationLag(time, Overdue));
    }

    public PrimaryReplicator Records { get; }

    public ReplicationConfig Config => FederationJson.Config.Read(_state.View) ?? ReplicationConfig.Default;

    /// <summary>Null in the primary, and before the first attempt to replicate from the present one.</summary>
    public ReplicationProgress? Progress => FederationJson.Progress.Read(_state.View) is { } p && p.Primary == _role.Source ? p : null;

    /// <summary>Null in the primary. Below 2 s only the leader knows it, and the others say 0.</summary>
    public TimeSpan? Lag => _role.Source is null ? null
        : IsCurrent ? Measured
        : new[] { Measured, _time.GetUtcNow() - Progress?.BehindSince, TimeSpan.Zero }.Max();

    private TimeSpan? Measured => new[] { _records.Lag.Value, _keys.Lag.Value }.Max();

    private bool IsCurrent => _records.Lag.HasApplied && _keys.Lag.HasApplied && Measured < Behind;

    public Task ReplicateRecordsAsync(CancellationToken cancellation) => RunAsync(_records, cancellation);

    public Task ReplicateKeysAsync(CancellationToken cancellation) => RunAsync(_keys, cancellation);

    /// <summary>On the leader, records how far replication has come.</summary>
    public async Task SaveProgressAsync(CancellationToken cancellation)
    {
        if (_state.Log.Status.Role != LogRole.Leader || _role.Source is not { } primary || _records.Primary != primary)
            return;
        var progress = Next(primary, Progress);
        if (progress is not null)
            await FederationJson.Progress.SaveAsync(_state, progress, "", cancellation);
        if (Lag > Config.LagLimit != _isOverLimit && (_isOverLimit = !_isOverLimit))
            _log.LogWarning("Replication from datacenter {Primary} is more than {Limit} behind", primary, Config.LagLimit);
    }

    private ReplicationProgress? Next(string primary, ReplicationProgress? old)
    {
        var (now, lag) = (_time.GetUtcNow(), Measured);
        var measured = new ReplicationProgress(primary, now - lag, null, Records.Index, _keys.Replicator.Index);
        if (IsCurrent)
            return old is not null && old == measured with { CurrentAt = old.CurrentAt } && now - old.CurrentAt < Refresh ? old : measured;
        if (lag is null || lag < Behind || old?.BehindSince is not null)
            return old;

        // A new leader that has not reached the primary knows only what its predecessor wrote.
        var known = _records.Lag.HasApplied && _keys.Lag.HasApplied ? measured : old ?? measured with { CurrentAt = null };
        return known with { BehindSince = known.CurrentAt ?? now - lag };
    }

    private async Task RunAsync(Stream stream, CancellationToken cancellation)
    {
        var primary = _state.Log.Status.Role == LogRole.Leader ? _role.Source : null;
        if (primary != stream.Primary)
        {
            stream.Replicator.Reset();
            stream.Lag.Stop();
            stream.Primary = primary;
        }

        if (primary is null)
        {
            await WaitForRoleAsync(cancellation);
            return;
        }

        stream.Lag.Start();
        try
        {
            if (_directory.Find(primary) is not null)
                await stream.Replicator.ReplicateAsync(primary, stream.Lag, cancellation);
        }
        catch
        {
            stream.Lag.Failed();
            throw;
        }
    }

    /// <summary>A server of the primary waits for a failover, and one of a secondary for its election.</summary>
    private async Task WaitForRoleAsync(CancellationToken cancellation)
    {
        if (_role.Source is not null)
            await Task.Delay(Behind / 8, _time, cancellation);
        while (_role.Source is null)
            await Task.Delay(_time.UntilNextRound(Behind / 2), _time, cancellation);
    }

    private sealed record Stream(IReplicator Replicator, ReplicationLag Lag)
    {
        public string? Primary { get; set; }
    }
}

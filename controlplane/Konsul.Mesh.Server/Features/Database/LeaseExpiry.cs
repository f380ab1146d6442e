using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Log;
using Konsul.Mesh.Server.Scheduling;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Database;

/// <summary>
/// On the leader, drops the users of expired and revoked leases, and retries until it succeeds. Each connection has its own loop, so a
/// database that is down does not delay the others.
/// </summary>
internal sealed class LeaseExpiry : IAsyncDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    private readonly Dictionary<string, PeriodicTask> _sweeps = new(StringComparer.Ordinal);
    private readonly ReplicatedState _state;
    private readonly DatabaseLeases _leases;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly PeriodicTask _scan;
    private volatile ILookup<string, (string Id, Lease Lease)> _byConnection = Array.Empty<(string Id, Lease Lease)>().ToLookup(l => l.Id);
    private ulong _scanned;

    public LeaseExpiry(ReplicatedState state, DatabaseLeases leases, TimeProvider time, ILogger<LeaseExpiry> log)
    {
        (_state, _leases, _time, _log) = (state, leases, time, log);
        _scan = new PeriodicTask("Failed to read the database leases", ScanAsync, Interval, time, log);
    }

    private bool IsLeader => _state.Log.Status.Role == LogRole.Leader;

    public void Start() => _scan.Start();

    public async ValueTask DisposeAsync()
    {
        await _scan.DisposeAsync();
        foreach (var sweep in _sweeps.Values)
            await sweep.DisposeAsync();
    }

    private async Task ScanAsync(CancellationToken cancellation)
    {
        var (view, table) = (_state.View, DatabaseStore.Leases);
        var index = IsLeader ? view.Kv.LastChange(table.KeyOf(""), _ => true) : 0;
        if (index == _scanned)
            return;
        var leases = index == 0 ? [] : table.Ids(view).Select(id => (Id: id, Lease: table.Read(view, id)!));
        (_byConnection, _scanned) = (leases.ToLookup(l => l.Lease.Role.Connection, StringComparer.Ordinal), index);

        foreach (var name in _sweeps.Keys.Where(name => !_byConnection.Contains(name)).ToList())
        {
            await _sweeps[name].DisposeAsync();
            _sweeps.Remove(name);
        }

        foreach (var name in _byConnection.Select(group => group.Key).Where(name => !_sweeps.ContainsKey(name)))
        {
            _sweeps[name] = new PeriodicTask($"Failed to revoke credentials on {name}", c => SweepAsync(name, c), Interval, _time, _log);
            _sweeps[name].Start();
        }
    }

    private async Task SweepAsync(string connection, CancellationToken cancellation)
    {
        var now = _time.GetUtcNow();
        if (_byConnection[connection].Where(l => l.Lease.HasEnded(now)).ToList() is not [_, ..] ended)
            return;

        // One user that cannot be dropped must not block the others.
        ApiException? failure = null;
        await using (var session = await _leases.OpenAsync(connection, cancellation))
        {
            // Both clocks must agree, or a step of this server's clock would drop every user.
            var databaseNow = await session.GetTimeAsync();
            foreach (var (id, _) in ended.Where(l => l.Lease.HasEnded(databaseNow)).TakeWhile(_ => session.IsOpen))
            {
                try
                {
                    await _leases.RevokeAsync(id, onlyIfEnded: true, cancellation);
                    await _leases.DropAsync(session, id, cancellation);
                }
                catch (ApiException e)
                {
                    failure ??= e;
                }
            }
        }

        if (failure is not null)
            throw failure;
    }
}

using Konsul.Mesh.Api.Features.NodeAgents;
using Konsul.Mesh.Proxy.Control;

namespace Konsul.Mesh.Proxy.NodeAgent.Servers;

/// <summary>
/// Sends heartbeats, and by them chooses the agent's server. A heartbeat that fails or is overdue is hedged on another connection, which
/// replaces the first only if it does better. Heartbeats may overlap.
/// </summary>
internal sealed class HeartbeatSender(ServerPool pool, ServerClient servers, TimeProvider time)
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    /// <summary>After the interval and this, a second of the lease is left to reach another server.</summary>
    public static readonly TimeSpan HedgeDelay = TimeSpan.FromSeconds(3.75);

    private readonly Lock _lock = new();
    private readonly HashSet<string> _silent = [];
    private volatile string? _address;
    private volatile int _acknowledged;
    private uint _hedges;
    private long _lastSent;

    private enum Outcome
    {
        NoResponse,

        /// <summary>The server has no leader, but can serve stale reads.</summary>
        Failed,
        Acknowledged,
    }

    private ServerLink Current => pool.Link(_address ?? pool.Preferred);

    public async Task<BufferedResponse> SendAsync(byte[] body, CancellationToken cancellation)
    {
        _lastSent = time.GetTimestamp();
        if (await pool.EnsureTrustAsync(cancellation) is { } reason)
        {
            var untrusted = BufferedResponse.Unreachable(reason);
            servers.RecordFailure(untrusted, isUnreachable: true);
            return untrusted;
        }

        using var done = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var (link, acknowledged) = (Current, _acknowledged);
        var (needsHandshake, overdue) = (link.Activity.LastReceived == 0, Task.Delay(HedgeDelay, time, done.Token));
        try
        {
            // A server that acknowledges earlier heartbeats meanwhile is slow, and one failure may be an election.
            var first = AttemptAsync(link, body, done.Token);
            await await Task.WhenAny(first, overdue);
            var result = first.IsCompleted || needsHandshake || _acknowledged != acknowledged ? await first : null;
            if (result?.Outcome == Outcome.Acknowledged || (result?.Outcome == Outcome.Failed && servers.IsOnline))
                return Record(result, result, acknowledged);
            lock (_lock)
            {
                if (_acknowledged == acknowledged && servers.IsOnline)
                    servers.RecordFailure(result?.Response ?? BufferedResponse.Unreachable("a heartbeat is overdue"), isUnreachable: false);
            }

            return await HedgeAsync(link, first, body, acknowledged, done.Token);
        }
        finally
        {
            await done.CancelAsync();
        }
    }

    /// <summary>Keeps the heartbeats on schedule while the caller waits for a slow server.</summary>
    /// <param name="body">Must carry no changes, since overlapping heartbeats may be applied in any order.</param>
    public async Task<T> WhileWaitingAsync<T>(Task<T> pending, Func<byte[]> body, CancellationToken cancellation)
    {
        while (!pending.IsCompleted && !servers.IsUnreachable && _acknowledged > 0)
        {
            if (Interval - time.GetElapsedTime(_lastSent) is { TotalMilliseconds: >= 10 } left)
                await Signal.WaitAsync([pending], left, time, cancellation);
            else
                _ = SendAsync(body(), cancellation);
        }

        return await pending;
    }

    private async Task<BufferedResponse> HedgeAsync(
        ServerLink link, Task<Attempt> first, byte[] body, int acknowledged, CancellationToken cancellation)
    {
        // Behind a load balancer or a name with several records, a new connection to the same address can reach another server.
        var (others, current) = (pool.Addresses.Where(address => address != link.Address).ToList(), Current);
        var candidate = current != link ? current
            : others.Count > 0 ? pool.Link(others[(int)(Interlocked.Increment(ref _hedges) % others.Count)])
            : pool.CreateLink(link.Address);
        try
        {
            var second = AttemptAsync(candidate, body, cancellation);
            var best = await await Task.WhenAny(first, second);
            var other = best;
            if (best.Outcome != Outcome.Acknowledged)
                (best, other) = (await second).Outcome > (await first).Outcome ? (await second, await first) : (await first, await second);
            return Record(best, other, acknowledged, isNew: best.Link != link && best.Link != current && others.Count == 0);
        }
        finally
        {
            if (pool.Link(candidate.Address) != candidate)
                candidate.Dispose();
        }
    }

    private async Task<Attempt> AttemptAsync(ServerLink link, byte[] body, CancellationToken cancellation)
    {
        var (sent, credential) = (time.GetTimestamp(), pool.Credential);
        var response = await servers.SendAsync(
            HttpMethod.Put, AgentProtocol.SyncPath, credential.Secret, body, ServerClient.Timeout, cancellation, link);
        if (response.Status == 403)
            credential.Reject();

        // Without this, requests on a dead connection would wait for its keepalive timeout.
        if (response.IsUnreachable && link.Activity.Silence >= ServerClient.Timeout)
            pool.Reset(link);
        return new Attempt(link, response, sent);
    }

    /// <param name="acknowledged">The count when the heartbeat was sent. If it has changed, a later result has chosen the server.</param>
    /// <param name="isNew">The best link is not in the pool yet, as opposed to no longer.</param>
    private BufferedResponse Record(Attempt best, Attempt other, int acknowledged, bool isNew = false)
    {
        lock (_lock)
        {
            var isLatest = _acknowledged == acknowledged;
            if (best.Outcome == Outcome.NoResponse && isLatest)
            {
                _silent.UnionWith([best.Link.Address, other.Link.Address]);
            }
            else if (isLatest)
            {
                _silent.Clear();
                Use(isNew ? best.Link : pool.Link(best.Link.Address));
            }

            if (best.Outcome == Outcome.Acknowledged)
            {
                _acknowledged++;
                servers.RecordSuccess(best.Sent);
            }
            else if (isLatest)
            {
                servers.RecordFailure(best.Response, _silent.IsSupersetOf(pool.Addresses));
            }
        }

        return best.Response;
    }

    private void Use(ServerLink link)
    {
        var previous = Current;
        _address = link.Address;
        for (var i = 0; i < pool.Addresses.Count && pool.Preferred != link.Address; i++)
            pool.Avoid(pool.Preferred);
        pool.ResetSilent(except: link);
        if (previous == link)
            return;
        if (previous.Address == link.Address)
            pool.Replace(previous, link);
        else
            pool.Reset(previous);

        // Moves the watches, which would otherwise miss every change.
        previous.Activity.Abort();
    }

    private sealed record Attempt(ServerLink Link, BufferedResponse Response, long Sent)
    {
        public Outcome Outcome => Response.IsUnreachable ? Outcome.NoResponse
            : Response.Status is >= 500 or 404 ? Outcome.Failed
            : Outcome.Acknowledged;
    }
}

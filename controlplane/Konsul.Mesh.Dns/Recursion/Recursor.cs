using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Dns.Answers;
using Konsul.Mesh.Dns.Configuration;
using Konsul.Mesh.Dns.Wire;
using Konsul.Mesh.Model;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Dns.Recursion;

/// <summary>
/// Tries the recursors in turn and caches their responses. Identical in-flight queries are coalesced, so a forwarding loop back to this
/// server only waits and ends at the first timeout.
/// </summary>
internal sealed class Recursor(DnsOptions options, DnsMetrics metrics, IRandom random, TimeProvider time)
{
    /// <summary>The limit on in-flight queries; further ones get SERVFAIL.</summary>
    private const int MaxInFlight = 1024;

    /// <summary>The cache's cost unit, in bytes.</summary>
    private const int CostUnit = 4096;

    /// <summary>How long an unresponsive recursor is tried last.</summary>
    private static readonly TimeSpan FailurePenalty = TimeSpan.FromSeconds(10);

    private readonly BoundedCache<CachedReply> _kept = new(options.RecursorCacheEntries);
    private readonly ConcurrentDictionary<string, Task<CachedReply?>> _inFlight = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<IPEndPoint, long> _silent = new();
    private int _count;

    public bool IsAvailable => !options.Recursors.IsEmpty;

    /// <summary>The number of in-flight queries.</summary>
    public int InFlight => _inFlight.Count;

    /// <param name="question">Name in lower case, type, class.</param>
    public CachedReply? FindCached(ReadOnlySpan<byte> question)
    {
        if (!_kept.TryGet(question, out var kept) || Age(kept) >= kept.Reply.Ttl)
        {
            metrics.Cache("miss").Inc();
            return null;
        }

        metrics.Cache("hit").Inc();
        return kept;
    }

    public TimeSpan Age(CachedReply kept) => time.GetElapsedTime(kept.At);

    /// <returns>Null when no recursor has an answer.</returns>
    /// <param name="question">Name in lower case, type, class.</param>
    /// <param name="source">The client's address, used to detect a forwarding loop from a recursor.</param>
    /// <param name="ask">Replaces the recursors for this query.</param>
    public Task<CachedReply?> QueryAsync(byte[] question, IPAddress? source, Func<Task<CachedReply?>>? ask = null)
    {
        var key = Convert.ToHexString(question);
        if (_inFlight.TryGetValue(key, out var asking))
            return source is not null && !IPAddress.IsLoopback(source) && options.Recursors.Any(r => r.Address.Equals(source)) ? Nothing : asking;
        if (Volatile.Read(ref _count) >= MaxInFlight)
            return Nothing;
        var own = new TaskCompletionSource<CachedReply?>(TaskCreationOptions.RunContinuationsAsynchronously);
        var shared = _inFlight.GetOrAdd(key, own.Task);
        if (shared == own.Task)
        {
            Interlocked.Increment(ref _count);
            _ = CompleteAsync(own, key, question, ask);
        }

        return shared;
    }

    private static Task<CachedReply?> Nothing { get; } = Task.FromResult<CachedReply?>(null);

    private async Task CompleteAsync(TaskCompletionSource<CachedReply?> own, string key, byte[] question, Func<Task<CachedReply?>>? ask)
    {
        CachedReply? kept = null;
        try
        {
            kept = await (ask?.Invoke() ?? QueryAllAsync(question));
            if (kept is { Reply.Ttl.Ticks: > 0 })
                _kept.Set(question, kept, 1 + (kept.Reply.Message.Length / CostUnit));
        }
        finally
        {
            _inFlight.TryRemove(key, out _);
            Interlocked.Decrement(ref _count);
            own.SetResult(kept);
        }
    }

    private async Task<CachedReply?> QueryAllAsync(byte[] question)
    {
        foreach (var server in InTurn())
        {
            var started = time.GetTimestamp();
            using var deadline = new CancellationTokenSource(options.RecursorTimeout, time);
            try
            {
                var reply = await UpstreamClient.QueryAsync(server, question, deadline.Token);
                metrics.RecursorDuration.Observe(time.GetElapsedTime(started).TotalSeconds);
                _silent.TryRemove(server, out _);
                var knows = reply.Code is ResponseCode.NoError or ResponseCode.NameError;
                metrics.RecursorQueries(server.ToString(), knows ? "answered" : "refused").Inc();
                if (knows)
                    return new CachedReply(reply, time.GetTimestamp());
            }
            catch (Exception e) when (e is SocketException or IOException or OperationCanceledException)
            {
                _silent[server] = time.GetTimestamp();
                metrics.RecursorQueries(server.ToString(), "silent").Inc();
            }
        }

        return null;
    }

    private IEnumerable<IPEndPoint> InTurn()
    {
        var servers = options.Recursors.ToArray();
        for (var i = servers.Length - 1; options.RandomRecursor && i > 0; i--)
        {
            var other = random.Next(i + 1);
            (servers[i], servers[other]) = (servers[other], servers[i]);
        }

        return servers.OrderBy(s => _silent.TryGetValue(s, out var at) && time.GetElapsedTime(at) < FailurePenalty ? 1 : 0);
    }
}

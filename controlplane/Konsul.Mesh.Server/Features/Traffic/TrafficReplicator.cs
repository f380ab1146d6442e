using System.Collections.Concurrent;
using System.Security.Cryptography;
using Google.Protobuf;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Contracts.Traffic;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.Server.Scheduling;
using Konsul.Mesh.State.Cluster;
using Konsul.Mesh.Wire.V1;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>
/// Keeps the whole datacenter's traffic on this server. It pulls each other server's outbox once a second, and copies the window of one
/// that has collected for longer. Sequence numbers make both idempotent.
/// </summary>
internal sealed class TrafficReplicator(TrafficStore store, ReplicatedState state, TimeProvider time, ILogger<TrafficReplicator> log)
    : IAsyncDisposable
{
    /// <summary>A smaller difference between two clocks cannot be told from transit time, and is ignored.</summary>
    private const long MinOffsetMs = 2000;

    /// <summary>After the first copy, another server's window must be this much older to replace this one's.</summary>
    private const long OlderByMs = 10_000;

    private const long KeepExportMs = 30_000;

    private static readonly TimeSpan StartWithin = TimeSpan.FromSeconds(3);

    private readonly ulong _run = BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(8));
    private readonly ConcurrentDictionary<string, Peer> _peers = [];
    private readonly ConcurrentDictionary<string, (long At, long Since, List<IMessage> Items)> _exports = [];
    private IServerPeers? _transport;
    private PeriodicTask? _loop;
    private int _copying;
    private volatile int _copies;

    /// <summary>The newest outbox entry that every other server has pulled.</summary>
    public ulong Replicated => Others.Min(s => (ulong?)(_peers.GetValueOrDefault(s.Name)?.Pulled ?? 0)) ?? ulong.MaxValue;

    public IEnumerable<ServerMember> Others => state.View.Cluster.Servers.Where(s => s.Name != state.NodeName);

    /// <summary>Waits a few seconds at most for a copy of the window, so that a rolling restart does not lose it.</summary>
    public async Task StartAsync(IServerPeers transport, CancellationToken cancellationToken)
    {
        _transport = transport;
        var started = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var pause = TimeSpan.FromSeconds(Math.Min(1, store.Settings.ReportInterval.TotalSeconds));
        _loop = new PeriodicTask("Cannot pull traffic reports from another server", c => RoundAsync(started, c), pause, time, log);
        _loop.Start();
        await started.Task.WaitAsync(StartWithin, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public async ValueTask DisposeAsync()
    {
        if (_loop is not null)
            await _loop.DisposeAsync();
        await Task.WhenAll(_peers.Values.Select(p => p.Pulling)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <returns>Null if the server did not respond, or does not know the call.</returns>
    public async Task<T?> CallAsync<T>(ServerMember server, ushort kind, IMessage request, MessageParser<T> parser, CancellationToken stop)
        where T : class, IMessage<T>
    {
        var response = _transport is null
            ? default
            : await _transport.CallAsync(server, kind, request.ToByteArray(), stop);
        return response.IsEmpty ? null : parser.ParseFrom(response.Span);
    }

    /// <summary>Serves <see cref="TrafficPullRequest"/>.</summary>
    public byte[] OnPull(ReadOnlyMemory<byte> body)
    {
        var request = TrafficPullRequest.Parser.ParseFrom(body.Span);
        var cursor = request.Run == _run ? request.Cursor : 0;
        if (_peers.TryGetValue(request.Server, out var peer))
            peer.Pulled = cursor;
        var response = store.ReadOutbox(cursor);
        (response.Run, response.NowMs, response.SinceMs) = (_run, store.Now, store.Since);
        response.Lost &= request.Run == _run;
        response.Focus.Add(store.Pace.OwnFocus());
        return response.ToByteArray();
    }

    /// <summary>Serves <see cref="TrafficCopyRequest"/>; the response is empty if the copy has expired.</summary>
    public byte[] OnCopy(ReadOnlyMemory<byte> body)
    {
        var request = TrafficCopyRequest.Parser.ParseFrom(body.Span);
        if (request.Offset == 0 && store.Export() is var (since, items))
            _exports[request.Server] = (store.Now, since, items);
        if (!_exports.TryGetValue(request.Server, out var export))
            return [];
        var (next, bytes) = ((int)request.Offset, 0);
        var part = export.Items.Skip(next).TakeWhile(_ => bytes < TrafficOutbox.PageBytes);
        var page = new TrafficCopyPage { SinceMs = export.Since, NowMs = store.Now, IncludesBreakdowns = true };
        foreach (var item in part)
        {
            (next, bytes) = (next + 1, bytes + item.CalculateSize());
            TrafficState.AddTo(page, item);
        }

        if (next < export.Items.Count)
            page.Next = (uint)next;
        else
            _exports.TryRemove(request.Server, out _);
        return page.ToByteArray();
    }

    /// <summary>Waits for no pull but the first, so that an unresponsive server does not delay the others' reports.</summary>
    private async Task RoundAsync(TaskCompletionSource started, CancellationToken stop)
    {
        var (servers, now) = (Others.ToList(), store.Now);
        foreach (var (name, _) in _exports.Where(e => now - e.Value.At > KeepExportMs))
            _exports.TryRemove(name, out _);
        foreach (var (name, _) in _peers.Where(p => p.Value.Pulling.IsCompleted && !servers.Exists(s => s.Name == p.Key)))
        {
            _peers.TryRemove(name, out _);
            store.SetUnreachable(name, null);
        }

        List<Task> finished = [];
        foreach (var server in servers)
        {
            var peer = _peers.GetOrAdd(server.Name, _ => new Peer { RespondedAt = now });
            if (!peer.Pulling.IsCompleted)
                continue;
            finished.Add(peer.Pulling);
            peer.Pulling = PullAsync(server, peer, stop);
        }

        if (!started.Task.IsCompleted)
        {
            await Task.WhenAll(_peers.Values.Select(p => p.Pulling)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            started.SetResult();
        }

        await Task.WhenAll(finished);
    }

    private async Task PullAsync(ServerMember server, Peer peer, CancellationToken stop)
    {
        for (var more = true; more;)
        {
            // Entries applied before a copy replaced the window must be pulled again.
            if (_copies is var copies && peer.Copies != copies)
                (peer.Copies, peer.Run) = (copies, 0);
            var request = new TrafficPullRequest { Server = state.NodeName, Run = peer.Run, Cursor = peer.Cursor };
            var sent = store.Now;
            var response = await CallAsync(server, PeerCallKind.PullTraffic, request, TrafficPullResponse.Parser, stop);
            store.SetUnreachable(server.Name, response is null ? peer.RespondedAt : null);
            if (response is null)
                return;
            store.Pace.Follow(response.Focus);
            var offset = ((sent + store.Now) / 2) - response.NowMs;
            offset = Math.Abs(offset) < MinOffsetMs ? 0 : offset;
            if (response.Lost)
                store.AddLoss(server.Name, peer.RespondedAt);
            foreach (var entry in response.Entries)
                store.Apply(entry, offset);
            (peer.Run, peer.Cursor, peer.RespondedAt, more) = (response.Run, response.Cursor, store.Now, response.More);
            if (response.SinceMs + offset < store.Since - (_copies == 0 ? 0 : OlderByMs) && Interlocked.Exchange(ref _copying, 1) == 0)
                more |= await TryCopyAsync(server, offset, stop);
        }
    }

    private async Task<bool> TryCopyAsync(ServerMember server, long offset, CancellationToken stop)
    {
        try
        {
            TrafficState? copy = null;
            var request = new TrafficCopyRequest { Server = state.NodeName };
            do
            {
                var page = await CallAsync(server, PeerCallKind.CopyTraffic, request, TrafficCopyPage.Parser, stop);
                if (page is null)
                    return false;
                (copy ??= new TrafficState(store.Settings, page.SinceMs + offset)).Import(page, offset);
                request.Offset = page.Next;
            }
            while (request.Offset > 0);

            // It may have restarted since it responded to the pull.
            if (copy.Since >= store.Since)
                return false;
            store.Replace(copy);
            _copies++;
            return true;
        }
        finally
        {
            Volatile.Write(ref _copying, 0);
        }
    }

    private sealed class Peer
    {
        public Task Pulling { get; set; } = Task.CompletedTask;

        public ulong Run { get; set; }

        public ulong Cursor { get; set; }

        public int Copies { get; set; }

        public long RespondedAt { get; set; }

        /// <summary>Its cursor in this server's outbox.</summary>
        public ulong Pulled { get; set; }
    }
}

using System.Collections.Concurrent;
using Konsul.Mesh.Log;
using Konsul.Mesh.Net;
using Konsul.Mesh.Raft.Host.Peers.Calls;

namespace Konsul.Mesh.Raft.Host.Consensus;

/// <summary>
/// Knows which writes a majority of the voters has room for. A follower must store whatever the leader sends, so a reserve is safe only if
/// the server that takes a write refuses it. One full disk among three refuses nothing, since the others can go on without it.
/// <para>
/// A server that knows of a full disk calls the others once a second. Request and response are one byte, the sender's room. A call thereby
/// also tells a server that it has to start calling. While all disks have room, nothing is sent.
/// </para>
/// </summary>
internal sealed class ClusterRoom(ConsensusLog log, IPeerLink peers, TimeProvider time)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    /// <summary>Null for a server that does not answer. One that is missing has not been asked yet, and is taken to have room.</summary>
    private readonly ConcurrentDictionary<ulong, DiskRoom?> _others = [];
    private readonly Lock _lock = new();
    private volatile DiskRoom _own;
    private bool _isPolling;

    public DiskRoom Own => _own;

    private bool KnowsOfFullDisk => _own != DiskRoom.AllWrites || _others.Any(other => other.Value > DiskRoom.AllWrites);

    public bool HasRoomFor(DiskRoom write)
    {
        if (!Volatile.Read(ref _isPolling))
        {
            return true;
        }

        var rooms = Voters().Select(id => id == log.NodeId ? _own : _others.GetValueOrDefault(id, DiskRoom.AllWrites)).ToList();
        var withRoom = rooms.Count(room => room <= write);

        // A majority that is missing for another reason has an error of its own.
        return withRoom > rooms.Count / 2 || !rooms.Exists(room => room > write);
    }

    public void SetOwn(DiskRoom room)
    {
        _own = room;
        if (!TryStartPolling())
        {
            _ = ExchangeAsync();
        }
    }

    /// <exception cref="PeerCallException">The body is malformed.</exception>
    public ReadOnlyMemory<byte> OnCall(ulong from, ReadOnlyMemory<byte> body)
    {
        _others[from] = Decode(body.Span) ?? throw new PeerCallException(PeerCallError.Failed, "The disk's room is malformed.");
        TryStartPolling();
        return Encode(_own);
    }

    private static byte[] Encode(DiskRoom room) => [(byte)room];

    private static DiskRoom? Decode(ReadOnlySpan<byte> body) => body is [<= (byte)DiskRoom.Deletions and var room] ? (DiskRoom)room : null;

    private IEnumerable<ulong> Voters() => log.Consensus.Members.Where(member => member.IsVoter).Select(member => member.Id);

    private bool TryStartPolling()
    {
        lock (_lock)
        {
            if (_isPolling || !KnowsOfFullDisk)
            {
                return false;
            }

            _isPolling = true;
        }

        _ = PollAsync();
        return true;
    }

    private async Task PollAsync()
    {
        while (!log.IsClosing)
        {
            await ExchangeAsync();
            await Task.Delay(Interval, time);
            lock (_lock)
            {
                if (!KnowsOfFullDisk)
                {
                    _isPolling = false;
                    _others.Clear();
                    return;
                }
            }
        }
    }

    private async Task ExchangeAsync()
    {
        await Task.Yield();
        var others = log.Consensus.Members.Select(member => member.Id).Where(id => id != log.NodeId).ToList();
        foreach (var removed in _others.Keys.Except(others))
        {
            _others.TryRemove(removed, out _);
        }

        await Task.WhenAll(others.Select(async id => _others[id] = await AskAsync(id)));
    }

    private async Task<DiskRoom?> AskAsync(ulong node)
    {
        try
        {
            using var deadline = new Deadline(2 * Interval, time, log.Closing);
            return Decode((await peers.CallAsync(node, CallKind.Room, Encode(_own), deadline.Token)).Span);
        }
        catch (PeerCallException e) when (e.Error is PeerCallError.Unavailable or PeerCallError.UnknownKind)
        {
            // A server of 0.5.0 has no reserve to protect.
            return DiskRoom.AllWrites;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or ObjectDisposedException)
        {
            return null;
        }
    }
}

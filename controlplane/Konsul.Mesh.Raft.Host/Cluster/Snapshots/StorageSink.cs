using Konsul.Mesh.Raft.Host.Consensus;
using Konsul.Mesh.Raft.Host.Peers;
using Konsul.Mesh.Raft.Host.Snapshots;
using Konsul.Mesh.Raft.Host.Storage;

namespace Konsul.Mesh.Raft.Host.Cluster.Snapshots;

/// <summary>Puts a snapshot of another server into the storage. The transport makes one call at a time.</summary>
internal sealed class StorageSink(Func<RaftStorage?> storage, Func<ConsensusLog> log) : ISnapshotSink
{
    private SnapshotReceiver? _receiver;
    private SnapshotPreload? _preload;
    private bool _isStale;

    public ValueTask<long> BeginAsync(ulong from, Peers.SnapshotOffer offer, CancellationToken cancellationToken)
    {
        _receiver?.Dispose();
        _preload?.Abandon();
        (_receiver, _preload) = (null, null);
        var target = storage() ?? throw new IOException("This server has no Raft log yet.");
        _isStale = offer.Snapshot.Index <= target.Snapshot.Index && target.Rules.HasFlag(HostRules.AnswerStaleSnapshot);
        if (_isStale)
        {
            // The sender's view is stale. Skip the bytes but accept the message, so that Raft responds with this server's index. A rejected
            // offer would be repeated forever.
            return ValueTask.FromResult(offer.Length);
        }

        if (log().Installer.HasReceived)
        {
            // A new offer would treat its file as a leftover.
            throw new IOException("The previous snapshot is still being installed.");
        }

        var saved = new SavedSnapshot(offer.Snapshot, offer.Length, Convert.ToHexStringLower(offer.Hash.Span));
        _receiver = target.BeginReceive(new Host.Snapshots.SnapshotOffer(target.Identity.ClusterId, saved));
        _preload = log().Installer.BeginPreload(_receiver);
        return ValueTask.FromResult(_receiver.Offset);
    }

    public ValueTask WriteAsync(long offset, ReadOnlyMemory<byte> bytes, uint crc, CancellationToken cancellationToken)
    {
        // The transport's checksum lacks the final inversion that the storage wants.
        Receiver.Write(offset, bytes.Span, ~crc);
        _preload?.Arrived(Receiver.Offset);
        return ValueTask.CompletedTask;
    }

    public ValueTask CompleteAsync(CancellationToken cancellationToken)
    {
        if (_isStale)
        {
            return ValueTask.CompletedTask;
        }

        (var preload, _preload) = (_preload, null);
        log().Installer.Received(Receiver.Complete(), preload);
        Receiver.Dispose();
        _receiver = null;
        return ValueTask.CompletedTask;
    }

    private SnapshotReceiver Receiver => _receiver ?? throw new IOException("No snapshot transfer is in progress.");
}

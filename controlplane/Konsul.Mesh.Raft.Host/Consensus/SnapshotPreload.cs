using Konsul.Mesh.Log;
using Konsul.Mesh.Raft.Host.Snapshots;

namespace Konsul.Mesh.Raft.Host.Consensus;

/// <summary>
/// Decodes a snapshot on a thread of its own during the transfer, so that the state is ready soon after the last byte. The result is used
/// only once the whole snapshot is verified, durable and accepted by Raft. Without a result, the file is restored as at a restart.
/// </summary>
internal sealed class SnapshotPreload
{
    /// <summary>How long a preload waits for more data before it frees its half-built state. A sender waits as long.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly IncomingContent _content;
    private readonly TaskCompletionSource<Action?> _restore = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public SnapshotPreload(ISnapshotDecoder decoder, SnapshotReceiver receiver, ILoopRunner runner)
    {
        _content = receiver.OpenContent(Patience);
        _content.Arrived(receiver.Offset);
        runner.Once("konsul-raft-preload", () => _restore.SetResult(TryDecode(decoder)));
    }

    /// <summary>The result of <see cref="ISnapshotDecoder.Decode"/>; null if that failed.</summary>
    public Task<Action?> Restore => _restore.Task;

    /// <inheritdoc cref="IncomingContent.Arrived"/>
    public void Arrived(long count) => _content.Arrived(count);

    /// <summary>Stops decoding, because the snapshot will not be installed.</summary>
    public void Abandon() => _content.Abandon();

    private Action? TryDecode(ISnapshotDecoder decoder)
    {
        using var content = _content;
        try
        {
            content.SkipMembers();
            return decoder.Decode(content);
        }
        catch (Exception)
        {
            // If the snapshot is installed all the same, restoring it reports any error that remains.
            return null;
        }
    }
}

using Konsul.Mesh.Api.Replication;

namespace Konsul.Mesh.Server.Features.Quota;

/// <summary>
/// Takes a snapshot when the state has shrunk by a quarter. A deletion is a small entry, so the log's own schedule would leave the large
/// snapshot on the disk, and the next start would need the memory for it.
/// </summary>
internal sealed class ShrinkSnapshots
{
    private const long MinShrinkage = 8 * SizeText.MiB;

    private readonly ReplicatedState _state;

    /// <summary>The largest size since the last of these snapshots, including the sizes that a start replays.</summary>
    private long _peak;

    public ShrinkSnapshots(ReplicatedState state)
    {
        _state = state;
        state.Changed += change => Volatile.Write(ref _peak, Math.Max(Volatile.Read(ref _peak), change.After.Usage.Total));
    }

    public async Task RunAsync(CancellationToken cancellation)
    {
        var (size, peak) = (_state.View.Usage.Total, Volatile.Read(ref _peak));
        if (peak - size < Math.Max(peak / 4, MinShrinkage))
            return;

        await _state.Log.SnapshotAsync(cancellation);
        Interlocked.CompareExchange(ref _peak, size, peak);
    }
}

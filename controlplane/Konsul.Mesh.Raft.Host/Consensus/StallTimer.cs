namespace Konsul.Mesh.Raft.Host.Consensus;

/// <summary>Notices work that makes no progress. Work that is slow, but advances, is no stall.</summary>
/// <param name="limit">In the unit of the caller's clock.</param>
internal sealed class StallTimer(long limit)
{
    private ulong _done;
    private long? _waitingSince;

    public bool IsStalled { get; private set; }

    /// <param name="done">Changes whenever some of the work is completed.</param>
    public void Observe(long now, ulong done, bool hasWork)
    {
        if (!hasWork)
        {
            _waitingSince = null;
        }
        else if (_waitingSince is null || done != _done)
        {
            _waitingSince = now;
        }

        _done = done;
        IsStalled = now - _waitingSince >= limit;
    }
}

namespace Konsul.Mesh.Proxy.Xds.Lrs;

/// <summary>The calls of one edge. A library counts each attempt of a retried call.</summary>
/// <param name="Failed">Ended with any status but OK.</param>
/// <param name="Dropped">Refused by the library itself, because of <c>MaxConcurrentRequests</c>.</param>
/// <param name="InProgress">At the time of the last report.</param>
public readonly record struct LoadCounts(long Succeeded = 0, long Failed = 0, long Dropped = 0, long InProgress = 0)
{
    public long Ended => Succeeded + Failed + Dropped;

    public LoadCounts Add(LoadCounts other) =>
        new(Succeeded + other.Succeeded, Failed + other.Failed, Dropped + other.Dropped, InProgress + other.InProgress);
}

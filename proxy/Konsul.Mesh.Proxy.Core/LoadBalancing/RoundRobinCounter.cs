namespace Konsul.Mesh.Proxy.Core.LoadBalancing;

/// <summary>Counts the turns of a cluster's round robin, over all changes of its endpoints.</summary>
internal sealed class RoundRobinCounter(int first)
{
    private long _last = first;

    public long Next() => Interlocked.Increment(ref _last);
}

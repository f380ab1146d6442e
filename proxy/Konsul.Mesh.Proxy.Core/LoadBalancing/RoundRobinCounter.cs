namespace Konsul.Mesh.Proxy.Core.LoadBalancing;

/// <summary>The round robin position of a cluster, which survives endpoint changes.</summary>
internal sealed class RoundRobinCounter(int first)
{
    private long _last = first;

    public long Next() => Interlocked.Increment(ref _last);
}

namespace Konsul.Mesh.Proxy.Core;

/// <summary>Periodic cleanup.</summary>
public sealed partial class ProxyEngine
{
    private void Sweep()
    {
        _authorizer.Sweep();
        _rateLimiter.Sweep();
        _memory.Sweep(_model.Listeners.Values.Sum(l => l.OpenConnections));
        _files.Refresh();
        RetireStaleLinks();
        foreach (var cluster in AllClusters)
        {
            cluster.Sweep();
        }
    }

    private void RetireStaleLinks()
    {
        foreach (var cluster in AllClusters)
        {
            cluster.RetireStale(_identity.Current);
        }

        _renewals.Announce(_identity.Current);
    }
}

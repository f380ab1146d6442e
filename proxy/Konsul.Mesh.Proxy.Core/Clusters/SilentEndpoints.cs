namespace Konsul.Mesh.Proxy.Core.Clusters;

/// <summary>
/// Ranks the endpoints that the servers have lost contact with. They are a last resort, after the failover targets. Where a few healthy
/// endpoints would be left with all the load, the silent ones that accept connections share it.
/// </summary>
internal static class SilentEndpoints
{
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(10);

    /// <summary>Call it before <paramref name="next"/> is published.</summary>
    public static void Update(ClusterModel old, ClusterModel next)
    {
        foreach (var endpoint in old.Silent.Where(e => !e.Endpoint.IsSilent))
            endpoint.Health.OnSilenceEnded();
        foreach (var endpoint in next.Silent.Except(old.Silent))
            endpoint.Reachability.ForgetLastDial();
        Rank(next);
    }

    /// <summary>Call it every second for a cluster that is in use.</summary>
    public static void Sweep(ClusterModel model)
    {
        if (model.Silent.Length > 0 && model.Silent.Length >= CountHealthy(model))
            Array.ForEach(model.Silent, e => e.Reachability.Probe(ProbeInterval));
        Rank(model);
    }

    private static void Rank(ClusterModel model)
    {
        if (model.Silent.Length == 0)
            return;
        var areNeeded = CountHealthy(model) is > 0 and var healthy && model.Silent.Count(e => e.Reachability.Connects == true) > healthy;
        foreach (var endpoint in model.Silent)
            endpoint.Health.OnSilent(endpoint.Reachability.Connects, areNeeded);
    }

    private static int CountHealthy(ClusterModel model) =>
        model.Endpoints.Count(e => !e.Endpoint.IsSilent && e.Health is { IsEligible: true, IsUnreachable: false });
}

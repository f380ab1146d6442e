using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.LoadBalancing;

namespace Konsul.Mesh.Proxy.Core.Clusters;

/// <summary>
/// The endpoints of one cluster that are ejected or fail their active health check, and what follows from them for its balancing. Guarded
/// by the cluster's lock.
/// </summary>
internal sealed class ExcludedEndpoints(TimeProvider time)
{
    /// <summary>How long a nearer tier must stay healthy before it regains its share of traffic.</summary>
    private const int ReturnHoldSeconds = 30;

    private readonly HashSet<EndpointState> _excluded = [];
    private readonly LocalityWeights _shares = new(ReturnHoldSeconds * time.TimestampFrequency);

    public IReadOnlySet<EndpointState> All => _excluded;

    public IEnumerable<EndpointState> Ejected => _excluded.Where(endpoint => endpoint.Health.IsEjected);

    /// <summary>Follows a change of the endpoint's health. One that returns begins a slow start.</summary>
    public void Update(EndpointState endpoint)
    {
        if (endpoint.Health.IsExcluded)
        {
            _excluded.Add(endpoint);
        }
        else if (_excluded.Remove(endpoint))
        {
            endpoint.Load.Since = time.GetTimestamp();
        }
    }

    public void Forget(IEnumerable<EndpointState> gone)
    {
        foreach (var endpoint in gone)
        {
            endpoint.IsGone = true;
            _excluded.Remove(endpoint);
        }
    }

    /// <summary>Returns the model with its healthy count, panic mode and locality shares recomputed.</summary>
    /// <param name="hasFailover">A cluster that can fail over never panics.</param>
    /// <param name="own">Where this proxy runs.</param>
    public ClusterModel ApplyTo(ClusterModel model, bool hasFailover, Place own)
    {
        // Silent endpoints count towards panic mode and locality only where there are no others.
        var ignored = model.Silent.Length < model.Endpoints.Length ? model.Silent : [];
        var total = model.Endpoints.Length - ignored.Length;
        var fit = total - _excluded.Count + ignored.Count(_excluded.Contains);

        var balancing = model.Config.Balancing;
        var hasTooFew = balancing.PanicPercent is { } percent ? fit * 100L < (long)percent * total : fit == 0 && total > 0;
        var prefersNear = model.Tiers.Length != 1 && balancing.PreferNear;
        return model with
        {
            Healthy = model.Endpoints.Length - _excluded.Count,
            Panic = hasTooFew && !hasFailover,
            Shares = prefersNear ? Shares(model, ignored, own) : model.Shares,
        };
    }

    private int[] Shares(ClusterModel model, EndpointState[] ignored, Place own)
    {
        Span<(int Fit, int Total)> tiers = stackalloc (int, int)[model.Tiers.Length];
        for (var i = 0; i < tiers.Length; i++)
        {
            tiers[i] = (model.Tiers[i].Count, model.Tiers[i].Count);
        }

        foreach (var endpoint in _excluded.Union(ignored.Where(e => e.Health.IsSpare)))
        {
            tiers[own.DistanceTo(endpoint.Endpoint)].Fit--;
        }

        foreach (var endpoint in ignored.Where(e => e.Health.IsSpare))
        {
            tiers[own.DistanceTo(endpoint.Endpoint)].Total--;
        }

        return _shares.Next(tiers, [own.ZoneShare, own.RegionShare], time.GetTimestamp());
    }
}

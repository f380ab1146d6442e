using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.LoadBalancing;
using Konsul.Mesh.Proxy.Core.Resilience;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Clusters;

/// <summary>
/// Ejects the endpoints of one cluster that keep failing, or that succeed much less often than the others, and returns them on probation
/// when their time is up. Ejections stay within the cluster's limit unless healthy endpoints can take the calls. Guarded by the cluster's
/// lock.
/// </summary>
internal sealed class OutlierDetector(ClusterState cluster, ExcludedEndpoints excluded, TimeProvider time, IRandom random, ILogger log)
{
    private long _nextInterval;

    private OutlierDetection Rules => cluster.Model.Config.OutlierDetection;

    /// <summary>Compares success rates once per interval, and ends expired ejections.</summary>
    public void Sweep(long now)
    {
        if (now >= _nextInterval)
        {
            _nextInterval = now + Ticks(Rules.Interval);
            Compare(now);
        }

        EndEjections(now);
    }

    /// <summary>Does nothing if the limit forbids it.</summary>
    public void Eject(EndpointState endpoint, string reason, long now)
    {
        if (endpoint.IsGone || endpoint.Health.IsEjected || !(IsWithinEjectionLimit(endpoint) || MayExceedEjectionLimit(endpoint, now)))
        {
            return;
        }

        var failures = endpoint.Failures;
        var duration = EjectionRules.Duration(Rules, ++failures.Ejections, random);
        failures.Forget();
        endpoint.Health.OnEjected(until: now + Ticks(duration));
        excluded.Update(endpoint);
        cluster.Republish();
        cluster.Upstream.Ejections.Inc();
        log.LogInformation(
            "{Cluster}: ejected {Endpoint} for {Seconds:0.#} s: {Reason}.", cluster.Model.Config.Name, endpoint.Endpoint.Id,
            duration.TotalSeconds, reason);
    }

    private void Compare(long now)
    {
        var model = cluster.Model;
        var rules = model.Config.OutlierDetection;
        var counts = new (int Good, int All)[model.Endpoints.Length];
        for (var i = 0; i < counts.Length; i++)
        {
            var failures = model.Endpoints[i].Failures;
            counts[i] = failures.Take();
            if (failures.Ejections > 0 && !excluded.All.Contains(model.Endpoints[i]))
            {
                failures.Ejections--;
            }
        }

        foreach (var outlier in SuccessRates.Outliers(counts, rules))
        {
            Eject(model.Endpoints[outlier], "success rate outlier", now);
        }
    }

    /// <summary>Ejections above the limit end early once the endpoints that took over fail too, perhaps from the added load.</summary>
    private void EndEjections(long now)
    {
        var ejected = excluded.Ejected.OrderBy(e => e.Health.EjectedUntil).ToList();
        var isCovered = ejected.Count == 0 || HasHealthyEndpoint(null, Rules.ConsecutiveFailures - 1, now);
        foreach (var endpoint in ejected.Where(e => e.Health.EjectedUntil <= now || !(isCovered || IsWithinEjectionLimit(e))))
        {
            endpoint.Health.OnEjectionEnded();
            excluded.Update(endpoint);
            cluster.Republish();
        }
    }

    /// <summary>Silent endpoints may be dead, so they neither use up nor raise the limit of the others.</summary>
    private bool IsWithinEjectionLimit(EndpointState endpoint)
    {
        var isSilent = endpoint.Endpoint.IsSilent;
        var others = excluded.Ejected.Count(e => e != endpoint && e.Endpoint.IsSilent == isSilent);
        var total = cluster.Model.Endpoints.Length - (isSilent ? 0 : cluster.Model.Silent.Length);
        return EjectionRules.MayEject(Rules, others, total);
    }

    /// <summary>An endpoint that cannot be reached is avoided anyway, and an ejection would only delay its return.</summary>
    private bool MayExceedEjectionLimit(EndpointState endpoint, long now) =>
        EjectionRules.MayEjectAll(Rules) && endpoint.Health is { ConnectFailures: 0, IsUnreachable: false }
        && HasHealthyEndpoint(endpoint, toleratedFailures: 0, now);

    /// <summary>Also searches the other clusters that can take this cluster's calls.</summary>
    private bool HasHealthyEndpoint(EndpointState? except, int toleratedFailures, long now)
    {
        var second = now / time.TimestampFrequency;
        var interval = Rules.Interval;
        var chain = cluster.Primary is { } primary && primary.Failover.Contains(cluster) ? primary.Failover.Prepend(primary) : [cluster];
        return chain.Concat(cluster.Failover).SelectMany(c => c.Model.Endpoints).Any(e =>
            e != except && e.Health.IsEligible && e.Health.SuspicionAt(now, isRetry: false) <= Suspicion.Slow
            && e.Failures.RecentFailures(second, interval) <= Math.Max(0, toleratedFailures));
    }

    private long Ticks(TimeSpan span) => (long)(span.TotalSeconds * time.TimestampFrequency);
}

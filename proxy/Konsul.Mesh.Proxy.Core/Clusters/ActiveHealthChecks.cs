using System.Diagnostics.CodeAnalysis;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Identity;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Clusters;

/// <summary>Runs a cluster's active health check, and excludes the endpoints that fail it. Callers hold the cluster's lock.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The cluster calls Stop when it retires.")]
internal sealed class ActiveHealthChecks(
    ClusterState cluster, ExcludedEndpoints excluded, IdentityState identity, TimeProvider time, IRandom random, ILogger log)
{
    private ActiveHealthCheck? _check;
    private HealthChecker? _checker;

    /// <param name="check">Null ends the checks, and returns the endpoints that had failed them.</param>
    public void Configure(ActiveHealthCheck? check)
    {
        var wasStopped = _checker is null && check is not null;
        if (check == _check && !wasStopped)
        {
            return;
        }

        Stop();
        _check = check;
        if (check is null)
        {
            ForgetResults();
        }
        else
        {
            _checker = new HealthChecker(cluster, check, identity, time, random);
        }
    }

    public void Stop()
    {
        _checker?.Dispose();
        _checker = null;
    }

    public void Record(EndpointState endpoint, bool healthy, ActiveHealthCheck check)
    {
        var hasChanged = endpoint.Checks.Add(healthy, check);
        if (!hasChanged || endpoint.IsGone)
        {
            return;
        }

        if (healthy)
        {
            endpoint.Health.OnCheckPassed();
        }
        else
        {
            endpoint.Health.OnCheckFailed();
        }

        excluded.Update(endpoint);
        cluster.Republish();
        log.LogInformation(
            "{Cluster}: {Endpoint} {Change}.", cluster.Model.Config.Name, endpoint.Endpoint.Id,
            healthy ? "passed its active health check" : "failed its active health check");
    }

    private void ForgetResults()
    {
        foreach (var endpoint in cluster.Model.Endpoints)
        {
            endpoint.Health.OnCheckRemoved();
            excluded.Update(endpoint);
            endpoint.Checks.Reset();
        }

        cluster.Republish();
    }
}

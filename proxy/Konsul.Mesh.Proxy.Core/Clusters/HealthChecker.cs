using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.Identity;

namespace Konsul.Mesh.Proxy.Core.Clusters;

/// <summary>Runs periodic active health checks on a cluster's endpoints and reports the results to it, until disposed.</summary>
internal sealed class HealthChecker : IDisposable
{
    private const int MaxConcurrency = 32;
    private readonly IdentityState _identity;
    private readonly TimeProvider _time;
    private readonly IRandom _random;
    private readonly ClusterState _cluster;
    private readonly ActiveHealthCheck _check;
    private readonly CancellationTokenSource _stop = new();

    public HealthChecker(ClusterState cluster, ActiveHealthCheck check, IdentityState identity, TimeProvider time, IRandom random)
    {
        (_cluster, _check, _identity, _time, _random) = (cluster, check, identity, time, random);
        _ = RunAsync(_stop.Token);
    }

    public void Dispose()
    {
        _stop.Cancel();
        _stop.Dispose();
    }

    private async Task RunAsync(CancellationToken stop)
    {
        using var timer = new PeriodicTimer(_check.Interval, _time);
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = MaxConcurrency, CancellationToken = stop };
        try
        {
            // Delay first: the caller holds a lock, and the jitter spreads the checks of proxies that start together.
            await Task.Delay(_check.Interval * _random.NextDouble() / 10, _time, stop);
            do
            {
                await Parallel.ForEachAsync(_cluster.Model.Endpoints, parallel, CheckAsync);
            }
            while (await timer.WaitForNextTickAsync(stop));
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // Disposed.
        }
    }

    private async ValueTask CheckAsync(EndpointState endpoint, CancellationToken stop)
    {
        if (_identity.Current is not { } credentials)
        {
            return;
        }

        using var deadline = new Deadline(_check.Timeout, endpoint.TransportTime, stop);
        ProbeResult result;
        try
        {
            result = await HealthProbe.ProbeAsync(endpoint, _cluster.Model.Config, _check, credentials, deadline.Token);
        }
        catch (Exception e) when (HealthProbe.IsFailure(e))
        {
            if (stop.IsCancellationRequested)
            {
                return;
            }

            result = ProbeResult.Unhealthy;
        }

        if (result != ProbeResult.Limited)
        {
            _cluster.RecordHealthCheck(endpoint, result == ProbeResult.Healthy, _check, stop);
        }
    }
}

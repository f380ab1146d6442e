using System.Globalization;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Telemetry.Metrics;
using Prometheus;

namespace Konsul.Mesh.Api.Http;

/// <summary>Requests of the HTTP API by route, method and status. Route is the pattern, never the path, so the number of series is bounded.</summary>
public sealed class HttpApiMetrics
{
    private readonly CounterFamily _requests;
    private readonly HistogramFamily _duration;
    private readonly Gauge.Child _blocking;

    public HttpApiMetrics(MetricRegistry registry)
    {
        _requests = registry.Counter("konsul.http.requests", "{request}", "Requests served by the HTTP API.", "route", "method", "status");
        _duration = registry.Histogram(
            "konsul.http.request.duration", "s",
                "Latency of API requests, excluding blocking queries.", Buckets.ShortDurations, "route");
        _blocking = registry.Gauge("konsul.http.blocking", "{request}", "Blocking queries in progress.").With();
    }

    /// <param name="took">Null for a blocking query, whose duration does not reflect server latency.</param>
    public void Record(string route, string method, int status, TimeSpan? took)
    {
        _requests.With(route, HttpMethodLabel.Of(method), status.ToString(CultureInfo.InvariantCulture)).Inc();
        if (took is { } duration)
            _duration.With(route).Observe(duration.TotalSeconds);
    }

    public void WaitStarted() => _blocking.Inc();

    public void WaitEnded() => _blocking.Dec();
}

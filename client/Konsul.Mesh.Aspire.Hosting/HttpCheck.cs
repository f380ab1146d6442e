using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Konsul.Mesh.Aspire.Hosting;

/// <summary>
/// A GET request to a local port. After a failed check Aspire waits up to five seconds, and those waits add up along a chain of
/// <c>WaitFor</c>. Until it has passed once, this check therefore retries for a while before it reports a failure.
/// </summary>
internal sealed class HttpCheck(EndpointReference endpoint, string path) : IHealthCheck
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan RetryPeriod = TimeSpan.FromSeconds(10);

    private volatile bool _hasPassed;

    public static HttpClient Client { get; } = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(30) };

    /// <summary>Turns a response into the reason for a failure, or null. By default, the body of an error is the reason.</summary>
    public Func<HttpResponseMessage, string, string?> Judge { get; init; } =
        (response, body) => response.IsSuccessStatusCode ? null : body;

    /// <summary>What to tell the user when the port does not answer.</summary>
    public string Advice { get; init; } = "";

    public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        var time = TimeProvider.System;
        var began = time.GetTimestamp();
        while (await FindProblemAsync(cancellationToken) is { } problem)
        {
            if (_hasPassed || time.GetElapsedTime(began) >= RetryPeriod)
            {
                return HealthCheckResult.Unhealthy(problem);
            }

            await Task.Delay(RetryInterval, time, cancellationToken);
        }

        _hasPassed = true;
        return HealthCheckResult.Healthy();
    }

    private async Task<string?> FindProblemAsync(CancellationToken cancellation)
    {
        try
        {
            using var response = await Client.GetAsync($"http://{LocalPorts.Host}:{endpoint.Port}{path}", cancellation);
            var body = await response.Content.ReadAsStringAsync(cancellation);
            return Judge(response, body.Trim());
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException && !cancellation.IsCancellationRequested)
        {
            return $"{e.Message} {Advice}".Trim();
        }
    }
}

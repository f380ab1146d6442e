using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Konsul.Mesh.Aspire.Hosting;

/// <summary>
/// A GET request to a local port. After a failed check Aspire waits up to five seconds, and those waits add up along a chain of
/// <c>WaitFor</c>. The first run of this check therefore retries for a while before it reports a failure. The pause between attempts is a
/// twentieth of the time so far, so a quick start is noticed quickly, and an app that stays unhealthy is not flooded.
/// </summary>
internal sealed class HttpCheck(EndpointReference endpoint, string path) : IHealthCheck
{
    private static readonly TimeSpan MinPause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan RetryPeriod = TimeSpan.FromSeconds(20);

    private bool _hasRun;

    /// <summary>Turns a response into the reason for a failure, or null. By default, the body of an error is the reason.</summary>
    public Func<HttpResponseMessage, string, string?> Judge { get; init; } =
        (response, body) => response.IsSuccessStatusCode ? null : body;

    /// <summary>What to tell the user when the port does not answer.</summary>
    public string Advice { get; init; } = "";

    public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        var isFirstRun = !Interlocked.Exchange(ref _hasRun, true);
        var time = TimeProvider.System;
        var began = time.GetTimestamp();
        while (await FindProblemAsync(cancellationToken) is { } problem)
        {
            var elapsed = time.GetElapsedTime(began);
            if (!isFirstRun || elapsed >= RetryPeriod)
            {
                return HealthCheckResult.Unhealthy(problem);
            }

            var pause = elapsed / 20;
            await Task.Delay(pause > MinPause ? pause : MinPause, time, cancellationToken);
        }

        return HealthCheckResult.Healthy();
    }

    private async Task<string?> FindProblemAsync(CancellationToken cancellation)
    {
        try
        {
            using var response = await LocalHttp.Client.GetAsync($"http://{LocalPorts.Host}:{endpoint.Port}{path}", cancellation);
            var body = await response.Content.ReadAsStringAsync(cancellation);
            return Judge(response, body.Trim());
        }
        catch (Exception e) when (LocalHttp.IsUnanswered(e, cancellation))
        {
            return $"{e.Message} {Advice}".Trim();
        }
    }
}

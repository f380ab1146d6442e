using System.Net;
using System.Net.Http.Json;
using Aspire.Hosting;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Aspire.Hosting;

/// <summary>
/// Writes intentions to the development server. On a busy machine a write can time out, so it is repeated until it succeeds. The first
/// failures are warnings. One that lasts is an error, which is logged again only when its reason changes.
/// </summary>
/// <param name="serverUrl">The address of the server's HTTP API.</param>
/// <param name="log">The server resource's log, which the dashboard shows.</param>
internal sealed class IntentionWriter(string serverUrl, ILogger log)
{
    private const int FailuresUntilError = 10;

    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    /// <exception cref="DistributedApplicationException">The server refuses the entry itself.</exception>
    public async Task WriteAsync(ServiceIntentions intentions, CancellationToken cancellation)
    {
        var service = intentions.Destination;
        var failures = 0;
        string? lastingProblem = null;
        while (await TryWriteAsync(intentions, cancellation) is { } problem)
        {
            failures++;
            if (failures < FailuresUntilError)
            {
                log.LogWarning("Could not write the intentions of {Service}, and will try again: {Reason}", service, problem);
            }
            else if (problem != lastingProblem)
            {
                lastingProblem = problem;
                log.LogError(
                    "Could not write the intentions of {Service} in {Attempts} attempts. No member becomes healthy until they are written, "
                    + "so the app host keeps trying: {Reason}",
                    service, failures, problem);
            }

            await Task.Delay(RetryPause, TimeProvider.System, cancellation);
        }

        if (lastingProblem is not null)
        {
            log.LogInformation("Wrote the intentions of {Service} after {Failures} failed attempts.", service, failures);
        }

        foreach (var caller in intentions.Callers)
        {
            log.LogInformation("Allowed {Caller} to call {Service}.", caller, service);
        }
    }

    /// <returns>Null on success, else the reason for a failure that may pass.</returns>
    private async Task<string?> TryWriteAsync(ServiceIntentions intentions, CancellationToken cancellation)
    {
        try
        {
            using var response = await LocalHttp.Client.PutAsJsonAsync($"{serverUrl}/v1/config", intentions.ToConfigEntry(), cancellation);
            if (response.IsSuccessStatusCode)
            {
                return null;
            }

            var reason = await response.Content.ReadAsStringAsync(cancellation);
            if (response.StatusCode is HttpStatusCode.TooManyRequests or >= HttpStatusCode.InternalServerError)
            {
                return $"The server responded with {(int)response.StatusCode}. {reason}".Trim();
            }

            log.LogError("The server refused the intentions of {Service}: {Reason}", intentions.Destination, reason);
            throw new DistributedApplicationException($"The server refused the intentions of '{intentions.Destination}': {reason}");
        }
        catch (Exception e) when (LocalHttp.IsUnanswered(e, cancellation))
        {
            return e.Message;
        }
    }
}

using System.Net;
using System.Net.Http.Json;
using Aspire.Hosting;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Aspire.Hosting;

/// <summary>Writes intentions to the development server. On a busy machine a write can time out, so it is repeated.</summary>
/// <param name="serverUrl">The address of the server's HTTP API.</param>
/// <param name="log">The server resource's log, which the dashboard shows.</param>
internal sealed class IntentionWriter(string serverUrl, ILogger log)
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    /// <exception cref="DistributedApplicationException">The server refuses the entry itself.</exception>
    public async Task WriteAsync(ServiceIntentions intentions, CancellationToken cancellation)
    {
        while (await TryWriteAsync(intentions, cancellation) is { } problem)
        {
            log.LogWarning("Could not write the intentions of {Service}, and will try again: {Reason}", intentions.Destination, problem);
            await Task.Delay(RetryPause, TimeProvider.System, cancellation);
        }

        foreach (var caller in intentions.Callers)
        {
            log.LogInformation("Allowed {Caller} to call {Service}.", caller, intentions.Destination);
        }
    }

    /// <returns>Null on success, else the reason for a failure that may pass.</returns>
    private async Task<string?> TryWriteAsync(ServiceIntentions intentions, CancellationToken cancellation)
    {
        try
        {
            using var response = await HttpCheck.Client.PutAsJsonAsync($"{serverUrl}/v1/config", intentions.ToConfigEntry(), cancellation);
            if (response.IsSuccessStatusCode)
            {
                return null;
            }

            var reason = await response.Content.ReadAsStringAsync(cancellation);
            if (response.StatusCode is HttpStatusCode.TooManyRequests or >= HttpStatusCode.InternalServerError)
            {
                return reason;
            }

            log.LogError("The server refused the intentions of {Service}: {Reason}", intentions.Destination, reason);
            throw new DistributedApplicationException($"The server refused the intentions of '{intentions.Destination}': {reason}");
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException && !cancellation.IsCancellationRequested)
        {
            return e.Message;
        }
    }
}

using System.Text.Json.Nodes;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Telemetry.Conditions;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Catalog;

/// <summary>Repeats a blocking query.</summary>
internal sealed class ServerWatch(ServerClient server, TimeProvider time, ILogger log)
{
    /// <summary>Short and constant: on a fresh install everything waits for the servers' first response.</summary>
    public static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>A pause after reading a list, which keeps the cost of rereading it independent of its length.</summary>
    public static TimeSpan PauseAfter(int items) => TimeSpan.FromMilliseconds(1000 + (5 * items));

    /// <summary>Until canceled, passes each response to the handler, which returns how long to pause. Failures are retried.</summary>
    public async Task RunAsync(string path, Func<JsonNode, Task<TimeSpan>> handler, CancellationToken cancellationToken)
    {
        var (index, failures) = (0UL, 0);
        var failing = new Condition(log, "background-job", Condition.RemoveCause);
        while (!cancellationToken.IsCancellationRequested)
        {
            var pause = RetryInterval;
            try
            {
                (pause, index) = await ReadAsync(path, index, handler, cancellationToken);
                failures = 0;
                failing.Clear();
            }
            catch (Exception e)
            {
                index = 0;
                failing.Fail($"Syncing {path} fails: {e.Message}");
                if (++failures % 240 == 20 && !cancellationToken.IsCancellationRequested)
                    log.LogWarning("Syncing {Path} failed, retrying: {Reason}", path, e.Message);
            }

            await Task.Delay(pause, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<(TimeSpan Pause, ulong Index)> ReadAsync(
        string path, ulong index, Func<JsonNode, Task<TimeSpan>> handler, CancellationToken cancellationToken)
    {
        var response = await server.WatchAsync(path, index, cancellationToken);
        return (await handler(response.Body ?? throw new ServerException(404, "not found")), Math.Max(response.Index, 1));
    }
}

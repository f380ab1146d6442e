using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Clusters;

/// <summary>Explains why no endpoint could be picked. Logs it once a minute, since a TCP client sees only a closed connection.</summary>
internal sealed class EmptyClusterLog(TimeProvider time, ILogger log)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private string? _loggedReason;
    private long _loggedAt;

    /// <param name="serverReason">Why the server sent no endpoint; empty if it does not say.</param>
    /// <returns>The message for the client.</returns>
    public string Report(ClusterModel model, string serverReason)
    {
        var reason = ReasonOf(model) ?? serverReason;
        var message = $"no healthy upstream for {model.Config.Name}{(reason.Length > 0 ? ": " : "")}{reason}";
        lock (_lock)
        {
            if (_loggedReason == reason && time.GetElapsedTime(_loggedAt) < Interval)
            {
                return message;
            }

            _loggedReason = reason;
            _loggedAt = time.GetTimestamp();
        }

        log.LogWarning("Calls fail with {Message}. Run konsulctl explain SOURCE DESTINATION for the fix.", message);
        return message;
    }

    private static string? ReasonOf(ClusterModel model)
    {
        if (model.Endpoints.Length > 0)
        {
            return "every endpoint is ejected or fails its active health check";
        }

        var hasRemotePods = model.Source.Any(endpoint => !endpoint.IsDirectOnly);
        return hasRemotePods ? "its internalTrafficPolicy is Local, and no ready meshed pod is on this node" : null;
    }
}

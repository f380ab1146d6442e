using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Clusters;

/// <summary>Explains why no endpoint could be picked.</summary>
internal partial class ClusterState
{
    private static readonly TimeSpan EmptyLogInterval = TimeSpan.FromMinutes(1);

    private (string Reason, long At)? _loggedEmpty;

    /// <summary>From the server; empty if an endpoint is ready, or if the server does not say.</summary>
    public string EmptyReason { get; set; } = "";

    /// <summary>Returns the message for the client. Logs it once a minute, since a TCP client sees only a closed connection.</summary>
    public string ReportEmpty()
    {
        var model = _model;
        var reason = model.Endpoints.Length > 0 ? "every endpoint is ejected or fails its active health check"
            : model.Source.Any(e => !e.IsDirectOnly) ? "its internalTrafficPolicy is Local, and no ready meshed pod is on this node"
            : EmptyReason;
        var message = $"no healthy upstream for {model.Config.Name}{(reason.Length > 0 ? ": " : "")}{reason}";
        lock (_writer)
        {
            if (_loggedEmpty is var (logged, at) && logged == reason && _time.GetElapsedTime(at) < EmptyLogInterval)
                return message;
            _loggedEmpty = (reason, _time.GetTimestamp());
        }

        _log.LogWarning("Calls fail with {Message}. Run konsulctl explain SOURCE DESTINATION for the fix.", message);
        return message;
    }
}

using Konsul.Mesh.Telemetry.Metrics;
using Prometheus;

namespace Konsul.Mesh.Telemetry.Families;

/// <summary><c>konsul_proxy_authz_*</c>.</summary>
public sealed class AuthorizationMetrics
{
    private readonly CounterFamily _allowed;
    private readonly CounterFamily _denied;
    private readonly CounterFamily _external;
    private readonly CounterFamily _otherUsers;

    internal AuthorizationMetrics(MetricRegistry registry)
    {
        _allowed = registry.Counter(
            "konsul.proxy.authz.allowed", "{decision}", "Connections and requests allowed by an intention or the default policy.",
            "intention_id", "source", "destination");
        _denied = registry.Counter(
            "konsul.proxy.authz.denied", "{decision}", "Connections and requests denied by an intention or the default policy.",
            "intention_id", "source", "destination");
        _external = registry.Counter(
            "konsul.proxy.authz.external_checks", "{check}",
            "External authorization checks by result: ok, denied, error or failure_mode_allowed.", "destination", "authorizer", "result");
        _otherUsers = registry.Counter(
            "konsul.proxy.authz.other_users", "{connection}", "Local connections refused because they were not the app user's.");
    }

    public Counter.Child OtherUsers => _otherUsers.With();

    public Counter.Child External(string destination, string authorizer, string result) => _external.With(destination, authorizer, result);

    /// <param name="intentionId">Empty when the default decided.</param>
    /// <param name="source">Service of the verified certificate; empty when there is none.</param>
    public Counter.Child Allowed(string intentionId, string source, string destination) => _allowed.With(intentionId, source, destination);

    public Counter.Child Denied(string intentionId, string source, string destination) => _denied.With(intentionId, source, destination);
}

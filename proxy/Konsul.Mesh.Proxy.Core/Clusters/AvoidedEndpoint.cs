using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Traffic;

namespace Konsul.Mesh.Proxy.Core.Clusters;

/// <summary>An endpoint that the servers take for healthy, and that this proxy has found a lasting fault in.</summary>
/// <param name="Service">Qualified, and with its peer if it has one.</param>
/// <param name="Reason">One of <see cref="AvoidanceReason"/>.</param>
public sealed record AvoidedEndpoint(string Service, string Datacenter, string Id, string Reason)
{
    internal static IEnumerable<AvoidedEndpoint> In(ClusterModel model, long now)
    {
        var service = PeeredName.Of(model.Config.Service, model.Config.Peer);
        return
            from endpoint in model.Endpoints
            let reason = endpoint.Endpoint.IsSilent ? null : endpoint.Health.ReasonToAvoid(now)
            where reason is not null && (reason != AvoidanceReason.Unresponsive || IsOutdone(endpoint, model))
            select new AvoidedEndpoint(service, model.Config.Datacenter, endpoint.Endpoint.Id, reason);
    }

    /// <summary>Whether another endpoint has answered since it last did. If none has, the calls may all be long polls.</summary>
    private static bool IsOutdone(EndpointState endpoint, ClusterModel model)
    {
        var silentSince = endpoint.Health.Responses.LastResponse;
        return Array.Exists(model.Loads, other => other.Health.Responses is { IgnoresProbes: false } responses
            && responses.LastResponse > silentSince && responses.LastRequest > 0);
    }
}

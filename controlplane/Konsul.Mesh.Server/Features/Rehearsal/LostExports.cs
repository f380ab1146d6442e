using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Peerings;
using Konsul.Mesh.State.Queries;

namespace Konsul.Mesh.Server.Features.Rehearsal;

/// <summary>
/// Finds the observed callers at peers from which a change takes a service. Their own proxies fail those calls, so this mesh would see
/// only that they stop.
/// </summary>
internal static class LostExports
{
    public static IEnumerable<Harm> Of(StateView before, StateView after, DiscoveryOptions options, IReadOnlyList<ObservedCall> calls)
    {
        var policy = new MeshPolicy(before, options.DefaultAllow);
        var callsByPeer = calls.Where(call => call.Allowed > 0).ToLookup(call => PeeredName.PeerOf(call.Source));
        foreach (var peering in before.Peerings.All.Where(p => p.State != PeeringState.Terminated && callsByPeer.Contains(p.Name)))
        {
            var callers = callsByPeer[peering.Name].ToLookup(call => call.Destination, call => call.Source);
            foreach (var service in ServiceExports.To(before, peering.Name))
            {
                // An export names a Kubernetes Service, but its pods report under their identities.
                var sources = SidecarPolicy.Identities(before, service)
                    .SelectMany(identity => callers[identity].Distinct().Where(source => IsAllowed(source, identity)))
                    .Distinct().Order(StringComparer.Ordinal).ToList();
                if (sources.Count == 0 || WhyLost(before, after, service, peering.Name) is not { } reason)
                    continue;
                foreach (var source in sources)
                    yield return new(options.Datacenter, source, service, Harm.Export, $"all would fail, because {reason}");
            }
        }

        // A caller that has been denied since its last call has nothing to lose.
        bool IsAllowed(string source, string identity) =>
            CallPrediction.Of(policy.For(identity).Decide(source), PartialRequest.Any).Verdict != false;
    }

    /// <returns>Null if the peer keeps what it has.</returns>
    private static string? WhyLost(StateView before, StateView after, string service, string peer)
    {
        if (!ServiceExports.ConsumersOf(after, service).Contains(peer))
            return "the service would no longer be exported to that peer";
        if (!ExportTranslator.HasHealthyEndpoint(before, service) || ExportTranslator.HasHealthyEndpoint(after, service))
            return null;

        var isUnlinked = GatewayLink.TerminatingInstances(before, service).Any() && !GatewayLink.TerminatingInstances(after, service).Any();
        return !isUnlinked && after.Config.Resolver(service) is { DefaultSubset: { Length: > 0 } subset }
            ? $"peers call the default subset, and {subset} has no healthy instance with a sidecar"
            : "no healthy terminating gateway would serve them";
    }
}

using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.State.Peerings;
using Konsul.Mesh.State.Queries;

namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>Findings on peerings, and on calls from and to peers.</summary>
internal sealed class PeeringFindings(MeshFacts facts)
{
    private const string HowToPeer =
        "Correct the name, or run `konsulctl peering generate-token NAME` on one side and `establish` on the other.";
    private const string StartGateway = "Start `konsul-proxy gateway --kind mesh --wan-address HOST:PORT`";

    /// <summary>What to do about an <see cref="EmptyReason"/> of a peer's service.</summary>
    public static string FixFor(string reason, ClusterTarget target) => reason switch
    {
        EmptyReason.NoPeering => HowToPeer,
        EmptyReason.NotExported =>
            $"Correct the name or namespace, or have {target.Peer} list {target.Service} in its exported-services entry.",
        EmptyReason.NoPeerGateway => $"{StartGateway} in {target.Peer}.",
        EmptyReason.NoLocalGateway => $"{StartGateway}, or set MeshGateway.Mode to remote.",
        EmptyReason.Unverified => $"Start the servers of {target.Peer} with `--wan-addr` and let these servers reach its gateways, "
            + "or set MeshGateway.Mode to remote.",
        _ => $"Run `konsulctl check` in {target.Peer}.",
    };

    /// <summary>The check of all peerings, and of the peers that the readable entries name.</summary>
    public IEnumerable<Finding> All(Func<ConfigEntry, bool> isReadable)
    {
        var view = facts.View;
        foreach (var peering in view.Peerings.All)
        {
            var state = State(peering.Name) with { Subject = peering.Name, Details = peering.Error.Length > 0 ? [peering.Error] : [] };
            if (state.Status != Outcome.Ok)
                yield return state with { Status = peering.State == PeeringState.Failing ? Outcome.Error : Outcome.Warning };
            if (peering.Omitted > 0)
                yield return Finding.Warning($"{peering.Omitted} exports exceed the import limits.", "Have the peer export less.")
                    .About(peering.Name);
            if (ServiceExports.To(view, peering.Name).Any(view.Catalog.IsMeshService) && Gateway() is { } missing)
                yield return missing.About(peering.Name);
        }

        // Entries are replicated to all datacenters, but each has its own peerings.
        foreach (var entry in facts.Remote.Datacenters.IsEmpty
            ? ConfigEntryReader.Kinds.SelectMany(view.Config.OfKind).Where(isReadable)
            : [])
        {
            var peers = (entry as ExportedServices)?.Grants().Select(g => g.Peer)
                ?? EntryNamespaces.PeerReferences(entry).Select(PeeredName.PeerOf);
            foreach (var peer in peers.Distinct().Where(peer => view.Peerings.Find(peer) is null))
                yield return State(peer) with { Status = Outcome.Warning, Subject = $"{entry.Kind}/{entry.Name}" };
        }
    }

    /// <summary>Peers call only a service's default subset, whatever its routes and failover do for this mesh's own callers.</summary>
    public IEnumerable<Finding> EmptyExports(Func<string, bool> includes)
    {
        var view = facts.View;
        var peers = view.Peerings.All.Where(p => p.State != PeeringState.Terminated).Select(p => p.Name).ToHashSet();
        return
            from resolver in view.Config.OfKind(ServiceResolver.KindWord).Cast<ServiceResolver>()
            let service = resolver.Name
            where resolver.DefaultSubset.Length > 0 && ServiceExports.ConsumersOf(view, service).Any(peers.Contains) && includes(service)
            where !ExportTranslator.HasHealthyEndpoint(view, service)
            select Finding.Error(
                $"Peers call the default subset {resolver.DefaultSubset} of {service}, which has no healthy instance with a sidecar.",
                $"Change DefaultSubset in the service-resolver of {service}, or start an instance of that subset.").About(service);
    }

    public Finding State(string peer) => facts.View.Peerings.Find(peer)?.State switch
    {
        null => Finding.Error($"There is no peering named {peer}.", HowToPeer),
        PeeringState.Active => Finding.Ok($"The peering {peer} is active."),
        PeeringState.Pending =>
            Finding.Error($"The token of peering {peer} has not been used.",
                $"Run `konsulctl peering establish NAME --peering-token TOKEN` in {peer}."),
        PeeringState.Terminated =>
            Finding.Error($"{peer} has deleted the peering.", "Delete it here too, or establish it with a new token."),
        _ => Finding.Warning(
            $"The peering {peer} has no stream, so both sides use the instances that they last knew.",
            $"`konsulctl peering read {peer}` shows the cause."),
    };

    /// <summary>Whether a peer can connect to a service of this mesh.</summary>
    public Finding Export(string peer, string service)
    {
        if (!ServiceExports.ConsumersOf(facts.View, service).Contains(peer))
            return Finding.Error($"{service} is not exported to {peer}.", "List it in the exported-services entry.");
        if (facts.ReceiversOf(service).Count == 0 && facts.View.Catalog.IsMeshService(service))
            return Finding.Error($"{service} is Connect-native, so it does not trust peers.", "Run it behind a sidecar.");
        return Gateway() ?? Finding.Ok($"{service} is exported to {peer}.");
    }

    private Finding? Gateway() => ServiceExporter.GatewayAddresses(facts.View).Any()
        ? null
        : Finding.Error("No mesh gateway is healthy, so peers cannot call the exported services.", $"{StartGateway}.");
}

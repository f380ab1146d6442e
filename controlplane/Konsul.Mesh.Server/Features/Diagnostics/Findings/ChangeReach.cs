using Konsul.Mesh.Model;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.State.History;

namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>Whether a revision has changed anything in the proxies that a call passes. It translates both versions for them.</summary>
/// <param name="services">The one that the source calls, and those that its calls reach.</param>
/// <param name="request">Null for a TCP connection.</param>
internal sealed class ChangeReach(MeshFacts facts, string source, IReadOnlyList<string> services, SimulatedRequest? request)
{
    /// <returns>Also true if that cannot be told, as for proxies in another mesh or a version that the history has dropped.</returns>
    public bool Includes(Revision revision)
    {
        var earlier = facts.View.History.Beside(revision, -1);
        var isTrimmed = revision is { Number: > 1, IsLateCreation: false } && earlier is null;
        var ends = services.Select(facts.ReceiversOf).Prepend(facts.ProxiesOf(source)).ToList();
        if (isTrimmed || services.Any(PeeredName.IsPeered) || ends[0].Count == 0 || !facts.Remote.Datacenters.IsEmpty)
            return true;

        var before = ChangeEffects.ViewWith(facts.View, revision, ForTheRequest(earlier?.Entry));
        var after = ChangeEffects.ViewWith(facts.View, revision, ForTheRequest(revision.Entry));
        if (before is null || after is null)
            return true;

        // A sidecar and a gateway of one service may differ, while two sidecars hardly do.
        var (old, next) = (facts.Resolver.For(before), facts.Resolver.For(after));
        return ends.SelectMany(proxies => proxies.DistinctBy(proxy => proxy.Kind))
            .Any(proxy => !old.ResourceVersions(proxy, services).SetEquals(next.ResourceVersions(proxy, services)));
    }

    /// <summary>Without the routes that the request cannot take.</summary>
    private ConfigEntry? ForTheRequest(ConfigEntry? entry)
    {
        if (entry is not ServiceRouter router || request is null)
            return entry;
        var routes = router.Routes.RemoveAll(route => route.Match?.Http is { } match && !request.MayMatch(match));
        return routes.IsEmpty ? null : router with { Routes = routes };
    }
}

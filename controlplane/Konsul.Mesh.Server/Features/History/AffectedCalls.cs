using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.State;
using Konsul.Mesh.State.History;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.History;

/// <summary>Which calls a change to a config entry can affect.</summary>
internal static class AffectedCalls
{
    /// <param name="old">Null for a new entry.</param>
    /// <param name="next">Null for a deletion.</param>
    public static IEnumerable<CallScope> Of(StateView before, ConfigEntry? old, StateView after, ConfigEntry? next)
    {
        if ((next ?? old) is not { } entry)
            yield break;
        var (was, will) = (Services(before, entry, old), Services(after, entry, next));
        var gateway = entry switch
        {
            IngressGateway => entry.Name,
            AttachedListeners or AttachedRoute { Listeners.IsEmpty: false } => ((IAttachedEntry)entry).Parent?.Service,
            RateLimit when after.Catalog.Instances(entry.Name).Any(i => i.Kind == ServiceKind.IngressGateway) => entry.Name,
            _ => null,
        };
        if (gateway is null || entry is AttachedRoute)
            yield return new(entry.Name, gateway, [.. was], [.. was.Union(will)]);
        if ((gateway is not null && entry is not AttachedRoute) || ConfiguresUpstreams(old) || ConfiguresUpstreams(next))
            yield return new(entry.Name, gateway ?? entry.Name, [], [Intention.Everything]);
    }

    /// <summary>Follows the other entries as they are now.</summary>
    public static IEnumerable<CallScope> Of(StateView view, Revision revision) =>
        Of(view, view.History.Beside(revision, -1)?.Entry, view, revision.Entry);

    /// <summary>Whether a scope has a Kubernetes Service by its own name, or by the identity of its pods.</summary>
    public static bool Reaches(this CallScope scope, string service, ServiceAliases aliases) =>
        aliases.IdentitiesOf(service).Append(service).Any(scope.Covers)
            || scope.Services.SelectMany(aliases.IdentitiesOf).Contains(service);

    public static bool IsFrom(this CallScope scope, string source, ServiceAliases aliases) =>
        scope.Source is { } own && (own == source || aliases.IdentitiesOf(own).Contains(source));

    /// <summary>The services that an entry sends calls to; none for null.</summary>
    public static IEnumerable<string> Links(ConfigEntry? entry) => entry switch
    {
        null => [],
        AttachedRoute route => route.Services(),
        ServiceResolver resolver => ConfigLinks.Of(resolver).Concat(resolver.PeerTargets()),
        _ => ConfigLinks.Of(entry),
    };

    private static bool ConfiguresUpstreams(ConfigEntry? entry) =>
        entry is ServiceDefaults and ({ UpstreamConfig: not null } or { TransparentProxy: not null } or { Mode: not "" });

    /// <param name="version">The entry as it is in <paramref name="view"/>.</param>
    private static IEnumerable<string> Services(StateView view, ConfigEntry entry, ConfigEntry? version) => entry switch
    {
        ServiceIntentions or RateLimit => [entry.Name],
        ServiceDefaults or ServiceRouter or ServiceSplitter or ServiceResolver => Reach(view, [entry.Name, .. Links(version)]),
        AttachedRoute { Listeners.IsEmpty: true, Parent: { } parent } => Reach(view, [parent.Service, .. Links(version)]),
        AttachedRoute => Reach(view, Links(version)),
        TerminatingGateway => (version as TerminatingGateway)?.Services.Select(link => link.Name) ?? [],
        ExportedServices => (version as ExportedServices)?.Services.Select(export => export.Name) ?? [],
        _ => [Intention.Everything],
    };

    private static List<string> Reach(StateView view, IEnumerable<string> roots)
    {
        var seen = new HashSet<string> { "" };
        var found = roots.Where(seen.Add).ToList();
        for (var i = 0; i < found.Count; i++)
            found.AddRange(Links(view.Config.Splitter(found[i])).Concat(Links(view.Config.Resolver(found[i]))).Where(seen.Add));
        return found;
    }
}

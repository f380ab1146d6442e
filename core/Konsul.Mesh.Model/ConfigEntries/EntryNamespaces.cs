using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Intentions;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>
/// In memory, an entry's name and its references to services are qualified names. In JSON, as in Consul Enterprise, each is a bare name
/// with a <c>Namespace</c> field beside it, and a reference without one is in the entry's namespace.
/// </summary>
public static class EntryNamespaces
{
    public const string Field = "Namespace";

    private const string Name = nameof(ConfigEntry.Name);
    private const string Service = nameof(ServiceSplit.Service);

    private static readonly Dictionary<Type, string> QualifiedFields = new()
    {
        [typeof(AttachedListeners)] = Name,
        [typeof(AttachedRoute)] = Name,
        [typeof(IngressGateway)] = Name,
        [typeof(RateLimit)] = Name,
        [typeof(ServiceDefaults)] = Name,
        [typeof(ServiceIntentions)] = Name,
        [typeof(ServiceResolver)] = Name,
        [typeof(ServiceRouter)] = Name,
        [typeof(ServiceSplitter)] = Name,
        [typeof(TerminatingGateway)] = Name,
        [typeof(ExportedService)] = Name,
        [typeof(IngressService)] = Name,
        [typeof(LinkedService)] = Name,
        [typeof(SourceIntention)] = Name,
        [typeof(UpstreamSettings)] = Name,
        [typeof(FailoverTarget)] = Service,
        [typeof(ParentReference)] = Service,
        [typeof(RouteAuthorizer)] = Service,
        [typeof(RouteBackend)] = Service,
        [typeof(ResolverFailover)] = Service,
        [typeof(ResolverRedirect)] = Service,
        [typeof(ServiceRouteDestination)] = Service,
        [typeof(ServiceRouteMirror)] = Service,
        [typeof(ServiceSplit)] = Service,
    };

    /// <summary>The field that <c>Namespace</c> qualifies in the JSON of an entry or a part of one; null if the type has none.</summary>
    public static string? QualifiedField(Type type) => QualifiedFields.GetValueOrDefault(type);

    /// <summary>The namespace of the references that name none. An entry for every namespace has none of its own.</summary>
    internal static string InheritedFrom(string entryName) =>
        QualifiedName.NamespaceOf(entryName) is var ns && ns != Intention.Wildcard ? ns : Names.DefaultNamespace;

    /// <summary>An omitted Service means the entry's own, so a Namespace alone selects the service of the same name there.</summary>
    internal static string Resolve(string entryName, string field, string ns, string name)
    {
        var inherited = InheritedFrom(entryName);
        ns = ns.Length > 0 ? ns : inherited;
        return name.Length > 0 ? QualifiedName.Of(ns, name)
            : ns == inherited ? ""
            : QualifiedName.Of(ns, field == Service ? QualifiedName.NameOf(entryName) : "");
    }

    /// <summary>Those of <see cref="References"/> that no reference to a peer accounts for.</summary>
    public static IEnumerable<string?> LocalReferences(ConfigEntry entry) =>
        References(entry).Except(PeerReferences(entry).Select(PeeredName.ServiceOf));

    /// <summary>Those of <see cref="References"/> that name a peer, each as a <see cref="PeeredName"/>.</summary>
    public static IEnumerable<string> PeerReferences(ConfigEntry entry) => entry switch
    {
        ServiceResolver resolver => resolver.PeerTargets(),
        ServiceDefaults { UpstreamConfig: { } upstreams } =>
            upstreams.Overrides.Append(upstreams.Defaults).Select(u => u?.Key() ?? "").Where(PeeredName.IsPeered),
        ServiceIntentions intentions => intentions.Sources.Select(s => s.Key()).Where(PeeredName.IsPeered),
        _ => [],
    };

    /// <summary>The services and wildcards that an entry names besides itself. An omitted one is null or empty.</summary>
    public static IEnumerable<string?> References(ConfigEntry entry) => entry switch
    {
        ServiceRouter router => router.Routes.SelectMany(r => r.AllMirrors().Select(m => m.Service).Prepend(r.Destination?.Service)),
        AttachedRoute route => route.Services().Append(route.Parent?.Service),
        AttachedListeners listeners => [listeners.Parent?.Service],
        ServiceSplitter splitter => splitter.Splits.Select(s => s.Service),
        ServiceResolver resolver =>
            resolver.Failover.Values.SelectMany(f => f.Targets.Select(t => t.Service).Append(f.Service)).Append(resolver.Redirect?.Service),
        ServiceDefaults { UpstreamConfig: { } upstreams } => upstreams.Overrides.Append(upstreams.Defaults).Select(u => u?.Name),
        ServiceIntentions intentions => intentions.Sources.Select(s => s.Name),
        IngressGateway gateway =>
            gateway.Listeners.SelectMany(l => l.Services).Select(s => s.Name).Concat(gateway.Authorizers().Select(a => a.Service)),
        TerminatingGateway gateway => gateway.Services.Select(s => s.Name),
        ExportedServices exports => exports.Services.Select(s => s.Name),
        _ => [],
    };
}

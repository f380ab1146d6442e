using System.Collections.Immutable;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.State.Queries;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>What a transparent proxy does with traffic to addresses outside the mesh.</summary>
public static class EgressPolicy
{
    /// <summary>Only the mesh entry decides, because a workload's token may write its own service-defaults and registration.</summary>
    public static bool DeniesPassthrough(IConfigEntrySet entries, string caller) =>
        Settings(entries) is { } mesh
        && (mesh.MeshDestinationsOnly || mesh.MeshDestinationsOnlyNamespaces.Contains(QualifiedName.NamespaceOf(caller)));

    /// <summary>
    /// The linked Destinations of the caller's namespace and of the shared ones. An intention brings no other into scope, or a tenant
    /// could capture any namespace's traffic by allowing it.
    /// </summary>
    /// <param name="topics">Receives what the result depends on.</param>
    /// <returns>First those that intentions let it call, then those of its own namespace.</returns>
    public static ImmutableArray<DestinationRoute> Routes(
        StateView view, string caller, string datacenter, Func<string, IntentionPolicy> policyOf, HashSet<Topic>? topics = null)
    {
        var (own, shared) = (QualifiedName.NamespaceOf(caller), Settings(view.Config)?.SharedDestinationNamespaces ?? []);
        var links = view.Config.OfKind(TerminatingGateway.KindWord).Cast<TerminatingGateway>().SelectMany(g => g.Services)
            .Select(link => link.Name).Where(link => link == Intention.Everything || IsInScope(link)).Distinct().ToList();
        var declared = links.SelectMany(link => Destinations.DeclaredFor(view, link)).Where(IsInScope).Distinct().ToList();
        topics?.UnionWith(
        [
            Topic.ConfigEntries(TerminatingGateway.KindWord),
            .. links.Select(link => Intention.IsWildcard(link) ? Topic.ConfigEntries(ServiceDefaults.KindWord) : Topic.Chain(link)),
            .. declared.SelectMany(service => EndpointsTranslator.Topics(service).Append(Topic.Intentions)),
        ]);
        return
        [
            .. from service in declared.Order(StringComparer.Ordinal)
               let destination = Destinations.Find(view, service)
               where destination is not null
               orderby policyOf(service).Decide(caller) is { Allowed: false, Permissions: null }, QualifiedName.NamespaceOf(service) != own
               select new DestinationRoute(service, ClusterTarget.AllOf(view.Config, service, datacenter).First().Name, destination),
        ];

        bool IsInScope(string service) => QualifiedName.NamespaceOf(service) is var ns && (ns == own || shared.Contains(ns));
    }

    private static MeshTransparentProxy? Settings(IConfigEntrySet entries) =>
        (entries.Find(MeshConfig.KindWord, MeshConfig.KindWord) as MeshConfig)?.TransparentProxy;
}

using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>Finds the ingress gateways of the mesh.</summary>
internal static class IngressGateways
{
    private static readonly ConditionalWeakTable<StateView, ImmutableHashSet<string>> NamesByView = [];

    /// <summary>The topics that <see cref="Names"/> depends on.</summary>
    public static IEnumerable<Topic> Topics => [Topic.Services, Topic.ConfigEntries(IngressGateway.KindWord)];

    /// <summary>A Gateway API gateway has no entry, and a gateway of another datacenter has no instance here.</summary>
    public static ImmutableHashSet<string> Names(StateView view) => NamesByView.GetValue(view, static v =>
    {
        var registered = v.Catalog.Services()
            .Select(service => service.Name)
            .Where(name => v.Catalog.Instances(name).FirstOrDefault()?.Kind == ServiceKind.IngressGateway);
        var configured = v.Config.OfKind(IngressGateway.KindWord).Select(entry => entry.Name);
        return [.. registered, .. configured];
    });

    /// <summary>The instances of a gateway that can take requests.</summary>
    public static int CountHealthy(StateView view, string gateway) =>
        view.Catalog.Instances(gateway).Count(instance => EndpointsTranslator.IsUp(view.Catalog, instance));
}

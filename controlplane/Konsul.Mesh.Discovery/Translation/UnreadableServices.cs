using Konsul.Mesh.Model;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Queries;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>
/// Finds the services to which a proxy is meant to send calls, and which have instances, but of which its token may read none. A token may
/// be narrower on purpose than a wildcard or a transparent proxy's reach, and across namespaces intentions decide, so those do not count.
/// </summary>
internal static class UnreadableServices
{
    /// <summary>The result is computed as it is enumerated.</summary>
    public static IEnumerable<string> Of(StateView view, ProxyTranslation? translation)
    {
        if (translation is null || translation.Captured is not null || !translation.Unreadable.Any())
        {
            yield break;
        }

        var clusters = translation.Resources.Of(ResourceType.Cluster);
        var services = translation.Unreadable.Where(clusters.ContainsKey)
            .Select(name => Cluster.Parser.ParseFrom(clusters[name].Wire.Body).Service);
        var onlyByWildcard = GatewayLink.Of(view, translation.Service).GroupBy(link => link.Service)
            .Where(links => links.All(link => link.FromWildcard)).Select(links => links.Key);
        var ownNamespace = QualifiedName.NamespaceOf(translation.Service);
        foreach (var service in services.Except(onlyByWildcard).Order(StringComparer.Ordinal))
        {
            if (QualifiedName.NamespaceOf(service) == ownNamespace && HasInstances(view, service))
            {
                yield return service;
            }
        }
    }

    private static bool HasInstances(StateView view, string service) => view.Catalog.ConnectInstances(service).Any()
        || (view.Catalog.Instances(service).Any() && GatewayLink.TerminatingInstances(view, service).Any());
}

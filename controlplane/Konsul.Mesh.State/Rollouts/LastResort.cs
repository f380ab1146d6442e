using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;

namespace Konsul.Mesh.State.Rollouts;

/// <summary>What a client that knows nothing of guards gets in place of an empty answer.</summary>
public static class LastResort
{
    /// <summary>
    /// Selects from the instances of each service that has a held instance and no serving one at all, so a tag or a filter does not make
    /// a version the last resort. The silent instances come first, because they may well be serving. The held ones follow, and the
    /// rejected ones among those only if there is no other.
    /// </summary>
    public static IEnumerable<ServiceInstance> Among(CatalogView catalog, RolloutTable rollouts, IEnumerable<ServiceInstance> candidates)
    {
        foreach (var service in candidates.GroupBy(instance => instance.QualifiedName))
        {
            var byStanding = service.ToLookup(catalog.StandingOf);
            if (!byStanding.Contains(Standing.Held) || catalog.BestStateOf(catalog.Instances(service.Key)) == OtherInstances.Serving)
                continue;

            var fittest = byStanding[Standing.Held].GroupBy(held => IsRejected(catalog, rollouts, held)).MinBy(alike => alike.Key)!;
            foreach (var instance in byStanding[Standing.Silent].Where(silent => !catalog.HasHold(silent)).Concat(fittest))
                yield return instance;
        }
    }

    /// <summary>A pod's record may have another name than its identity, but its ReplicaSet's name is unique in the namespace.</summary>
    private static bool IsRejected(CatalogView catalog, RolloutTable rollouts, ServiceInstance instance)
    {
        var (service, version) = (instance.Proxy?.DestinationServiceName ?? instance.QualifiedName, instance.Version()!);
        var identities = KubernetesCatalog.IsPod(catalog.Node(instance.Node))
            ? rollouts.AllVersions.Where(verdicts => QualifiedName.NamespaceOf(verdicts.Service) == QualifiedName.NamespaceOf(service))
            : [rollouts.VersionsOf(service)];
        return identities.Any(verdicts => verdicts.VerdictOn(version) == VersionVerdict.Rejected);
    }
}

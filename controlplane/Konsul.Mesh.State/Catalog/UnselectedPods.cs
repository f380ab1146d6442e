using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.State.Catalog;

/// <summary>
/// A pod has a record under its identity even if a Service of that name does not select it. The record is critical, so that it gets none
/// of the Service's calls, but nothing is wrong with the pod. Reports of health leave such records out.
/// </summary>
public static class UnselectedPods
{
    /// <summary>Whether the instance is critical for that reason alone.</summary>
    public static bool IsUnselected(this CatalogView catalog, ServiceInstance instance)
    {
        if (!KubernetesCatalog.IsPod(catalog.Node(instance.Node)))
            return false;
        var critical = catalog.ChecksOf(instance.Node, instance.Id).Where(check => check.Status == CheckStatus.Critical).ToList();
        return critical.Count > 0 && critical.TrueForAll(SaysUnselected);
    }

    private static bool SaysUnselected(HealthCheck check) =>
        check.Output.StartsWith(KubernetesCatalog.NotAnEndpoint, StringComparison.Ordinal);
}

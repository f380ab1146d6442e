using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.State.Catalog;

/// <summary>Derives an instance's <see cref="Standing"/> from the causes of its critical checks.</summary>
public static class Standings
{
    public static Standing StandingOf(this CatalogView catalog, ServiceInstance instance)
    {
        var critical = catalog.CriticalChecksOf(instance);
        if (critical.Count == 0)
            return Standing.Serving;
        if (instance.IsGuarded() && critical.TrueForAll(check => check.IsHold()))
            return Standing.Held;
        if (KubernetesCatalog.IsPod(catalog.Node(instance.Node)) && critical.TrueForAll(check => check.Cause() == CheckCause.Unselected))
            return Standing.Unselected;

        return IsSilent(instance, critical) ? Standing.Silent : Standing.Failing;
    }

    /// <summary>Whether the instance has a hold, whatever its other checks say.</summary>
    public static bool HasHold(this CatalogView catalog, ServiceInstance instance) =>
        instance.IsGuarded() && catalog.CriticalChecksOf(instance).Exists(check => check.IsHold());

    /// <summary>The best state among the instances that would serve instead of a guarded version.</summary>
    public static OtherInstances BestStateOf(this CatalogView catalog, IEnumerable<ServiceInstance> others) => others
        .Select(other => catalog.StandingOf(other) switch
        {
            Standing.Serving => OtherInstances.Serving,
            Standing.Silent => OtherInstances.Silent,
            Standing.Failing => OtherInstances.Away,
            _ => OtherInstances.None,
        })
        .DefaultIfEmpty(OtherInstances.None)
        .Max();

    /// <summary>Those of the instance, of its node and, for a sidecar, of its app.</summary>
    public static List<HealthCheck> CriticalChecksOf(this CatalogView catalog, ServiceInstance instance)
    {
        var app = instance.Proxy is { DestinationServiceId: { Length: > 0 } id } ? catalog.ChecksOnly(instance.Node, id) : [];
        return [.. catalog.ChecksOf(instance.Node, instance.Id).Concat(app).Where(check => check.Status == CheckStatus.Critical)];
    }

    private static bool IsSilent(ServiceInstance instance, List<HealthCheck> critical)
    {
        // A partition between a proxy and the servers also fails the checks that the servers run against its host.
        var isCutOff = instance.Kind != ServiceKind.Typical && critical.Exists(ShowsPartition);
        return critical.TrueForAll(check => check.Cause() == CheckCause.NoHeartbeat || (isCutOff && HadNoResponse(check)));

        bool ShowsPartition(HealthCheck check) =>
            check.ServiceId == instance.Id && (check.Cause() == CheckCause.NoHeartbeat || (check.Type == "tcp" && HadNoResponse(check)));

        static bool HadNoResponse(HealthCheck check) => check.Cause() == CheckCause.NoResponse;
    }
}

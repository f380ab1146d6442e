using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;

namespace Konsul.Mesh.Api.Features.Registration;

/// <summary>Recognizes and indexes the checks of self-registered workloads. Thread-safe.</summary>
public sealed class WorkloadChecks
{
    /// <summary>The stored TTL of a check whose heartbeats the leader monitors. This value marks it, so it never changes.</summary>
    public static readonly TimeSpan MonitoredTtl = TimeSpan.FromHours(24);

    private readonly NodeProjection<HealthCheck> _appChecks = new((catalog, node) => catalog.Checks(node.Name).Where(IsAppCheck));
    private readonly NodeProjection<string> _nodesToProbe = new((catalog, node) =>
        (WorkloadNodes.Is(node) || AgentNodes.Is(node)) && catalog.Checks(node.Name).Any(c => NeedsRunner(catalog, c)) ? [node.Name] : []);

    public static bool IsAppCheck(HealthCheck check) =>
        check.Type == CheckKind.Ttl
        && check.CheckId.Contains(LivenessChecks.AppCheckPrefix, StringComparison.Ordinal)
        && check.CheckId == CatalogName.CheckId(check.Namespace, LivenessChecks.AppCheckPrefix, check.ServiceId)
        && check.ServiceId.Length > 0;

    public static bool IsMonitored(HealthCheck check) => check.Definition.Ttl == MonitoredTtl && IsAppCheck(check);

    /// <summary>The app check of a self-registered service; null for any other.</summary>
    public static HealthCheck? Of(CatalogView catalog, string node, string serviceId) =>
        catalog.Check(node, CatalogName.CheckId(catalog.Instance(node, serviceId)?.Namespace, LivenessChecks.AppCheckPrefix, serviceId))
            is { } check && IsAppCheck(check) ? check : null;

    /// <summary>Workload nodes with user-added checks that a server must run.</summary>
    public IEnumerable<string> NodesToProbe(CatalogView catalog) => _nodesToProbe.Of(catalog);

    public IReadOnlyList<HealthCheck> All(CatalogView catalog) => _appChecks.Of(catalog);

    /// <summary>Heartbeats update the alias of a self-registered service, and an agent's own checks have no type.</summary>
    private static bool NeedsRunner(CatalogView catalog, HealthCheck check) => check.Type == CheckKind.Alias
        ? Of(catalog, check.Node, check.Definition.AliasService) is null
        : check.Type is not ("" or CheckKind.Sidecar or CheckKind.Maintenance) && !IsAppCheck(check);
}

using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;

namespace Konsul.Mesh.Api.Features.Workloads;

/// <summary>
/// Holds a self-registering instance of a <see cref="GuardedVersions">guarded version</see>. The checks are written with the instance, so
/// nothing ever sees it without them. The leader removes them when the version is released.
/// </summary>
internal static class VersionHolds
{
    /// <param name="services">The app, and then its sidecar.</param>
    /// <returns>A check for each, or none if the instance is to serve at once.</returns>
    public static IEnumerable<HealthCheck> For(StateView view, IReadOnlyList<ServiceInstance> services) =>
        MustHold(view, services) ? services.Select(CheckOf) : [];

    /// <summary>The holds of an earlier registration under the same IDs, which a registration without them has to remove.</summary>
    public static IEnumerable<string> Stale(CatalogView catalog, Register register) =>
        from service in register.Services
        from check in catalog.ChecksOnly(service.Node, service.Id)
        where check.IsHold() && !register.Checks.Any(kept => kept.CheckId == check.CheckId)
        select check.CheckId;

    private static bool MustHold(StateView view, IReadOnlyList<ServiceInstance> services)
    {
        var (catalog, app) = (view.Catalog, services[0]);
        if (!app.IsGuarded() || app.Version() is not { } version || view.Rollouts.VersionsOf(app.QualifiedName).Released.Contains(version))
            return false;

        // Once a version is held, only the leader decides that it is the last one left.
        var remaining = catalog.ConnectEndpoints(app.QualifiedName).ToList();
        if (remaining.Exists(instance => instance.Version() == version && catalog.HasHold(instance)))
            return true;

        // An instance that is upgraded in place replaces its own record.
        remaining.RemoveAll(instance => services.Any(own => (own.Node, own.Id) == (instance.Node, instance.Id)));
        return remaining.Exists(other => other.Version() != version && (catalog.StandingOf(other) == Standing.Serving || catalog.StandingOf(other) == Standing.Silent));
    }

    private static HealthCheck CheckOf(ServiceInstance service) => new()
    {
        Node = service.Node,
        CheckId = CatalogName.Stored(service.Namespace, GuardedVersions.CheckPrefix + CatalogName.Bare(service.Namespace, service.Id)),
        Name = "Version is released",
        Namespace = service.Namespace,
        ServiceId = service.Id,
        ServiceName = service.Name,
        Status = CheckStatus.Critical,
        Output = GuardedVersions.HeldOutput,
        StatedCause = CheckCause.Held,
    };
}

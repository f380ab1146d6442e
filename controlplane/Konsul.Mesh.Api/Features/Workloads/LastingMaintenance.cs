using System.Text;
using Konsul.Mesh.Api.Features.HealthChecks;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Kv;

namespace Konsul.Mesh.Api.Features.Workloads;

/// <summary>
/// Keeps a self-registered instance in maintenance mode until an operator ends that. Its check would go whenever the proxy deregisters, is
/// reaped or replaces its checks. While the instance is away, an expiring key holds the reason, which every server version can replicate.
/// </summary>
public static class LastingMaintenance
{
    private static readonly TimeSpan Ttl = TimeSpan.FromDays(30);

    /// <summary>The commands that must precede a removal which no operator has asked for.</summary>
    public static IEnumerable<Command> Save(CatalogView catalog, Deregister removal) =>
        from id in removal.ServiceIds
        let check = CheckOf(catalog, removal.Node, id)
        where check is not null
        select new KvSet
        {
            Key = KeyOf(removal.Node, id),
            Value = Encoding.UTF8.GetBytes(check.Notes),
            Ttl = Ttl,
            Importance = WritePriority.Deletion,
        };

    /// <summary>The checks that a registration must include.</summary>
    public static IEnumerable<HealthCheck> ChecksFor(StateView view, string node, IEnumerable<ServiceInstance> services)
    {
        foreach (var service in services)
        {
            if (CheckOf(view.Catalog, node, service.Id) is { } current)
            {
                yield return current;
            }
            else if (view.Kv.Get(KeyOf(node, service.Id)) is { } saved)
            {
                var id = CatalogName.Bare(service.Namespace, service.Id);
                yield return MaintenanceCheck.Of(node, id, Encoding.UTF8.GetString(saved.Value.Span)).InNamespace(service.Namespace);
            }
        }
    }

    /// <summary>The commands that must follow that registration.</summary>
    public static IEnumerable<Command> Forget(StateView view, Register register) =>
        from service in register.Services
        let key = KeyOf(register.Node.Name, service.Id)
        where view.Kv.Get(key) is not null
        select new KvDelete { Key = key };

    private static HealthCheck? CheckOf(CatalogView catalog, string node, string serviceId) => catalog.ChecksOf(node, serviceId)
        .FirstOrDefault(check => check.ServiceId == serviceId && MaintenanceCheck.Is(CatalogName.Bare(check.Namespace, check.CheckId)));

    private static string KeyOf(string node, string serviceId) => $"{RunningRecords.InstancesInMaintenance}{node}/{serviceId}";
}

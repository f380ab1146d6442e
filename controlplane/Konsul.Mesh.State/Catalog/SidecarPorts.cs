using System.Collections.Immutable;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Catalog;

/// <summary>
/// Assigns the node's lowest free port in the range to sidecars registered with port 0. Runs inside Apply, so concurrent registrations
/// cannot get the same port.
/// </summary>
public static class SidecarPorts
{
    public const int First = 21000;
    public const int Last = 21255;

    /// <returns>The services with their ports, and those allotted; null when the range is used up.</returns>
    internal static (ImmutableArray<ServiceInstance> Services, ImmutableArray<AssignedPort> Ports)? Allot(
        CatalogTables tables, string node, ImmutableArray<ServiceInstance> services)
    {
        if (!services.Any(WantsPort))
        {
            return (services, []);
        }

        var replaced = services.Select(s => s.Id).ToHashSet(StringComparer.Ordinal);
        var taken = new CatalogView(tables).InstancesOn(node).Where(i => !replaced.Contains(i.Id)).Concat(services).Select(i => i.Port).ToHashSet();
        var result = services.ToBuilder();
        var ports = ImmutableArray.CreateBuilder<AssignedPort>();

        // Preserve existing assignments before allocating new ports.
        foreach (var keeps in new[] { true, false })
        {
            for (var i = 0; i < result.Count; i++)
            {
                if (!WantsPort(result[i]) || (keeps && Held(tables, result[i], taken) == 0))
                {
                    continue;
                }

                var port = keeps ? Held(tables, result[i], taken) : Enumerable.Range(First, Last - First + 1).FirstOrDefault(p => !taken.Contains(p));
                if (port == 0)
                {
                    return null;
                }

                taken.Add(port);
                result[i] = result[i] with { Port = port };
            }
        }

        for (var i = 0; i < services.Length; i++)
        {
            if (WantsPort(services[i]))
            {
                ports.Add(new AssignedPort(node, result[i].Id, result[i].Port));
            }
        }

        return (result.ToImmutable(), ports.ToImmutable());
    }

    private static bool WantsPort(ServiceInstance service) => service is { Kind: ServiceKind.ConnectProxy, Port: 0 };

    private static int Held(CatalogTables tables, ServiceInstance service, HashSet<int> taken) =>
        tables.Instances.TryGetValue(new(service.Node, service.Id), out var old) && old.Kind == ServiceKind.ConnectProxy && !taken.Contains(old.Port)
            ? old.Port
            : 0;
}

using System.Globalization;
using System.Net;
using System.Text.Json;
using k8s.Models;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using static Konsul.Mesh.Kubernetes.Catalog.PortAlias.Roles;

namespace Konsul.Mesh.Kubernetes.Catalog;

/// <summary>
/// Moves a port number from one catalog service to another without a gap. A service's instances, routes and addresses are separate writes,
/// so a rename goes in steps, each of which is safe in any order of those writes:
/// <list type="number">
/// <item>The old name keeps the addresses as an alias, and the new name gets instances and routes.</item>
/// <item>The addresses move to the new name.</item>
/// <item>The old name is removed.</item>
/// </list>
/// A port whose new name is still another port's alias waits for it. If ports wait for each other, as after a swap, one of them first
/// moves to a temporary name. These functions are pure; <see cref="PortHandover"/> takes the steps.
/// </summary>
internal static class PortAliases
{
    /// <summary>Holds the aliases as JSON. It is set on cached objects only, and is not a valid annotation key.</summary>
    private const string Key = "(port aliases)";

    public static List<PortAlias> Of(V1Service service) =>
        service.GetAnnotation(Key) is { } json ? JsonSerializer.Deserialize<List<PortAlias>>(json)! : [];

    /// <summary>Each TCP port with the catalog service that has its addresses.</summary>
    public static IEnumerable<(string Name, V1ServicePort Port)> Addressed(V1Service service)
    {
        var active = Of(service).FindAll(alias => alias.Role == Active);
        return service.NamedPorts().Select(own => active.Find(alias => alias.Number == own.Port.Port) is { } alias
            ? (alias.Name, alias.Apply(own.Port))
            : own);
    }

    /// <summary>The catalog services that are about to get a port's addresses, or have just lost them.</summary>
    public static IEnumerable<(string Name, V1ServicePort Port)> Unaddressed(V1Service service)
    {
        var aliases = Of(service);
        foreach (var (name, port) in aliases.Count > 0 ? service.NamedPorts() : [])
        {
            var ofPort = aliases.FindAll(alias => alias.Number == port.Port);
            if (ofPort.Exists(alias => alias.Role == Active) && !IsTaken(name, aliases))
                yield return (name, port);
            foreach (var alias in ofPort.Where(alias => alias.Role != Active))
                yield return (alias.Name, alias.Apply(port));
        }
    }

    /// <summary>Keeps each port number of the next version of a Service under the name that has its addresses.</summary>
    public static V1Service Inherit(V1Service old, V1Service service)
    {
        var addressed = Addressed(old).ToList();
        var unaddressed = Of(old).FindAll(alias => alias.Role != Active);
        List<PortAlias> aliases = [];
        foreach (var (name, port) in service.NamedPorts())
        {
            var former = addressed.Where(held => held.Port.Port == port.Port).Select(held => Freeze(held.Name, held.Port));
            var kept = former.Concat(unaddressed.Where(alias => alias.Number == port.Port)).Where(alias => alias.Name != name).ToList();
            var isMoving = kept.Exists(alias => alias.Role == Active);
            aliases.AddRange(kept.Select(alias => alias.Role == Standby && !isMoving ? alias with { Role = Draining } : alias));
        }

        return With(service, aliases);
    }

    /// <summary>Replaces the aliases by what the servers hold, for a new leader.</summary>
    /// <param name="addresses">By qualified service name.</param>
    public static V1Service Recover(V1Service service, IEnumerable<KeyValuePair<string, string[]>> addresses)
    {
        var clusterIp = service.ClusterAddresses().FirstOrDefault();
        var aliases =
            from own in service.NamedPorts()
            from stored in addresses
            where clusterIp is not null && stored.Key != own.Name
            where stored.Value.Contains(new IPEndPoint(clusterIp!, own.Port.Port).ToString())
            select new PortAlias(stored.Key, own.Port.Port, Active);
        return With(service, [.. aliases.DistinctBy(alias => alias.Name)]);
    }

    /// <summary>The next step, which is safe once the servers hold all instances, routes and addresses of this one.</summary>
    public static V1Service Advance(V1Service service)
    {
        var current = Of(service);
        var next = current.FindAll(alias => alias.Role != Draining);
        var waiting = service.NamedPorts().Where(own => next.Exists(alias => alias.Role == Active && alias.Number == own.Port.Port));
        foreach (var (name, port) in waiting.ToList())
        {
            var isOwnNameReady = !IsTaken(name, current);
            var hasStandby = next.Exists(alias => alias.Role == Standby && alias.Number == port.Port);
            if (!isOwnNameReady && !hasStandby)
                continue;

            next = next.ConvertAll(alias => alias.Number != port.Port ? alias
                : alias with { Role = alias.Role == Standby && !isOwnNameReady ? Active : Draining });
        }

        // Nothing can move, so the ports form a cycle. Resources name the default port most often, and it keeps a real name if it can.
        if (next.Count > 0 && next.SequenceEqual(current))
        {
            var defaultName = QualifiedName.Of(service.Namespace(), service.Name());
            var stuck = next.Where(alias => alias.Name != TemporaryName(service, alias.Number)).MinBy(alias => alias.Name == defaultName)!;
            next.Add(new PortAlias(TemporaryName(service, stuck.Number), stuck.Number, Standby));
        }

        return With(service, next);
    }

    private static bool IsTaken(string name, List<PortAlias> aliases) => aliases.Exists(alias => alias.Name == name);

    /// <summary>No port's name starts with an underscore.</summary>
    private static string TemporaryName(V1Service service, int number) =>
        KubernetesCatalog.ServiceName(service.Namespace(), service.Name(), isDefaultPort: false, $"_{number}");

    private static PortAlias Freeze(string name, V1ServicePort port) => new(name, port.Port, Active)
    {
        TargetPort = port.TargetPort?.Value ?? port.Port.ToString(CultureInfo.InvariantCulture),
        AppProtocol = port.MeshProtocol().ToString(),
    };

    private static V1Service With(V1Service service, List<PortAlias> aliases)
    {
        // Callers of a headless Service dial its pods, so it has no addresses to move.
        if (!service.ClusterAddresses().Any())
            aliases = [];

        // A new port number has no former name, and cannot wait for its own.
        foreach (var (name, port) in service.NamedPorts())
        {
            var isServed = aliases.Exists(alias => alias.Role == Active && alias.Number == port.Port);
            if (!isServed && IsTaken(name, aliases))
                aliases.Add(new PortAlias(TemporaryName(service, port.Port), port.Port, Active));
        }

        if (aliases.SequenceEqual(Of(service)))
            return service;
        var annotations = service.Annotations()?.ToDictionary() ?? [];
        annotations.Remove(Key);
        if (aliases.Count > 0)
            annotations[Key] = JsonSerializer.Serialize(aliases);
        return service with { Metadata = service.Metadata with { Annotations = annotations } };
    }
}

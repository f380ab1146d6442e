using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Kv;
using Konsul.Mesh.State.Transactions;

namespace Konsul.Mesh.Api.Features.Registration;

/// <summary>
/// Records the deliberate deregistration of a self-registered instance, so that anti-entropy does not undo it. An entry that is missing
/// without a tombstone was reaped or lost in a restore. Tombstones are expiring keys, which every server version can replicate.
/// </summary>
public static class Tombstones
{
    /// <summary>Needed only until the proxy's next heartbeat; the proxy then remembers it.</summary>
    private static readonly TimeSpan Ttl = TimeSpan.FromHours(72);

    /// <summary>The start of every tombstone's key.</summary>
    public static string Prefix => RunningRecords.DeregisteredInstances;

    public static bool Exists(StateView view, string node, string serviceId, ulong since) =>
        since > 0 && view.Kv.Get(KeyOf(node, serviceId))?.ModifyIndex > since;

    /// <summary>The command together with its tombstones, atomically.</summary>
    public static Command Add(StateView view, Command command) => command switch
    {
        Deregister removal => Add(view.Catalog, removal, [removal]),
        Transaction transaction => Add(view.Catalog, transaction),
        _ => command,
    };

    private static Command Add(CatalogView catalog, Transaction command) =>
        Add(catalog, command, command.Operations.Where(o => o.Verb is TxnVerb.Delete or TxnVerb.DeleteCas).Select(o => o switch
        {
            { Service: { } service } => new Deregister { Node = service.Node, ServiceIds = [service.Id] },
            { Check: { } check } => new Deregister { Node = check.Node, CheckIds = [check.CheckId] },
            { Node: { } node } => new Deregister { Node = node.Name },
            _ => null,
        }).OfType<Deregister>());

    private static Command Add(CatalogView catalog, Command command, IEnumerable<Deregister> removals)
    {
        List<KvSet> tombstones =
        [
            .. removals.SelectMany(r => Affected(catalog, r).Select(id => KeyOf(r.Node, id))).Distinct()
                .Take(Batch.MaxCommands - 1).Select(key => new KvSet { Key = key, Ttl = Ttl, Importance = WritePriority.Deletion }),
        ];

        // Last, because a batch returns its last result.
        return tombstones.Count == 0 ? command : new Batch { Commands = [.. tombstones, command] };
    }

    private static IEnumerable<string> Affected(CatalogView catalog, Deregister removal)
    {
        var instances = removal is { ServiceIds.IsEmpty: true, CheckIds.IsEmpty: true }
            ? catalog.InstancesOn(removal.Node)
            : removal.ServiceIds.Select(id => catalog.Instance(removal.Node, id)).OfType<ServiceInstance>();
        var checks = removal.CheckIds.Select(id => catalog.Check(removal.Node, id)).OfType<HealthCheck>().Where(WorkloadChecks.IsAppCheck);
        return instances.Select(i => CatalogPermissions.ServiceBehind(catalog, i)?.Id ?? i.Id)
            .Where(id => WorkloadChecks.Of(catalog, removal.Node, id) is not null)
            .Concat(checks.Select(c => c.ServiceId));
    }

    private static string KeyOf(string node, string serviceId) => $"{Prefix}{node}/{serviceId}";
}

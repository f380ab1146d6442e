using Konsul.Mesh.Model;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.State.Tables;

namespace Konsul.Mesh.State.Catalog;

/// <summary>Applies catalog commands.</summary>
internal static class CatalogCommands
{
    public static ApplyResult Apply(StateDraft draft, Register command)
    {
        var node = command.Node.Name;
        if (Reason(command) is { } reason)
        {
            return ApplyResult.Fail(ApplyFailure.Invalid, reason);
        }

        if (command.SkipNodeUpdate && !draft.Catalog.Nodes.ContainsKey(node))
        {
            return ApplyResult.Fail(ApplyFailure.NotFound, $"The node \"{node}\" is not registered.");
        }

        if (Collision(draft.Catalog, command) is { } id)
        {
            return ApplyResult.Fail(ApplyFailure.Conflict, $"The ID \"{id}\" is used by another namespace on node \"{node}\".");
        }

        if (SidecarPorts.Allot(draft.Catalog, node, command.Services) is not { } allotted)
        {
            return ApplyResult.Fail(
                ApplyFailure.Exhausted,
                $"No free sidecar port on node \"{node}\": {SidecarPorts.First}-{SidecarPorts.Last} are all in use.");
        }

        var writer = new CatalogWriter(draft);
        if (!command.SkipNodeUpdate)
        {
            writer.PutNode(command.Node);
        }

        foreach (var service in allotted.Services)
        {
            writer.PutInstance(service);
        }

        return PutChecks(draft, writer, command) ?? new ApplyResult { Ports = allotted.Ports };
    }

    public static ApplyResult Apply(StateDraft draft, Deregister command)
    {
        var writer = new CatalogWriter(draft);
        if (command.ServiceIds.IsDefaultOrEmpty && command.CheckIds.IsDefaultOrEmpty)
        {
            writer.RemoveNode(command.Node);
            return new ApplyResult();
        }

        foreach (var id in command.CheckIds)
        {
            if (draft.Catalog.Checks.TryGetValue(new(command.Node, id), out var check))
            {
                writer.RemoveCheck(check);
            }
        }

        foreach (var id in command.ServiceIds)
        {
            if (draft.Catalog.Instances.TryGetValue(new(command.Node, id), out var instance))
            {
                writer.RemoveInstance(instance);
            }
        }

        return new ApplyResult();
    }

    public static ApplyResult Apply(StateDraft draft, UpdateChecks command)
    {
        var writer = new CatalogWriter(draft);
        var found = 0;
        foreach (var update in command.Updates)
        {
            if (!Enum.IsDefined(update.Status))
            {
                return ApplyResult.Fail(ApplyFailure.Invalid, $"Invalid check status {(int)update.Status}.");
            }

            if (draft.Catalog.Checks.TryGetValue(new(update.Node, update.CheckId), out var check))
            {
                found++;
                writer.PutCheck(check with { Status = update.Status, Output = update.Output, StatedCause = update.Cause });
            }
        }

        return found > 0 || command.Updates.IsEmpty
            ? new ApplyResult()
            : ApplyResult.Fail(
                ApplyFailure.NotFound, $"The check \"{command.Updates[0].CheckId}\" on the node \"{command.Updates[0].Node}\" is not registered.");
    }

    public static ApplyResult Apply(StateDraft draft, AssignVirtualAddresses _)
    {
        if (draft.Catalog.Virtual is null)
        {
            draft.Catalog = draft.Catalog with { Virtual = CatalogTables.NoVirtual };
            draft.Topics.Add(Topic.Services);
            var writer = new CatalogWriter(draft);
            foreach (var (_, instance) in draft.Catalog.ByDestination)
            {
                writer.PutInstance(instance);
            }
        }

        return new ApplyResult();
    }

    public static ApplyResult Apply(StateDraft draft, AssignManualAddresses command)
    {
        var manual = draft.Catalog.Manual;
        if ((manual.GetValueOrDefault(command.Key)?.Addresses ?? []).SequenceEqual(command.Addresses))
        {
            return new ApplyResult();
        }

        var others = manual.Select(e => e.Value)
            .Where(m => m.Cluster == command.Cluster && m.Service != command.Service && m.Addresses.Any(command.Addresses.Contains))
            .ToList();
        foreach (var changed in others.Select(o => o with { Addresses = o.Addresses.RemoveRange(command.Addresses) }).Append(command))
        {
            manual = changed.Addresses.IsEmpty ? manual.Remove(changed.Key) : manual.Set(changed.Key, changed);
            draft.Topics.Add(Topic.Chain(changed.Service));
        }

        // Transparent proxies also reach services that are not explicit upstreams.
        draft.Topics.Add(Topic.Services);
        draft.Catalog = draft.Catalog with { Manual = manual };
        return new ApplyResult { UnassignedFrom = [.. others.Select(o => o.Service)] };
    }

    private static ApplyResult? PutChecks(StateDraft draft, CatalogWriter writer, Register command)
    {
        var node = command.Node.Name;
        if (command.ReplaceChecks)
        {
            var named = command.Checks.Select(c => c.CheckId).ToHashSet(StringComparer.Ordinal);
            var ids = command.Services.Select(s => s.Id).ToHashSet(StringComparer.Ordinal);
            var stale = new CatalogView(draft.Catalog).Checks(node).Where(c => ids.Contains(c.ServiceId) && !named.Contains(c.CheckId));
            foreach (var check in stale.ToList())
            {
                writer.RemoveCheck(check);
            }
        }

        foreach (var check in command.Checks)
        {
            var instance = draft.Catalog.Instances.GetValueOrDefault(new(node, check.ServiceId));
            if (check.ServiceId.Length > 0 && (instance is null || instance.Namespace != check.Namespace))
            {
                return ApplyResult.Fail(
                    ApplyFailure.NotFound,
                    $"The check \"{check.CheckId}\" refers to service \"{check.ServiceId}\", which is not registered on node \"{node}\".");
            }

            var old = draft.Catalog.Checks.GetValueOrDefault(new(node, check.CheckId));
            writer.PutCheck(command.KeepCheckStatus && old is not null
                ? check with { Status = old.Status, Output = old.Output, StatedCause = old.StatedCause }
                : check);
        }

        return null;
    }

    /// <summary>The ID "a/b" in the default namespace and the ID "b" in namespace "a" are stored under the same key.</summary>
    private static string? Collision(CatalogTables tables, Register command) =>
        command.Services.FirstOrDefault(s => tables.Instances.TryGetValue(new(s.Node, s.Id), out var old) && old.Namespace != s.Namespace)?.Id
        ?? command.Checks.FirstOrDefault(c => tables.Checks.TryGetValue(new(c.Node, c.CheckId), out var old) && old.Namespace != c.Namespace)
            ?.CheckId;

    private static string? Reason(Register command)
    {
        var node = command.Node.Name;
        if (Names.CheckId(node) is { } badNode)
        {
            return $"The node name {badNode}.";
        }

        foreach (var service in command.Services)
        {
            if ((Names.CheckId(service.Id) ?? Names.CheckId(service.Name)) is { } bad)
            {
                return $"The service ID and name {bad}.";
            }

            if (service.Node != node)
            {
                return $"The service \"{service.Id}\" belongs to node \"{service.Node}\", not \"{node}\".";
            }

            if (service.Port is < 0 or > 65535)
            {
                return $"The port {service.Port} of the service \"{service.Id}\" is not between 0 and 65535.";
            }
        }

        foreach (var check in command.Checks)
        {
            if (Names.CheckId(check.CheckId) is { } bad)
            {
                return $"The check ID {bad}.";
            }

            if (check.Node != node || !Enum.IsDefined(check.Status))
            {
                return $"The check \"{check.CheckId}\" has node \"{check.Node}\" and status {(int)check.Status}; expected node \"{node}\" "
                    + $"and a status from 0 to 2.";
            }
        }

        return command.Services.DistinctBy(s => s.Id, StringComparer.Ordinal).Count() == command.Services.Length
            ? null
            : "Two services have the same ID.";
    }
}

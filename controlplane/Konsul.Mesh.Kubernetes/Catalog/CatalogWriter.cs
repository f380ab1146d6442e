using System.Text.Json.Nodes;
using Konsul.Mesh.Kubernetes.Runtime;

namespace Konsul.Mesh.Kubernetes.Catalog;

/// <summary>Writes the differences between the desired and the known records, many pods per transaction. Not thread-safe.</summary>
internal sealed class CatalogWriter(DesiredCatalog desired, CatalogDump initial, ServerClient server, Action<SyncWarning> warn)
{
    /// <summary>The server's limits for a transaction are 128 operations and 512 KiB.</summary>
    private const int MaxOperations = 128;
    private const int MaxBytes = 400 * 1024;

    private readonly CatalogMirror _mirror = Adopt(initial, desired);
    private readonly HashSet<string> _refused = [];

    /// <summary>Null removes every record at once.</summary>
    public DepartingPods? Departing { get; init; }

    /// <summary>Queues the nodes that differ from the dump, and those that the server refused earlier.</summary>
    public void Audit(CatalogDump dump)
    {
        foreach (var node in _mirror.Compare(dump).Concat(_refused))
            desired.Enqueue(node);
        _refused.Clear();
        foreach (var (node, other) in dump.Overlaps)
            Warn(node, $"The pod has the address of {other}; clusters that share servers need distinct pod CIDRs", "AddressConflict");
    }

    /// <summary>Writes one batch; false if there was nothing to write. After an exception its nodes are queued again.</summary>
    public async Task<bool> WriteAsync(CancellationToken cancellationToken)
    {
        desired.Refresh().ForEach(warn);
        var batch = NextBatch();
        try
        {
            if (batch.Length > 0)
                await SendAsync(batch, cancellationToken);
            return batch.Length > 0;
        }
        catch
        {
            foreach (var (node, changes, _) in batch)
            {
                _mirror.Invalidate(node, changes.Select(c => c.Key));
                desired.Enqueue(node);
            }

            throw;
        }
    }

    private static CatalogMirror Adopt(CatalogDump dump, DesiredCatalog desired)
    {
        foreach (var node in dump.Pods.Keys)
            desired.Enqueue(node);
        return new CatalogMirror(dump);
    }

    private NodeChanges[] NextBatch()
    {
        var (batch, operations, bytes) = (new List<NodeChanges>(), 0, 0);
        while (desired.Dequeue() is { } node)
        {
            var changes = ChangesOf(node);
            var fitting = changes.TakeWhile(c => ++operations <= MaxOperations && (bytes += c.Json.Length) <= MaxBytes).Count();
            if (fitting < changes.Count && batch.Count > 0)
            {
                desired.Enqueue(node);
                break;
            }

            if (fitting < changes.Count)
            {
                // A pod that exceeds a whole transaction is split, but not before a check: an instance without one counts as healthy.
                var part = changes.FindLastIndex(fitting, c => c.Key.Kind != "Check" || c.IsDelete);
                return [new(node, part > 0 ? changes[..part] : changes[..Math.Min(changes.Count, MaxOperations)], IsPartial: true)];
            }

            if (changes.Count > 0)
                batch.Add(new(node, changes));
        }

        return [.. batch];
    }

    private List<RecordChange> ChangesOf(string node)
    {
        var records = desired.InputsOf(node) is { } inputs ? PodTranslator.Translate(inputs, warn) : [];
        if (records.Count > 0 && _mirror.IsForeign(node))
        {
            Warn(node, $"The catalog has a node \"{node}\" that does not belong to a pod");
            return [];
        }

        var removed = records.Count == 0 ? [] : _mirror.Existing(node).Except(records.Select(record => record.Key)).ToHashSet();
        var kept = Departing?.Keep(node, removed) ?? [];
        var changes = _mirror.Diff(node, [.. records, .. kept.Select(key => DepartingPods.CheckOf(node, key))]);
        changes.RemoveAll(change => kept.Contains(change.Key));
        return changes;
    }

    private async Task SendAsync(NodeChanges[] batch, CancellationToken cancellationToken)
    {
        try
        {
            var operations = new JsonArray([.. batch.SelectMany(b => b.Changes.Select(change => change.ToOperation(b.Node)))]);
            await server.PutAsync("/v1/txn", operations, cancellationToken);
            foreach (var (node, changes, _) in batch)
                _mirror.Applied(node, changes);
            if (batch[0].IsPartial)
                desired.Enqueue(batch[0].Node);
        }
        catch (ServerException e) when (e.Status is 400 or 409 or 413)
        {
            // One pod must not hold up the others.
            if (batch.Length > 1)
            {
                await SendAsync(batch[..(batch.Length / 2)], cancellationToken);
                await SendAsync(batch[(batch.Length / 2)..], cancellationToken);
                return;
            }

            _refused.Add(batch[0].Node);
            Warn(batch[0].Node, $"The catalog refused the pod: {e.Text}");
        }
    }

    private void Warn(string node, string message, string reason = "NotRegistered")
    {
        if (desired.InputsOf(node) is { } inputs)
            warn(SyncWarning.On(inputs.Pod, reason, message));
    }

    private sealed record NodeChanges(string Node, List<RecordChange> Changes, bool IsPartial = false);
}

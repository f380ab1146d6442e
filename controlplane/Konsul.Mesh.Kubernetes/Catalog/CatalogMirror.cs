namespace Konsul.Mesh.Kubernetes.Catalog;

/// <summary>Digests of each pod's known catalog records. An empty digest marks a record that may or may not exist.</summary>
internal sealed class CatalogMirror(CatalogDump initial)
{
    private readonly Dictionary<string, Dictionary<RecordKey, Guid>> _nodes = initial.Pods;
    private HashSet<string> _foreign = initial.Foreign;

    public bool IsForeign(string node) => _foreign.Contains(node);

    /// <summary>The node's records that are known to exist.</summary>
    public IEnumerable<RecordKey> Existing(string node) =>
        _nodes.GetValueOrDefault(node)?.Where(record => record.Value != Guid.Empty).Select(record => record.Key) ?? [];

    /// <summary>The operations that make the node hold exactly <paramref name="records"/>, in their order.</summary>
    public List<RecordChange> Diff(string node, IReadOnlyList<CatalogRecord> records)
    {
        var known = _nodes.GetValueOrDefault(node);
        if (records.Count == 0)
            return known is null ? [] : [RecordChange.Delete(RecordKey.Node)];
        var sets = records.Select(RecordChange.Set);
        return known is null
            ? [.. sets.Select(change => change.Key == RecordKey.Node ? change with { Verb = "cas" } : change)]
            : [
                .. sets.Where(change => known.GetValueOrDefault(change.Key) != change.Digest),
                .. known.Keys.Except(records.Select(r => r.Key)).Select(RecordChange.Delete),
            ];
    }

    public void Applied(string node, IEnumerable<RecordChange> changes)
    {
        foreach (var change in changes)
        {
            if (!change.IsDelete)
                RecordsOf(node)[change.Key] = change.Digest;
            else if (change.Key == RecordKey.Node)
                _nodes.Remove(node);
            else
                RecordsOf(node).Remove(change.Key);
        }
    }

    /// <summary>The next <see cref="Diff"/> writes or deletes these records.</summary>
    public void Invalidate(string node, IEnumerable<RecordKey> keys)
    {
        foreach (var key in keys)
            RecordsOf(node)[key] = Guid.Empty;
    }

    /// <summary>
    /// Invalidates every record that differs, and returns the nodes to reconcile. The dump's digests are not adopted: it may be older than
    /// the last write.
    /// </summary>
    public List<string> Compare(CatalogDump dump)
    {
        List<string> drifted = [.. _foreign.Except(dump.Foreign)];
        _foreign = dump.Foreign;
        foreach (var node in _foreign)
            _nodes.Remove(node);
        foreach (var node in _nodes.Keys.Union(dump.Pods.Keys).ToList())
        {
            var (known, seen) = (_nodes.GetValueOrDefault(node) ?? [], dump.Pods.GetValueOrDefault(node) ?? []);
            var keys = known.Keys.Union(seen.Keys).Where(key => known.GetValueOrDefault(key) != seen.GetValueOrDefault(key)).ToList();
            Invalidate(node, keys);
            if (keys.Count > 0)
                drifted.Add(node);
        }

        return drifted;
    }

    private Dictionary<RecordKey, Guid> RecordsOf(string node) => _nodes.TryGetValue(node, out var known) ? known : _nodes[node] = [];
}

namespace Konsul.Mesh.Model.Chains;

/// <summary>The nodes and targets of a discovery chain while it is being compiled.</summary>
internal sealed class ChainGraph
{
    public Dictionary<string, ChainNode> Nodes { get; } = new(StringComparer.Ordinal);

    public Dictionary<string, ChainTarget> Targets { get; } = new(StringComparer.Ordinal);

    public T Add<T>(T node)
        where T : ChainNode
    {
        Nodes[node.Key] = node;
        return node;
    }

    /// <summary>Keeps the nodes that can be reached from the start, and the targets that they name, also as a failover.</summary>
    public void DropUnused(ChainNode start)
    {
        var reached = new HashSet<string>(StringComparer.Ordinal);
        var pending = new Stack<string>([start.Key]);
        while (pending.TryPop(out var key))
        {
            if (key.Length == 0 || !reached.Add(key))
                continue;
            foreach (var next in Successors(Nodes[key]))
                pending.Push(next);
        }

        foreach (var key in Nodes.Keys.Where(key => !reached.Contains(key)).ToList())
            Nodes.Remove(key);

        var named = Nodes.Values.OfType<ResolverNode>().SelectMany(node => node.FailoverTargets.Append(node.Target)).ToHashSet();
        foreach (var id in Targets.Keys.Where(id => !named.Contains(id)).ToList())
            Targets.Remove(id);
    }

    /// <summary>A key is empty where a route responds itself or has no mirror.</summary>
    private static IEnumerable<string> Successors(ChainNode node) => node switch
    {
        RouterNode router => router.Routes.SelectMany(route => route.MirrorNodes.Prepend(route.NextNode)),
        SplitterNode splitter => splitter.Splits.Select(split => split.NextNode),
        ResolverNode => [],
    };
}

using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.State.Collections;

namespace Konsul.Mesh.State.Intentions;

/// <summary>Intentions as of one index, highest precedence first, then by source and destination name.</summary>
public sealed class IntentionView
{
    /// <summary>Built on first use, and shared by all views until an intention changes.</summary>
    private static readonly ConditionalWeakTable<IntentionTables, ILookup<string, Intention>> BySource = [];

    private readonly IntentionTables _tables;

    /// <summary>Sorted on first use. Concurrent readers may both sort, which is harmless.</summary>
    private Intention[]? _all;

    internal IntentionView(IntentionTables tables) => _tables = tables;

    internal IntentionTables Tables => _tables;

    public int Count => _tables.Intentions.Count;

    public ImmutableArray<Intention> All =>
        ImmutableCollectionsMarshal.AsImmutableArray(_all ??= Sort(_tables.Intentions.Select(e => e.Value)));

    /// <summary>The table's index, at least 1.</summary>
    public ulong Index => Math.Max(_tables.Index, 1);

    /// <summary>The intention of exactly this pair.</summary>
    public Intention? Get(string source, string destination) => _tables.Intentions.GetValueOrDefault(new(destination, source));

    public Intention? ById(string id) => _tables.ById.TryGetValue(id, out var key) ? _tables.Intentions.GetValueOrDefault(key) : null;

    /// <summary>Intentions whose destination matches the service, exactly or by wildcard.</summary>
    public ImmutableArray<Intention> ForDestination(string name) => [.. Sort(Intention.PatternsOf(name).SelectMany(To))];

    /// <summary>Intentions whose source matches the service, exactly or by wildcard.</summary>
    public ImmutableArray<Intention> ForSource(string name)
    {
        var bySource = BySource.GetValue(
            _tables, static t => t.Intentions.Select(e => e.Value).ToLookup(i => i.SourceName, StringComparer.Ordinal));
        return [.. Sort(Intention.PatternsOf(name).SelectMany(pattern => bySource[pattern]))];
    }

    /// <summary>Every destination that has intentions, in order.</summary>
    public IEnumerable<string> Destinations => _tables.Intentions.Select(e => e.Key.First).Distinct();

    /// <summary>Whether an intention has exactly this destination.</summary>
    public bool Names(string destination) => To(destination).Any();

    /// <summary>Those of exactly this destination, by source.</summary>
    internal IEnumerable<Intention> To(string destination) =>
        _tables.Intentions.From(new(destination, "")).TakeWhile(e => e.Key.First == destination).Select(e => e.Value);

    private static Intention[] Sort(IEnumerable<Intention> intentions) =>
    [
        .. intentions.OrderByDescending(i => i.Precedence)
            .ThenBy(i => i.SourceName, StringComparer.Ordinal)
            .ThenBy(i => i.DestinationName, StringComparer.Ordinal),
    ];
}

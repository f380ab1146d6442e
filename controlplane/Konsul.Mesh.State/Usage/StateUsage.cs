using System.Collections.Immutable;
using Konsul.Mesh.State.Collections;

namespace Konsul.Mesh.State.Usage;

/// <summary>The state's size in bytes, as <see cref="RowSize"/> counts them. Immutable, and keeps no record alive.</summary>
public sealed class StateUsage
{
    private readonly PersistentMap<Consumer, long> _byConsumer;
    private readonly ImmutableArray<long> _byKind;

    private StateUsage(PersistentMap<Consumer, long> byConsumer, ImmutableArray<long> byKind, long total) =>
        (_byConsumer, _byKind, Total) = (byConsumer, byKind, total);

    public static StateUsage Empty { get; } =
        new(PersistentMap<Consumer, long>.Empty(Consumer.Order), [.. new long[(int)RecordKind.History + 1]], 0);

    public long Total { get; }

    /// <summary>Without the history, which gives way to other records.</summary>
    public long Live => Total - Of(RecordKind.History);

    public IEnumerable<KeyValuePair<Consumer, long>> Consumers => _byConsumer;

    public long Of(RecordKind kind) => _byKind[(int)kind];

    public long Of(Consumer consumer) => _byConsumer.GetValueOrDefault(consumer);

    /// <param name="changes">Negative for a consumer that has shrunk.</param>
    internal StateUsage With(Dictionary<Consumer, long> changes)
    {
        var (byConsumer, byKind, total) = (_byConsumer, _byKind, Total);
        foreach (var (consumer, change) in changes)
        {
            if (change == 0)
                continue;
            var size = byConsumer.GetValueOrDefault(consumer) + change;
            byConsumer = size == 0 ? byConsumer.Remove(consumer) : byConsumer.Set(consumer, size);
            byKind = byKind.SetItem((int)consumer.Kind, byKind[(int)consumer.Kind] + change);
            total += change;
        }

        return byKind == _byKind ? this : new(byConsumer, byKind, total);
    }
}

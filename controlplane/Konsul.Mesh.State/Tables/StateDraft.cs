using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.State.Tables;

/// <summary>
/// A mutable copy of the current view that is published or discarded as a whole, which makes commands and batches atomic.
/// </summary>
/// <param name="memory">Null for a draft that will be discarded.</param>
internal sealed class StateDraft(TableSet from, ulong logIndex, StateMemory? memory = null)
{
    /// <summary>The tables that the edits started from, with their digest and usage.</summary>
    public TableSet Basis { get; private set; } = from;

    public StateMemory Memory { get; } = memory ?? StateMemory.Heap;

    /// <summary>Each table's folder adds an extension property for its value.</summary>
    public TableSet Tables { get; private set; } = from.Copy(logIndex + from.IndexOffset, from.IndexOffset);

    /// <summary>The index that clients see: the log's, moved up by every restore.</summary>
    public ulong Index => Tables.Index;

    /// <summary>Everything was replaced: every watch is touched.</summary>
    public bool Restored { get; private set; }

    public HashSet<Topic> Topics { get; } = [];

    /// <summary>Every change touches a topic, so untouched means unchanged.</summary>
    public bool Changed => Restored || Topics.Count > 0;

    /// <summary>Stricter than not <see cref="Changed"/>: no table was replaced, not even for bookkeeping that no watch sees.</summary>
    public bool IsSameAs(TableSet other) => !Changed && Tables.Slots.SequenceEqual(other.Slots, ReferenceEqualityComparer.Instance);

    /// <summary>Runs the triggers for a change, in the order of their registration.</summary>
    public void Raise<TEvent>(TEvent change)
        where TEvent : struct
    {
        foreach (var descriptor in Tables.Schema.Descriptors)
        {
            (descriptor as ITrigger<TEvent>)?.On(this, change);
        }
    }

    /// <summary>Copies every table from another state. Future indexes will exceed all of that state's.</summary>
    /// <param name="other">As it was read, so that its digest and usage are those of its rows.</param>
    public void Replace(TableSet other)
    {
        var index = Math.Max(Index, other.Index + 1);
        Tables = other.Copy(index, index - logIndex);
        Basis = other;
        Restored = true;
    }

    /// <summary>Content equality; the collections inside records would compare by reference.</summary>
    public static bool Same<T>(T a, T b, JsonTypeInfo<T> type) =>
        JsonSerializer.SerializeToUtf8Bytes(a, type).AsSpan().SequenceEqual(JsonSerializer.SerializeToUtf8Bytes(b, type));
}

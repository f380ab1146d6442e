using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Collections;

namespace Konsul.Mesh.State.Network;

/// <summary>Invariants: at most <see cref="MaxEvents"/> events with ascending LTimes; a coordinate has its node.</summary>
internal sealed record NetworkTables
{
    /// <summary>The same limit as a Consul agent's.</summary>
    public const int MaxEvents = 256;

    public static NetworkTables Empty { get; } = new();

    /// <summary>By LTime.</summary>
    public PersistentMap<ulong, UserEvent> Events { get; init; } = PersistentMap<ulong, UserEvent>.Empty(Comparer<ulong>.Default);

    /// <summary>(node, segment)</summary>
    public PersistentMap<CompositeKey, NetworkCoordinate> Coordinates { get; init; } =
        PersistentMap<CompositeKey, NetworkCoordinate>.Empty(CompositeKey.Order);
}

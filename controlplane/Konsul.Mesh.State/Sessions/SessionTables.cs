using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Sessions;
using Konsul.Mesh.State.Collections;

namespace Konsul.Mesh.State.Sessions;

internal sealed record SessionTables
{
    public static SessionTables Empty { get; } = new();

    /// <summary>By <see cref="KeyOf"/>.</summary>
    public PersistentMap<string, Session> Sessions { get; init; } = PersistentMap<string, Session>.Empty(StringComparer.Ordinal);

    /// <summary>(node, session)</summary>
    public PersistentMap<CompositeKey, bool> ByNode { get; init; } = PersistentMap<CompositeKey, bool>.Empty(CompositeKey.Order);

    /// <summary>(node, check id, session)</summary>
    public PersistentMap<CompositeKey, bool> ByCheck { get; init; } = PersistentMap<CompositeKey, bool>.Empty(CompositeKey.Order);

    public ulong Index { get; init; }

    public static string KeyOf(Session session) => NamespacedKey.Of(session.Namespace, session.Id);

    public static IEnumerable<string> ChecksOf(Session session) =>
        session.NodeChecks.Concat(session.ServiceChecks.Select(c => c.Id)).Distinct(StringComparer.Ordinal);

    public SessionTables With(Session session)
    {
        var key = KeyOf(session);
        var byCheck = ChecksOf(session).Aggregate(ByCheck, (map, check) => map.Set(new(session.Node, check, key), true));
        return this with { Sessions = Sessions.Set(key, session), ByNode = ByNode.Set(new(session.Node, key), true), ByCheck = byCheck };
    }
}

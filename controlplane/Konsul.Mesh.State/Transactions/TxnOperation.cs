using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Transactions;

/// <summary>One operation of a transaction.</summary>
public sealed record TxnOperation
{
    public required TxnSubject Subject { get; init; }

    public required TxnVerb Verb { get; init; }

    /// <summary>The namespaced key; empty for other subjects.</summary>
    public string Key { get; init; } = "";

    public ReadOnlyMemory<byte> Value { get; init; }

    public ulong Flags { get; init; }

    /// <summary>The expected ModifyIndex.</summary>
    public ulong Index { get; init; }

    /// <summary>The id of the session that locks, unlocks or is checked for.</summary>
    public string Session { get; init; } = "";

    /// <summary>To get or delete, its name or its id is enough.</summary>
    public Node? Node { get; init; }

    /// <summary>To get or delete, its node and id are enough.</summary>
    public ServiceInstance? Service { get; init; }

    /// <summary>To get or delete, its node and id are enough.</summary>
    public HealthCheck? Check { get; init; }

    /// <summary>Whether it leaves the state as it is.</summary>
    public bool IsRead => Verb is TxnVerb.Get or TxnVerb.GetOrEmpty or TxnVerb.GetTree or TxnVerb.CheckIndex or TxnVerb.CheckSession or TxnVerb.CheckNotExists;

    /// <summary>A read takes no room, so it does not lower its transaction's priority.</summary>
    public WritePriority Priority() => Verb switch
    {
        _ when IsRead => WritePriority.Deletion,
        TxnVerb.Delete or TxnVerb.DeleteCas or TxnVerb.DeleteTree => WritePriority.Deletion,
        TxnVerb.Lock or TxnVerb.Unlock => WritePriority.Essential,
        _ => Subject == TxnSubject.Key ? WritePriority.Ordinary : WritePriority.Essential,
    };
}

using Konsul.Mesh.Model;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Kv;

/// <summary>Writes a key, preserving its lock. Rewriting the same value is a no-op, except that it restarts a TTL.</summary>
public sealed record KvSet : Command
{
    /// <summary>With its namespace, see <see cref="NamespacedKey"/>; so in all commands about keys.</summary>
    public required string Key { get; init; }

    public ReadOnlyMemory<byte> Value { get; init; }

    public ulong Flags { get; init; }

    /// <summary>Set: only if the entry's ModifyIndex is this; 0: only if there is none.</summary>
    public ulong? Cas { get; init; }

    /// <summary>Time from this write until deletion; zero for no expiry.</summary>
    public TimeSpan Ttl { get; init; }

    public override WritePriority Priority() => NamespacedKey.Split(Key) switch
    {
        // A tombstone is written together with a deregistration.
        (NamespacedKey.Internal, _) => WritePriority.Deletion,
        (NamespacedKey.System, _) => WritePriority.Essential,
        var (_, name) when NamespacedKey.IsSecret(Key) && IsServerSecret(name) => WritePriority.Essential,
        _ => WritePriority.Ordinary,
    };

    /// <summary>The CA's credentials, and the database leases that a new instance takes.</summary>
    private static bool IsServerSecret(string name) =>
        name.StartsWith("ca/", StringComparison.Ordinal) || name.StartsWith("leases/", StringComparison.Ordinal);
}

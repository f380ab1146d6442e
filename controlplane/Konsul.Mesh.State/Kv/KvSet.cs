using System.Text.Json.Serialization;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Kv;

/// <summary>Writes a key, preserving its lock. Rewriting the same value is a no-op, except that it restarts a TTL.</summary>
public sealed record KvSet : Command
{
    /// <summary>With its namespace, see <see cref="Model.NamespacedKey"/>; so in all commands about keys.</summary>
    public required string Key { get; init; }

    public ReadOnlyMemory<byte> Value { get; init; }

    public ulong Flags { get; init; }

    /// <summary>Set: only if the entry's ModifyIndex is this; 0: only if there is none.</summary>
    public ulong? Cas { get; init; }

    /// <summary>Time from this write until deletion; zero for no expiry.</summary>
    public TimeSpan Ttl { get; init; }

    /// <summary>Raised for the servers' own records. Only the proposer needs it, so it is not in the log.</summary>
    [JsonIgnore]
    public WritePriority Importance { get; init; }

    public override WritePriority Priority() => Importance;
}

using System.Collections.Immutable;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Kv;

namespace Konsul.Mesh.Server.Features.Keys;

/// <summary>The replicated record of a datacenter's data keys. Property names are part of the stored format.</summary>
/// <param name="KekId">The key-encryption key that wraps them, and the CA's keys too.</param>
/// <param name="Keys">Oldest first; the last one encrypts new values.</param>
internal sealed record DataKeys(string KekId, ImmutableArray<WrappedDataKey> Keys)
{
    private static readonly RecordStore<DataKeys> Record = new("data-keys", KeysJson.Default.DataKeys);

    /// <summary>The key-encryption keys that were in use before, oldest first. A rotation never returns to one.</summary>
    public ImmutableArray<string> RetiredKekIds { get => field.IsDefault ? [] : field; init; }

    public DateTimeOffset? RotatedAt { get; init; }

    public static DataKeys? Read(StateView view) => Record.Read(view);

    /// <summary>A write that succeeds only if the record is still as it is in <paramref name="view"/>.</summary>
    public KvSet Replace(StateView view) => Record.Write(this, cas: Record.IndexOf(view));
}

using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Kv;

namespace Konsul.Mesh.Server.Replication;

/// <summary>
/// JSON records under one prefix of a reserved KV namespace. Every release stores, hashes and snapshots such keys alike, so they need no
/// new command or table. A store of a single record uses the empty ID.
/// </summary>
/// <param name="secret">Uses the secrets namespace, which keeps no history.</param>
internal sealed class RecordStore<T>(string name, JsonTypeInfo<T> type, bool secret = false)
    where T : class
{
    private readonly string _prefix =
        secret ? NamespacedKey.Secrets + name : NamespacedKey.Of(NamespacedKey.System, name);

    /// <summary>By default a secret is a client's data, and any other record is needed to run the mesh.</summary>
    public WritePriority Importance { get; init; } = secret ? WritePriority.Ordinary : WritePriority.Essential;

    public string KeyOf(string id) => _prefix + id;

    public string IdOf(string key) => key[_prefix.Length..];

    public T? Read(StateView view, string id = "") => ReadWithIndex(view, id).Value;

    public (T? Value, ulong Index) ReadWithIndex(StateView view, string id) =>
        view.Kv.Get(KeyOf(id)) is { } entry ? (JsonSerializer.Deserialize(entry.Value.Span, type), entry.ModifyIndex) : (null, 0);

    /// <summary>The check-and-set index of a record; zero if there is none.</summary>
    public ulong IndexOf(StateView view, string id = "") => view.Kv.Get(KeyOf(id))?.ModifyIndex ?? 0;

    /// <summary>IDs that start with the prefix, cut after the next separator if there is one.</summary>
    public IEnumerable<string> Ids(StateView view, string prefix = "", string separator = "", Func<string, bool>? where = null) =>
        view.Kv.Keys(KeyOf(prefix), separator, where is null ? null : key => where(IdOf(key))).Select(key => key[name.Length..]);

    public KvSet Write(T value, string id = "", ulong? cas = null) =>
        new() { Key = KeyOf(id), Value = JsonSerializer.SerializeToUtf8Bytes(value, type), Cas = cas, Importance = Importance };

    public KvDelete Delete(string id, ulong? cas = null) => new() { Key = KeyOf(id), Cas = cas };

    /// <summary>Writes only a changed value, so that a steady state adds nothing to the log.</summary>
    public async Task SaveAsync(ReplicatedState state, T value, string id, CancellationToken cancellation)
    {
        var write = Write(value, id);
        if (state.View.Kv.Get(write.Key)?.Value.Span.SequenceEqual(write.Value.Span) != true)
            await state.ProposeAsync(write, cancellation);
    }
}

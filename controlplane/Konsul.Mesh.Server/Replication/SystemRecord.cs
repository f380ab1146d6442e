using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Kv;

namespace Konsul.Mesh.Server.Replication;

/// <summary>
/// A JSON record that servers keep in a reserved KV namespace. Every release stores, hashes and snapshots such a key alike, so it needs
/// no new command or table and can be written during a rolling upgrade.
/// </summary>
internal sealed class SystemRecord<T>(string name, JsonTypeInfo<T> type)
    where T : class
{
    private readonly string _key = NamespacedKey.Of(NamespacedKey.ReservedPrefix + "system", name);

    /// <param name="id">Appended to the name, for records of which there are several.</param>
    public T? Read(StateView view, string id = "") =>
        view.Kv.Get(_key + id) is { } entry ? JsonSerializer.Deserialize(entry.Value.Span, type) : null;

    public IEnumerable<string> Ids(StateView view) => view.Kv.Keys(_key).Select(key => key[name.Length..]);

    public KvSet Write(T value, string id = "") => new() { Key = _key + id, Value = JsonSerializer.SerializeToUtf8Bytes(value, type) };

    public KvDelete Delete(string id) => new() { Key = _key + id };

    /// <summary>Writes only a changed value, so that a steady state adds nothing to the log.</summary>
    public async Task SaveAsync(ReplicatedState state, T value, string id, CancellationToken cancellation)
    {
        var write = Write(value, id);
        if (state.View.Kv.Get(write.Key)?.Value.Span.SequenceEqual(write.Value.Span) != true)
            await state.ProposeAsync(write, cancellation);
    }
}

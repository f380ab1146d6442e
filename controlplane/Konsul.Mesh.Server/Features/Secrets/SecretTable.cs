using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Model;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Kv;

namespace Konsul.Mesh.Server.Features.Secrets;

/// <summary>JSON records under one prefix of the secrets namespace, written with check-and-set.</summary>
internal sealed class SecretTable<T>(string name, JsonTypeInfo<T> type)
    where T : class
{
    private readonly string _prefix = $"{NamespacedKey.Secrets}{name}/";

    public string KeyOf(string id) => _prefix + id;

    public string IdOf(string key) => key[_prefix.Length..];

    /// <summary>The record and the index to check when replacing it; null and 0 if there is none.</summary>
    public (T? Value, ulong Index) Read(StateView view, string id) =>
        view.Kv.Get(KeyOf(id)) is { } entry ? (JsonSerializer.Deserialize(entry.Value.Span, type), entry.ModifyIndex) : (null, 0);

    /// <summary>IDs that start with the prefix, cut after the next separator if there is one.</summary>
    public IEnumerable<string> Ids(StateView view, string prefix = "", string separator = "", Func<string, bool>? where = null) =>
        view.Kv.Keys(KeyOf(prefix), separator, where is null ? null : key => where(IdOf(key))).Select(key => key[(name.Length + 1)..]);

    public KvSet Write(string id, T value, ulong? index) =>
        new() { Key = KeyOf(id), Value = JsonSerializer.SerializeToUtf8Bytes(value, type), Cas = index };

    public KvDelete Delete(string id, ulong? index = null) => new() { Key = KeyOf(id), Cas = index };
}

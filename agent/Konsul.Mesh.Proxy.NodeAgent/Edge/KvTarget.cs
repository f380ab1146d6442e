using System.Text.Json;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Model;
using Konsul.Mesh.Proxy.NodeAgent.Servers;

namespace Konsul.Mesh.Proxy.NodeAgent.Edge;

/// <summary>The key or prefix of a KV request, with its namespace.</summary>
internal readonly record struct KvTarget(string Key, QueryParameters Query)
{
    public const string Route = "/v1/kv/";

    public bool IsPrefix => Query.Has("recurse") || Query.Has("keys");

    public bool IsNamesOnly => Query.Has("keys");

    public static KvTarget Parse(string target)
    {
        var (path, query) = RequestTarget.Parse(target);
        var parameters = QueryParameters.Parse(query);
        var key = RequestTarget.Decode(path.AsSpan(Route.Length), plusIsSpace: false, printable: false) ?? "";
        return new KvTarget(NamespacedKey.Of(parameters.Value("ns"), key), parameters);
    }

    /// <summary>The target for one key, as clients write it.</summary>
    public static string Of(string key, string parameters = "")
    {
        var (ns, name) = NamespacedKey.Split(key);
        var query = $"{(ns.Length > 0 ? $"ns={Uri.EscapeDataString(ns)}&" : "")}{parameters}".TrimEnd('&');
        return Route + string.Join('/', name.Split('/').Select(Uri.EscapeDataString)) + (query.Length > 0 ? $"?{query}" : "");
    }

    public bool Covers(string key) => IsPrefix ? NamespacedKey.IsUnder(key, Key) : key == Key;

    public bool Overlaps(KvTarget other) => Covers(other.Key) || other.Covers(Key);

    /// <summary>Whether a write to this key or prefix may change the response to a cached target.</summary>
    public bool Affects(string target) => target.StartsWith(Route, StringComparison.Ordinal) && Parse(target).Overlaps(this);

    /// <summary>The entries in a response to this target. Those of a key listing have no value.</summary>
    public List<KnownKey> EntriesIn(BufferedResponse response)
    {
        if (response.Status != 200)
            return [];
        if (!IsPrefix && Query.Has("raw"))
            return [new KnownKey(Key, response.Body.ToArray(), 0, response.Index)];
        var ns = Query.Value("ns");
        using var json = JsonDocument.Parse(response.Body.ToArray());
        return
        [
            .. json.RootElement.EnumerateArray().Select(entry => entry.ValueKind == JsonValueKind.String
                ? new KnownKey(NamespacedKey.Of(ns, entry.GetString()!), [], 0, response.Index)
                : new KnownKey(
                    NamespacedKey.Of(ns, entry.GetProperty(nameof(Key)).GetString()!),
                    entry.GetProperty("Value") is { ValueKind: JsonValueKind.String } value ? value.GetBytesFromBase64() : [],
                    entry.GetProperty("Flags").GetUInt64(),
                    entry.GetProperty("ModifyIndex").GetUInt64())),
        ];
    }
}

internal sealed record KnownKey(string Key, byte[] Value, ulong Flags, ulong ModifyIndex);

using System.Text.Json;

namespace Konsul.Mesh.EndToEnd.Tests.Capacity;

/// <summary>How to write, list and delete one kind of record. Each write's records have names that start with the given one.</summary>
/// <param name="NameOf">Of an element of the list.</param>
/// <param name="Delete">The method, path and body that delete an element; null for keys, which are deleted by their prefix.</param>
internal sealed record RecordKind(
    string Name, Func<string, (string Path, object Body)> Write, string ListPath, Func<JsonElement, string> NameOf,
    Func<JsonElement, (HttpMethod Method, string Path, object? Body)>? Delete = null)
{
    public const int KeyBytes = 1024;
    public const int KeysPerWrite = 128;

    public static RecordKind Keys { get; } = OfKeys("keys", KeysPerWrite, KeyBytes);

    public static RecordKind[] All { get; } =
    [
        Keys,
        OfKeys("large-keys", 1, 300_000),
        OfKeys("small-keys", KeysPerWrite, 16),
        new(
            "instances",
            name => ("/v1/catalog/register", new
            {
                Node = name,
                Address = "192.0.2.1",
                Service = new { Service = name[..^1], Tags = Words(60), Meta = Words(60).ToDictionary(word => word, _ => "v") },
                Check = new { Name = "alive", Status = "passing", Output = new string('o', 2000) },
            }),
            "/v1/catalog/nodes", Field("Node"), node => (HttpMethod.Put, "/v1/catalog/deregister", new { Node = Field("Node")(node) })),
        OfEntries("service-defaults", name => new
        {
            Kind = "service-defaults",
            Name = name,
            Meta = Words(60).ToDictionary(word => word, _ => new string('m', 200)),
        }),
        OfEntries("service-intentions", name => new
        {
            Kind = "service-intentions",
            Name = name,
            Sources = Words(30).Select(source => new { Name = source, Action = "deny" }),
        }),
        new(
            "tokens",
            name => ("/v1/acl/token", new { Description = name, ServiceIdentities = Words(200).Select(w => new { ServiceName = w }) }),
            "/v1/acl/tokens", Field("Description"), ById("/v1/acl/token/", "AccessorID")),
        new(
            "policies",
            name => ("/v1/acl/policy", new { Name = name, Rules = string.Concat(Words(400).Select(Rule)) }),
            "/v1/acl/policies", Field("Name"), ById("/v1/acl/policy/", "ID")),
        new(
            "sessions",
            name => ("/v1/session/create", new { Name = $"{name}/{new string('n', 490)}", NodeChecks = Array.Empty<string>() }),
            "/v1/session/list", Field("Name"), session => (HttpMethod.Put, $"/v1/session/destroy/{Field("ID")(session)}", null)),
        new(
            "queries",
            name => ("/v1/query", new { Name = name, Service = new { Service = "api", Tags = Words(500) } }),
            "/v1/query", Field("Name"), ById("/v1/query/", "ID")),
        new(
            "secrets",
            name => ($"/v1/secret/data/{name}", new { data = new { key = ValueOf(name, 20_000) } }),
            "/v1/secret/metadata/?list=true", name => name.GetString()!, name => (HttpMethod.Delete, $"/v1/secret/metadata/{name}", null))
        {
            Unwrap = response => response.GetProperty("data").GetProperty("keys"),
        },
    ];

    /// <summary>Finds the list in a response that is not one itself.</summary>
    public Func<JsonElement, JsonElement>? Unwrap { get; init; }

    /// <summary>Incompressible, and different for each key.</summary>
    public static byte[] ValueOf(string key, int length)
    {
        var value = new byte[length];
        new Random(key.Aggregate(17, (hash, letter) => (hash * 31) + letter)).NextBytes(value);
        return value;
    }

    private static RecordKind OfKeys(string kind, int count, int bytes) => new(
        kind,
        name => ("/v1/txn", Enumerable.Range(0, count).Select(i => $"{kind}/{name}/{i}")
            .Select(key => new { KV = new { Verb = "set", Key = key, Value = ValueOf(key, bytes) } })),
        $"/v1/kv/{kind}/?recurse",
        entry =>
        {
            var key = Field("Key")(entry);
            Assert.True(ValueOf(key, bytes).AsSpan().SequenceEqual(entry.GetProperty("Value").GetBytesFromBase64()), $"{key} has changed");
            return key[(kind.Length + 1)..];
        });

    private static RecordKind OfEntries(string kind, Func<string, object> entry) =>
        new(kind, name => ("/v1/config", entry(name)), $"/v1/config/{kind}", Field("Name"), ById($"/v1/config/{kind}/", "Name"));

    private static string Rule(string prefix) => $"key_prefix \"{prefix}\" {{ policy = \"read\" }}\n";

    private static IEnumerable<string> Words(int count) => Enumerable.Range(0, count).Select(i => $"w{i}");

    private static Func<JsonElement, string> Field(string name) => element => element.GetProperty(name).GetString()!;

    private static Func<JsonElement, (HttpMethod, string, object?)> ById(string path, string field) =>
        element => (HttpMethod.Delete, path + Field(field)(element), null);
}

using System.Text.Json.Nodes;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Api.ConsulAgent;

/// <summary>The merged configuration of Consul's agent. <see cref="UnusedKeys"/> checks the keys that are never read.</summary>
/// <param name="root">Files and flags.</param>
/// <param name="positions">The file and line of each key.</param>
public sealed class AgentConfig(JsonObject root, IReadOnlyDictionary<string, string> positions)
{
    private readonly HashSet<string> _used = new(StringComparer.Ordinal);
    private readonly List<string> _ignored = [];

    public JsonObject Root => root;

    public IReadOnlySet<string> Used => _used;

    /// <summary>Keys that are set but have no effect because of other settings.</summary>
    public IReadOnlyList<string> Ignored => _ignored;

    public void Ignore(params string[] paths) => _ignored.AddRange(paths.Where(Has));

    public bool Has(string path) => Find(path) is not null;

    /// <summary>For keys where Consul takes an empty string as unset.</summary>
    public string? NonEmpty(string path) => Text(path) is { Length: > 0 } text ? text : null;

    public TimeSpan? Duration(string path) => Text(path) is not { } text ? null
        : GoDuration.TryParse(text, out var duration) ? duration
        : throw Wrong(path, "a duration such as 10s");

    public string? Text(string path) => Find(path) switch
    {
        null => null,
        JsonValue value when value.TryGetValue<string>(out var text) => text,
        JsonValue value when value.TryGetValue<long>(out var number) => number.ToString(System.Globalization.CultureInfo.InvariantCulture),
        _ => throw Wrong(path, "a string"),
    };

    public bool? Flag(string path) => Find(path) switch
    {
        null => null,
        JsonValue value when value.TryGetValue<bool>(out var flag) => flag,
        JsonValue value when value.TryGetValue<string>(out var text) && GoLiterals.TryParseBool(text, out var flag) => flag,
        _ => throw Wrong(path, "true or false"),
    };

    public int? Number(string path) => Find(path) switch
    {
        null => null,
        JsonValue value when value.TryGetValue<int>(out var number) => number,
        JsonValue value when value.TryGetValue<long>(out var number) && number is >= int.MinValue and <= int.MaxValue => (int)number,
        _ => throw Wrong(path, "an integer"),
    };

    public double? Real(string path) => Find(path) switch
    {
        null => null,
        JsonValue value when value.TryGetValue<double>(out var number) => number,
        JsonValue value when value.TryGetValue<long>(out var number) => number,
        _ => throw Wrong(path, "a number"),
    };

    /// <summary>A list of strings, or one string.</summary>
    public IReadOnlyList<string> List(string path) => Find(path) switch
    {
        null => [],
        JsonArray list => [.. list.Select(item => item is JsonValue value && value.TryGetValue<string>(out var text) ? text : throw Wrong(path, "a list of strings"))],
        JsonValue value when value.TryGetValue<string>(out var text) => [text],
        _ => throw Wrong(path, "a list of strings"),
    };

    public IEnumerable<KeyValuePair<string, string>> Map(string path) => Find(path) switch
    {
        null => [],
        JsonObject map => map.Select(e => e.Value is JsonValue value && value.TryGetValue<string>(out var text)
            ? new KeyValuePair<string, string>(e.Key, text)
            : throw Wrong(path, "strings")),
        _ => throw Wrong(path, "an object of strings"),
    };

    /// <summary>A list of objects.</summary>
    public IEnumerable<JsonObject> Objects(string path) => Find(path) switch
    {
        null => [],
        JsonArray list => list.Select(item => item as JsonObject ?? throw Wrong(path, "objects")),
        _ => throw Wrong(path, "a list of objects"),
    };

    public StartupException Error(string path, string message) =>
        new(ExitCode.Usage, positions.TryGetValue(path, out var position) ? $"{position}: {message}" : message);

    public StartupException Unsupported(string path, string advice) => Error(path, $"config key {path} is not supported: {advice}");

    private JsonNode? Find(string path)
    {
        _used.Add(path);
        JsonNode? at = root;
        var steps = path.Split('.');
        for (var i = 0; i < steps.Length && at is not null; i++)
            at = at is JsonObject block ? block[steps[i]] : throw Wrong(string.Join('.', steps[..i]), "an object");
        return at;
    }

    private StartupException Wrong(string path, string wanted) => Error(path, $"config key {path} must be {wanted}");
}

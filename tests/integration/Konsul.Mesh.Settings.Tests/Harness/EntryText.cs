using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Konsul.Mesh.Settings.Tests.Harness;

/// <summary>
/// Config entries as <c>KIND NAME Field: value, ...</c> in YAML's flow style, separated by semicolons. Parts of the same entry are merged.
/// <c>!tested</c> marks the next field, <c>A.B: 1</c> is <c>A: {B: 1}</c>, and <c>$name</c> is a <see cref="TestMesh"/> variable.
/// </summary>
internal sealed partial class EntryText
{
    private const string TestedTag = "!tested";

    private readonly Queue<string> _tokens;
    private readonly Func<string, string> _expand;

    public EntryText(string text, Func<string, string> expand)
    {
        (_tokens, _expand) = (new(Token().Matches(text + ";").Select(m => m.Value)), expand);
        while (_tokens.TryDequeue(out var kind))
        {
            var name = expand(_tokens.Dequeue());
            Entries.TryAdd((kind, name), new JsonObject { ["Kind"] = kind, ["Name"] = name });
            Members(Entries[(kind, name)], ";");
        }
    }

    public Dictionary<(string Kind, string Name), JsonObject> Entries { get; } = [];

    public List<JsonNode> Marked { get; } = [];

    /// <summary>The scalars at or below the marked fields.</summary>
    public IEnumerable<(string Kind, string Path)> Fields => Marked.SelectMany(Leaves).Select(n => ((string)n.Root["Kind"]!, PathOf(n)));

    public static string PathOf(JsonNode node) =>
        node.Parent is JsonArray ? $"{PathOf(node.Parent)}[{node.GetElementIndex()}]"
        : node.Parent == node.Root ? node.GetPropertyName()
        : $"{PathOf(node.Parent!)}.{node.GetPropertyName()}";

    private static IEnumerable<JsonNode> Leaves(JsonNode? node) => node switch
    {
        JsonObject members => members.SelectMany(m => Leaves(m.Value)),
        JsonArray items => items.SelectMany(Leaves),
        _ => [node!],
    };

    private JsonObject Members(JsonObject into, string end)
    {
        while (_tokens.Dequeue() is var key && key != end)
        {
            var isTested = key == TestedTag;
            var path = isTested ? _tokens.Dequeue() : key;
            var names = path.Split('.');
            var owner = names[..^1].Aggregate(into, (outer, name) => (outer[name] ??= new JsonObject()).AsObject());
            var value = Value(owner[names[^1]]);
            if (value.Parent is null)
                owner[names[^1]] = value;
            if (isTested)
                Marked.Add(value);
        }

        return into;
    }

    private JsonArray Items(JsonArray into)
    {
        for (var i = 0; _tokens.Peek() != "]"; i++)
        {
            if (Value(into.ElementAtOrDefault(i)) is { Parent: null } added)
                into.Add(added);
        }

        _tokens.Dequeue();
        return into;
    }

    private JsonNode Value(JsonNode? known) => _expand(_tokens.Dequeue()) switch
    {
        "{" => Members(known?.AsObject() ?? [], "}"),
        "[" => Items(known?.AsArray() ?? []),
        var text => JsonNode.Parse(text is "true" or "false" || text.All(char.IsDigit) ? text : JsonSerializer.Serialize(text.Trim('\'')))!,
    };

    [GeneratedRegex(@"'[^']*'|[{}\[\];]|[^\s{}\[\];:,']+")]
    private static partial Regex Token();
}

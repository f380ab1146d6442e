using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using YamlDotNet.Core;
using YamlDotNet.Serialization;

namespace Konsul.Mesh.Manifests.Tests;

/// <summary>The objects that the chart renders for one set of values.</summary>
internal sealed record Chart(IReadOnlyList<JsonNode> Objects)
{
    private static readonly ConcurrentDictionary<string, Lazy<Task<Chart>>> Rendered = new();

    public static string Folder => ManifestFiles.At("chart");

    /// <summary>Finds "KIND/NAME".</summary>
    public JsonNode this[string id] => Assert.Single(Objects, o => Id(o) == id);

    public static string Id(JsonNode item) => $"{item["kind"]}/{item["metadata"]!["name"]}";

    /// <param name="set">As for helm's --set.</param>
    public static Task<Chart> RenderAsync(string set = "")
    {
        Tools.Require("helm");
        return Rendered.GetOrAdd(set, _ => new(async () =>
        {
            var (code, output) = await TemplateAsync(set);
            Assert.True(code == 0, output);
            return new Chart([.. Parse(output)]);
        })).Value;
    }

    public static Task<(int Code, string Output)> TemplateAsync(string set) =>
        Tools.RunAsync("helm", ["template", "konsul", Folder, "--namespace=mesh", "--set=crds.enabled=false", $"--set={set}"]);

    /// <summary>YAML documents as JSON in which every scalar is a string.</summary>
    public static IEnumerable<JsonNode> Parse(string yaml)
    {
        var (parser, deserializer) = (new Parser(new StringReader(yaml)), new Deserializer());
        parser.Consume<YamlDotNet.Core.Events.StreamStart>();
        while (parser.Accept<YamlDotNet.Core.Events.DocumentStart>(out _))
        {
            if (ToJson(deserializer.Deserialize<object?>(parser)) is JsonObject document)
                yield return document;
        }
    }

    private static JsonNode? ToJson(object? yaml) => yaml switch
    {
        Dictionary<object, object?> map => new JsonObject(map.Select(p => KeyValuePair.Create((string)p.Key, ToJson(p.Value)))),
        List<object?> list => new JsonArray([.. list.Select(ToJson)]),
        _ => JsonValue.Create((string?)yaml),
    };
}

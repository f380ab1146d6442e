using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Schema;
using Konsul.Mesh.Docs.Tests.ConfigFields;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.TestKit.Processes;
using YamlDotNet.Serialization;

namespace Konsul.Mesh.Docs.Tests.Names;

/// <summary>The paths of the fields in the chart's values, the injector's settings, the custom resources and the config entries.</summary>
internal static class FieldNames
{
    public static string Chart { get; } = Path.Combine(Programs.Root, "deploy", "k8s", "chart");

    public static IEnumerable<string> All() => [.. ChartValues(), .. InjectorKeys(), .. ResourceFields(), .. EntryFields()];

    /// <summary>Helm refuses a value that the schema lacks.</summary>
    private static IEnumerable<string> ChartValues()
    {
        var schema = JsonNode.Parse(File.ReadAllText(Path.Combine(Chart, "values.schema.json")))!;
        return SchemaPaths.Of(schema).Select(path => $"chart-value {path}");
    }

    private static IEnumerable<string> InjectorKeys() =>
        SchemaPaths.Of(JsonSerializerOptions.Web.GetJsonSchemaAsNode(typeof(InjectorConfig))).Select(path => $"key injector {path}");

    private static IEnumerable<string> ResourceFields() =>
        from file in Directory.GetFiles(Path.Combine(Chart, "definitions"), "*.yaml", SearchOption.AllDirectories)
        let definition = ReadYaml(file)["spec"]!
        from version in definition["versions"]!.AsArray()
        from path in SchemaPaths.Of(version!["schema"]!["openAPIV3Schema"]!)
        select $"resource-field {definition["names"]!["kind"]} {version["name"]} {path}";

    private static IEnumerable<string> EntryFields() =>
        from kind in EntrySchema.Kinds
        from path in PathsOf(kind.Type, []).Concat(PathsOf(typeof(ConfigEntry), []))
        select $"entry-field {kind.Kind} {path}";

    /// <param name="outer">The types around this one. A type that contains itself is listed once.</param>
    private static IEnumerable<string> PathsOf(Type type, Type[] outer) => EntryField.Of(type).SelectMany(member =>
    {
        var isExpanded = member.HoldsObjects && !outer.Contains(member.ItemType);
        var inner = isExpanded ? PathsOf(member.ItemType, [.. outer, type]) : [];
        return inner.Select(path => $"{member.Name}.{path}").Prepend(member.Name);
    });

    private static JsonNode ReadYaml(string file) =>
        JsonSerializer.SerializeToNode(new Deserializer().Deserialize<object>(File.ReadAllText(file)))!;
}

using System.Text.Json.Nodes;

namespace Konsul.Mesh.Docs.Tests.Names;

/// <summary>Lists the properties of a JSON Schema as dotted paths. The items of a list and the values of a map add no step.</summary>
internal static class SchemaPaths
{
    public static IEnumerable<string> Of(JsonNode root) => Of(root, root);

    private static IEnumerable<string> Of(JsonNode? node, JsonNode root)
    {
        if (node is not JsonObject schema)
        {
            return [];
        }

        if ((string?)schema["$ref"] is { } pointer)
        {
            var target = pointer.Split('/').Skip(1).Aggregate(root, (parent, step) => parent[step]!);
            return Of(target, root);
        }

        var properties = schema["properties"]?.AsObject() ?? [];
        var alternatives = schema["anyOf"]?.AsArray() ?? [];
        JsonNode?[] unnamed = [schema["items"], schema["additionalProperties"], .. alternatives];
        return
        [
            .. properties.Select(property => property.Key),
            .. properties.SelectMany(property => Of(property.Value, root).Select(path => $"{property.Key}.{path}")),
            .. unnamed.SelectMany(child => Of(child, root)),
        ];
    }
}

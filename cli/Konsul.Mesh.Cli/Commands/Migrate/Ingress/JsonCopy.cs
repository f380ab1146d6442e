using System.Text.Json.Nodes;

namespace Konsul.Mesh.Cli.Commands.Migrate.Ingress;

internal static class JsonCopy
{
    /// <summary>A number that was built as an int or a long can be read only as that type, unlike one that was parsed.</summary>
    public static JsonObject Reparsed(this JsonObject built) => JsonNode.Parse(built.ToJsonString())!.AsObject();
}

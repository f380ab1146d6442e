using System.Text.Json.Nodes;

namespace Konsul.Mesh.Cli.Commands.Migrate.Ingress;

/// <summary>A port of a Service in the namespace of its Ingress.</summary>
internal sealed record Backend(string Service, int Port)
{
    public JsonObject ToJson(int? weight = null) => new() { ["name"] = Service, ["port"] = Port, ["weight"] = weight };
}

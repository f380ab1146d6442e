using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.ApiClient;

namespace Konsul.Mesh.Cli.Api;

/// <summary>A response that is neither a permission error nor a server error. The caller handles 404.</summary>
internal sealed record ApiResponse(HttpResponseMessage Message, byte[] Body) : ServerResponse(Message, Body)
{
    public JsonNode Json()
    {
        try
        {
            return JsonNode.Parse(Body) ?? new JsonArray();
        }
        catch (JsonException)
        {
            throw new CliException(
                CliExit.Failed, "unexpected response from the server: not JSON; check that --address points to konsul-server's HTTP API");
        }
    }

    /// <summary>An array, also where the server says null.</summary>
    public JsonArray Array() => Json() as JsonArray
        ?? throw new CliException(CliExit.Failed, "unexpected response from the server: expected a JSON array");

    public JsonObject Object() => Json() as JsonObject
        ?? throw new CliException(CliExit.Failed, "unexpected response from the server: expected a JSON object");
}

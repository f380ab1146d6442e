using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.ApiClient;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Contracts.Errors;
using Konsul.Mesh.Contracts.Routes;

namespace Konsul.Mesh.Cli.Api;

/// <summary>A response that is neither a permission error nor a server error. The caller handles 404.</summary>
internal sealed record ApiResponse(HttpResponseMessage Message, byte[] Body) : ServerResponse(Message, Body)
{
    /// <summary>Whether ACLs have left something out, or may have.</summary>
    public bool IsFiltered => (Header(FilterHeaders.Filtered) ?? Header(FilterHeaders.MayBeFiltered)) == "true";

    /// <summary>Whether it is a 404 for the path itself, and not for an object.</summary>
    public bool HasNoRoute => !IsFound && (Text.Length == 0 || Error.Code == ApiErrorCode.UnknownRoute);

    /// <summary>Turns a 404 into an error, telling a missing object from a route that an older server lacks.</summary>
    public ApiResponse Found(string feature)
    {
        if (IsFound)
            return this;
        if (HasNoRoute)
            throw new CliException(CliExit.Failed, $"this server has no {feature}; upgrade it") { Status = 404 };
        throw new CliException(CliExit.Failed, TableView.Printable(Text)) { Status = 404 };
    }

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

    /// <summary>The body as a record of the mesh API. JSON output prints <see cref="Json"/>, which keeps a newer server's fields.</summary>
    public T Read<T>(JsonTypeInfo<T> type)
    {
        try
        {
            return Json().Deserialize(type)!;
        }
        catch (JsonException e)
        {
            var place = TableView.Printable(e.Path ?? "$");
            throw new CliException(CliExit.Failed, $"unexpected response from the server: the value at {place} has the wrong type");
        }
    }

    /// <summary>An array, also where the server says null.</summary>
    public JsonArray Array() => Json() as JsonArray
        ?? throw new CliException(CliExit.Failed, "unexpected response from the server: expected a JSON array");

    public JsonObject Object() => Json() as JsonObject
        ?? throw new CliException(CliExit.Failed, "unexpected response from the server: expected a JSON object");
}

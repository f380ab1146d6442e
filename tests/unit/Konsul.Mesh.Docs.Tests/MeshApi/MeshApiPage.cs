using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Contracts.Errors;
using Konsul.Mesh.Contracts.Routes;
using static Konsul.Mesh.Docs.Tests.ReferencePage;

namespace Konsul.Mesh.Docs.Tests.MeshApi;

/// <summary>Writes the contract as the Markdown blocks of docs/reference/mesh-api.md.</summary>
internal static class MeshApiPage
{
    private const string Introduction = """
        # Mesh API

        The routes under `/v1/mesh` give programs what `konsulctl` and the web UI show: diagnosis, live traffic, history and rollouts. They
        are served beside [Consul's routes](consul-compatibility.md), on the same ports and with the same tokens. To generate a client, use
        the [OpenAPI document](mesh-api.json).

        ```sh
        curl -H "X-Consul-Token: $KONSUL_TOKEN" 'http://127.0.0.1:8500/v1/mesh/explain?source=web&destination=api&pretty'
        ```

        A later release may add fields, and words to a field's list of values, so a client must tolerate both. An older server leaves out
        the fields that it does not know. Every route also takes these parameters:
        """;

    private const string Errors = $"""
        ## Errors

        The body of an error is a sentence for people. A program should read the header `{ApiErrorHeaders.Code}` instead.
        An error without a specific code has the general one of its status, and a later release may give it a specific one.
        """;

    public static IEnumerable<string> Blocks() =>
    [
        Introduction,
        Parameters(CommonParameters.All),
        Errors,
        Table(["Code", "Meaning"], Contract.ErrorCodes.Select(error => new[] { Code(error.Code), error.Meaning })),
        .. Contract.Areas.SelectMany(Area),
        "## Objects",
        .. Contract.Records.SelectMany(Record),
    ];

    private static IEnumerable<string> Area(Contract.Area area) =>
        [$"## {area.Name} routes", Contract.Comments.Summary(area.Class), .. area.Routes.SelectMany(Route)];

    private static IEnumerable<string> Route(MeshRoute route)
    {
        yield return $"### `{route.Method} {route.Path}`";
        yield return $"{route.Summary} {route.Permission}";
        if (route.Parameters.Count > 0)
            yield return Parameters(route.Parameters);
        if (route.Request is { } request)
            yield return $"Request: {TypeName(request.Type)}.";
        var stream = route.LastLine is { } last ? $" on each line, and {TypeName(last.Type)} on the last" : "";
        yield return $"Response: {TypeName(route.Response.Type)}{stream}.";
    }

    private static string Parameters(IEnumerable<RouteParameter> parameters) =>
        Table(["Parameter", "Use", "Description"], parameters.Select(p => new[] { Code(p.Name), UseOf(p), p.Description }));

    private static string UseOf(RouteParameter parameter) => parameter switch
    {
        { IsRequired: true } => "required",
        { IsFlag: true } => "flag",
        _ => "optional",
    };

    private static IEnumerable<string> Record(Type record) =>
    [
        $"### {record.Name}",
        Contract.Comments.Summary(record),
        Table(["Field", "Type", "Description"], Contract.FieldsOf(record).Select(f => new[] { Code(f.Name), TypeOf(f), f.Description })),
    ];

    private static string TypeOf(Contract.Field field)
    {
        var type = TypeName(field.Type);
        if (field.AllowedValues.Count > 0)
            type += $": {Code(field.AllowedValues)}";
        if (field.IsOptional)
            return $"{type}; optional";
        return field.IsNullable ? $"{type}, or null" : type;
    }

    private static string TypeName(Type type)
    {
        if (Nullable.GetUnderlyingType(type) is { } value)
            return $"{TypeName(value)} or null";
        if (Contract.IsRecord(type))
            return $"[{type.Name}](#{type.Name.ToLowerInvariant()})";
        if (type == typeof(JsonObject))
            return "object";
        if (type == typeof(byte[]))
            return "a gzip file";
        if (type == typeof(DateTimeOffset))
            return "RFC 3339 time";

        var info = Contract.TypeInfoOf(type);
        return (info.Kind, Type.GetTypeCode(type)) switch
        {
            (JsonTypeInfoKind.Enumerable, _) => $"list of {TypeName(info.ElementType!)}",
            (JsonTypeInfoKind.Dictionary, _) => $"map of {TypeName(info.ElementType!)}",
            (_, TypeCode.String) => "string",
            (_, TypeCode.Boolean) => "boolean",
            (_, TypeCode.Double) => "number",
            _ => "integer",
        };
    }
}

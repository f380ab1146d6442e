using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Contracts.Errors;
using Konsul.Mesh.Contracts.Routes;

namespace Konsul.Mesh.Docs.Tests.MeshApi;

/// <summary>Writes the contract as OpenAPI 3.1. The web UI's types are generated from this document.</summary>
internal static class OpenApiDocument
{
    private static readonly JsonSerializerOptions Format = new()
    {
        WriteIndented = true,
        NewLine = "\n",
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    public static string Generate()
    {
        var document = new JsonObject
        {
            ["openapi"] = "3.1.0",
            ["info"] = new JsonObject
            {
                ["title"] = "Konsul Mesh API",
                ["description"] = "The routes under /v1/mesh. A later release may add fields, and values to an enumeration.",
                ["version"] = "1",
            },
            ["servers"] = new JsonArray(new JsonObject { ["url"] = "http://127.0.0.1:8500" }),

            // The empty requirement stands for a cluster without ACLs.
            ["security"] = new JsonArray(new JsonObject { ["token"] = new JsonArray() }, new JsonObject()),
            ["tags"] = ArrayOf(Contract.Areas.Select(Tag)),
            ["paths"] = Paths(),
            ["components"] = Components(),
        };
        return document.ToJsonString(Format) + "\n";
    }

    private static JsonObject Tag(Contract.Area area) =>
        new() { ["name"] = area.Name, ["description"] = Contract.Comments.Summary(area.Class) };

    private static JsonObject Paths()
    {
        var paths = new JsonObject();
        foreach (var area in Contract.Areas)
        {
            foreach (var route in area.Routes)
            {
                var methods = paths[route.Path] ??= new JsonObject();
                methods[route.Method.ToLowerInvariant()] = Operation(area, route);
            }
        }

        return paths;
    }

    private static JsonObject Operation(Contract.Area area, MeshRoute route)
    {
        var own = route.Parameters.Select(parameter => Parameter(parameter, route.Path));
        var common = CommonParameters.All
            .Where(parameter => route.TakesNamespace || parameter.Name != "ns")
            .Select(parameter => Reference("parameters", parameter.Name));
        var operation = new JsonObject
        {
            ["operationId"] = route.OperationId,
            ["tags"] = new JsonArray(area.Name),
            ["summary"] = route.Summary.Split(". ")[0].TrimEnd('.'),
            ["description"] = $"{route.Summary}\n\n{route.Permission}",
            ["parameters"] = ArrayOf(own.Concat(common)),
        };
        if (route.Request is { } request)
        {
            var content = Content("application/json", Schema(request.Type));
            operation["requestBody"] = new JsonObject { ["required"] = true, ["content"] = content };
        }

        operation["responses"] = new JsonObject { ["200"] = Success(route), ["default"] = Reference("responses", "Error") };
        return operation;
    }

    private static JsonObject Success(MeshRoute route)
    {
        if (route.Response.Type == typeof(byte[]))
        {
            var file = new JsonObject { ["type"] = "string", ["format"] = "binary" };
            return new JsonObject { ["description"] = "The file.", ["content"] = Content("application/x-gzip", file) };
        }

        var schema = Schema(route.Response.Type);
        if (route.LastLine is not { } last)
            return new JsonObject { ["description"] = "The request succeeded.", ["content"] = Content("application/json", schema) };

        var line = new JsonObject { ["oneOf"] = new JsonArray(schema, Schema(last.Type)) };
        return new JsonObject { ["description"] = "One object on each line.", ["content"] = Content("application/x-ndjson", line) };
    }

    private static JsonObject Parameter(RouteParameter parameter, string path = "")
    {
        var isInPath = path.Contains($"{{{parameter.Name}}}", StringComparison.Ordinal);
        return new JsonObject
        {
            ["name"] = parameter.Name,
            ["in"] = isInPath ? "path" : "query",
            ["description"] = parameter.Description,
            ["required"] = isInPath || parameter.IsRequired,
            ["schema"] = ParameterSchema(parameter),
        };
    }

    private static JsonObject ParameterSchema(RouteParameter parameter) => parameter switch
    {
        // A flag counts whatever its value, so a generated client must not be able to send false.
        { IsFlag: true } => new JsonObject { ["type"] = "boolean", ["enum"] = new JsonArray(true) },
        { IsInteger: true } => ScalarSchema(typeof(long)),
        { IsRepeatable: true } => new JsonObject { ["type"] = "array", ["items"] = ScalarSchema(typeof(string)) },
        { Values.Count: > 0 } => new JsonObject { ["type"] = "string", ["enum"] = ArrayOf(parameter.Values.Select(v => (JsonNode)v)) },
        _ => ScalarSchema(typeof(string)),
    };

    private static JsonObject Components()
    {
        var schemas = ObjectOf(Contract.Records, record => record.Name, RecordSchema);
        schemas["ErrorCode"] = new JsonObject
        {
            ["description"] = Contract.Comments.Summary(typeof(ApiErrorCode)),
            ["type"] = "string",
            ["enum"] = ArrayOf(Contract.ErrorCodes.Select(error => (JsonNode)error.Code)),
        };
        var error = new JsonObject
        {
            ["description"] = "The request failed. The body says why, for people.",
            ["headers"] = new JsonObject { [ApiErrorHeaders.Code] = new JsonObject { ["schema"] = Reference("schemas", "ErrorCode") } },
            ["content"] = new JsonObject { ["text/plain"] = new JsonObject { ["schema"] = new JsonObject { ["type"] = "string" } } },
        };
        var token = new JsonObject { ["type"] = "apiKey", ["in"] = "header", ["name"] = "X-Consul-Token" };
        return new JsonObject
        {
            ["securitySchemes"] = new JsonObject { ["token"] = token },
            ["parameters"] = ObjectOf(CommonParameters.All, parameter => parameter.Name, parameter => Parameter(parameter)),
            ["responses"] = new JsonObject { ["Error"] = error },
            ["schemas"] = schemas,
        };
    }

    private static JsonObject RecordSchema(Type record)
    {
        var fields = Contract.FieldsOf(record).ToList();
        return new JsonObject
        {
            ["description"] = Contract.Comments.Summary(record),
            ["type"] = "object",
            ["properties"] = ObjectOf(fields, field => field.Name, FieldSchema),
            ["required"] = ArrayOf(fields.Where(field => !field.IsOptional).Select(field => (JsonNode)field.Name)),
        };
    }

    private static JsonObject FieldSchema(Contract.Field field)
    {
        var schema = Schema(field.Type);
        if (field.AllowedValues.Count > 0)
            (schema["items"] ?? schema)["enum"] = ArrayOf(field.AllowedValues.Select(value => (JsonNode)value));
        if (field.IsNullable)
            schema = new JsonObject { ["anyOf"] = new JsonArray(schema, new JsonObject { ["type"] = "null" }) };
        schema.Insert(0, "description", field.Description);
        return schema;
    }

    private static JsonObject Schema(Type type)
    {
        if (Nullable.GetUnderlyingType(type) is { } value)
            return new JsonObject { ["anyOf"] = new JsonArray(Schema(value), new JsonObject { ["type"] = "null" }) };
        if (Contract.IsRecord(type))
            return Reference("schemas", type.Name);
        if (type == typeof(JsonObject))
            return new JsonObject { ["type"] = "object", ["additionalProperties"] = true };
        if (type == typeof(DateTimeOffset))
            return new JsonObject { ["type"] = "string", ["format"] = "date-time" };

        var info = Contract.TypeInfoOf(type);
        return info.Kind switch
        {
            JsonTypeInfoKind.Enumerable => new JsonObject { ["type"] = "array", ["items"] = Schema(info.ElementType!) },
            JsonTypeInfoKind.Dictionary => new JsonObject { ["type"] = "object", ["additionalProperties"] = Schema(info.ElementType!) },
            _ => ScalarSchema(type),
        };
    }

    private static JsonObject ScalarSchema(Type type) => Type.GetTypeCode(type) switch
    {
        TypeCode.String => new JsonObject { ["type"] = "string" },
        TypeCode.Boolean => new JsonObject { ["type"] = "boolean" },
        TypeCode.Double => new JsonObject { ["type"] = "number", ["format"] = "double" },
        TypeCode.Int32 => new JsonObject { ["type"] = "integer", ["format"] = "int32" },
        TypeCode.UInt32 or TypeCode.Int64 or TypeCode.UInt64 => new JsonObject { ["type"] = "integer", ["format"] = "int64" },
        _ => throw new NotSupportedException($"The contract uses {type}, which has no schema yet."),
    };

    private static JsonObject Content(string mediaType, JsonObject schema) =>
        new() { [mediaType] = new JsonObject { ["schema"] = schema } };

    private static JsonObject Reference(string section, string name) => new() { ["$ref"] = $"#/components/{section}/{name}" };

    private static JsonArray ArrayOf(IEnumerable<JsonNode> items) => [.. items];

    private static JsonObject ObjectOf<T>(IEnumerable<T> items, Func<T, string> name, Func<T, JsonNode> value) =>
        new(items.Select(item => KeyValuePair.Create(name(item), (JsonNode?)value(item))));
}

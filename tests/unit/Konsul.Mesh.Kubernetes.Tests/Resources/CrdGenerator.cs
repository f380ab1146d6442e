using System.Collections.Immutable;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.RegularExpressions;
using Konsul.Mesh.Kubernetes.Resources;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.ConfigFiles;

namespace Konsul.Mesh.Kubernetes.Tests.Resources;

/// <summary>Writes a kind's CRD from its Model type. Enums are found by asking the Model's reader what it accepts.</summary>
internal sealed partial class CrdGenerator(ResourceKind kind)
{
    private const string Text = "{type: string}";

    /// <summary>Written by the servers or the controller.</summary>
    private static readonly string[] Hidden =
    [
        "ConfigEntry.Name", "ConfigEntry.Meta", "ConfigEntry.CreateIndex", "ConfigEntry.ModifyIndex", "SourceIntention.Precedence",
        "SourceIntention.Type", "SourceIntention.LegacyId", "SourceIntention.LegacyMeta", "SourceIntention.LegacyCreateTime",
        "SourceIntention.LegacyUpdateTime",
    ];

    /// <summary>Fields of consul-k8s that must be refused by name. The API server would drop them if the schema lacked them.</summary>
    private static readonly Dictionary<Type, string[]> Tenancy = new()
    {
        [typeof(SourceIntention)] = ["samenessGroup"],
        [typeof(ResolverRedirect)] = ["samenessGroup"],
        [typeof(ResolverFailover)] = ["samenessGroup"],
        [typeof(ServiceConsumer)] = ["partition", "samenessGroup"],
        [typeof(UpstreamSettings)] = ["peer"],
    };

    private readonly CrdText.Kind _text = CrdText.Kinds[kind.Name];

    public string Generate()
    {
        var type = typeof(ConfigEntry).Assembly.GetTypes()
            .Single(t => t.IsSubclassOf(typeof(ConfigEntry)) && Equals(t.GetField("KindWord")?.GetValue(null), kind.EntryKind));
        List<string> spec = [];
        if (type == typeof(ServiceIntentions))
            spec.AddRange(Field("destination", ["type: object", "properties:", $"  name: {Text}", $"  namespace: {Text}"], true));
        else if (KubernetesResources.IsServiceKind(kind.EntryKind!))
            spec.AddRange([.. Field("name", ["type: string"], described: true), .. Field("namespace", ["type: string"], described: true)]);
        spec.AddRange(Fields(type, []));
        return $$"""
            # Generated from the config entry types by CrdTests. To update it, run the test with KONSUL_UPDATE_GOLDEN=1.
            apiVersion: apiextensions.k8s.io/v1
            kind: CustomResourceDefinition
            metadata:
              name: {{kind.Type}}
            spec:
              group: {{kind.Type.Group}}
              scope: Namespaced
              names:
                kind: {{kind.Name}}
                plural: {{kind.Type.Plural}}
                shortNames: [{{_text.ShortNames}}]
                categories: [konsul]
              versions:
                - name: {{kind.Type.Version}}
                  served: true
                  storage: true
                  subresources: {status: {{"{}"}}}
                  additionalPrinterColumns:
            {{Indented(8, Columns())}}
                  schema:
                    openAPIV3Schema:
                      description: {{_text.Description}}
                      type: object
                      properties:
                        spec:
                          type: object
                          properties:
            {{Indented(16, spec)}}
                        status:
                          type: object
                          default: {observedGeneration: -1}
                          properties:
                            observedGeneration: {type: integer, format: int64}
                            conditions:
                              description: Accepted means valid and the owner of its entry, Synced stored, and Ready also past any guard.
                              type: array
                              x-kubernetes-list-type: map
                              x-kubernetes-list-map-keys: [type]
                              items:
                                type: object
                                required: [type, status]
                                properties:
                                  type: {type: string}
                                  status: {type: string, enum: ["True", "False", Unknown]}
                                  reason: {type: string}
                                  message: {type: string}
                                  observedGeneration: {type: integer, format: int64}
                                  lastTransitionTime: {type: string, format: date-time}

            """;
    }

    private IEnumerable<string> Columns()
    {
        const string Synced = ".status.conditions[?(@.type==\"Synced\")]";
        if (_text.Column is var (name, path))
            yield return $"- {{name: {name}, type: string, jsonPath: {path}}}";
        yield return $"- {{name: Synced, type: string, jsonPath: '{Synced}.status'}}";
        yield return $"- {{name: Reason, type: string, jsonPath: '{Synced}.reason'}}";
        yield return "- {name: Guard, type: string, jsonPath: '.status.conditions[?(@.type==\"Guarded\")].reason'}";
        if (kind.EntryKind == ServiceIntentions.KindWord)
            yield return "- {name: Warning, type: string, jsonPath: '.status.conditions[?(@.type==\"IdentityMatches\")].reason'}";
        yield return $"- {{name: Message, type: string, priority: 1, jsonPath: '{Synced}.message'}}";
        yield return "- {name: Age, type: date, jsonPath: .metadata.creationTimestamp}";
    }

    /// <param name="type">A record.</param>
    /// <param name="path">Its place in the entry, where "0" is a list's item and "*" a map's value.</param>
    private IEnumerable<string> Fields(Type type, string[] path)
    {
        var fields = type.GetProperties()
            .Where(p => p.CanWrite && !p.IsDefined(typeof(JsonIgnoreAttribute)) && !Hidden.Contains($"{p.DeclaringType!.Name}.{p.Name}"))
            .OrderBy(p => p.MetadataToken)
            .Select(p => (Name: p.GetCustomAttribute<JsonPropertyNameAttribute>()?.Name ?? p.Name, Type: p.PropertyType))
            .SelectMany(p => Field(JsonNamingPolicy.CamelCase.ConvertName(p.Name), Schema(p.Type, [.. path, p.Name]), path.Length == 0));
        var isReference = path.Length > 0 && EntryNamespaces.QualifiedField(type) is not null;
        string[] extra = [.. isReference ? ["namespace", "partition"] : Array.Empty<string>(), .. Tenancy.GetValueOrDefault(type, [])];
        return fields.Concat(extra.Select(name => $"{name}: {Text}"));
    }

    private IEnumerable<string> Field(string name, List<string> schema, bool described = false) =>
        described ? [$"{name}:", $"  description: {CrdText.Field(kind.Name, name)}", .. schema.Select(line => $"  {line}")]
        : schema.Exists(line => line.EndsWith(':')) ? [$"{name}:", .. schema.Select(line => $"  {line}")]
        : [$"{name}: {{{string.Join(", ", schema)}}}"];

    private List<string> Schema(Type type, string[] path)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        var generic = type.IsGenericType ? type.GetGenericTypeDefinition() : null;
        var element = type.GenericTypeArguments.LastOrDefault();
        return path is [nameof(ServiceDefaults.ConcurrencyLimit)] ? ["x-kubernetes-int-or-string: true"]
            : type == typeof(string) ? ["type: string", .. Enum(path)]
            : type == typeof(TimeSpan) ? ["type: string"]
            : type == typeof(bool) ? ["type: boolean"]
            : type == typeof(double) ? ["type: number"]
            : type.IsPrimitive ? ["type: integer"]
            : element == typeof(JsonElement) ? ["type: object", "x-kubernetes-preserve-unknown-fields: true"]
            : generic == typeof(ImmutableArray<>) ? ["type: array", .. Field("items", Schema(element!, [.. path, "0"]))]
            : generic is not null ? ["type: object", .. Field("additionalProperties", Schema(element!, [.. path, "*"]))]
            : ["type: object", "properties:", .. Fields(type, path).Select(line => $"  {line}")];
    }

    /// <summary>An empty string means the default, as in consul-k8s.</summary>
    private IEnumerable<string> Enum(string[] path) => _text.Samples.Prepend("{}")
        .Select(sample => Reject(sample, path, "?")?.Message ?? "")
        .Select(message => path[^1] == "Action" && message.EndsWith("'allow' or 'deny'", StringComparison.Ordinal)
            ? "allow, deny"
            : OneOf().Match(message).Groups[1].Value)
        .Where(values => values.Length > 0)
        .Select(values => $"enum: [{values}, \"\"]")
        .Take(1);

    private ConfigEntryException? Reject(string sample, string[] path, string value)
    {
        var entry = Set(JsonNode.Parse(sample), path, value);
        entry["Kind"] = kind.EntryKind;
        entry["Name"] = kind.Name is "Mesh" or "ProxyDefaults" or "ExportedServices" ? "" : "api";
        return (ConfigEntryException?)Record.Exception(() => ConfigEntryReader.Read(JsonSerializer.SerializeToUtf8Bytes(entry)));
    }

    private static JsonNode Set(JsonNode? node, string[] path, string value)
    {
        if (path is not [var first, .. var rest])
            return value;
        if (first == "0")
            return new JsonArray(Set(node?[0], rest, value));
        var copy = node?.DeepClone() ?? new JsonObject();
        copy[first] = Set(copy[first], rest, value);
        return copy;
    }

    private static string Indented(int spaces, IEnumerable<string> lines) =>
        string.Join('\n', lines.Select(line => new string(' ', spaces) + line));

    [GeneratedRegex("""must be one of (.+), got "\?"$""")]
    private static partial Regex OneOf();
}

using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigFiles;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Kubernetes.Resources;

/// <summary>One generation of a resource, validated by itself. Admission and the reconciler both use it, so they agree.</summary>
internal sealed partial class ParsedResource
{
    private readonly JsonObject? _spec;
    private (RouteSpec?, Problem?)? _forGateway;

    public ParsedResource(ResourceId id, JsonObject? spec, string releaseNamespace)
    {
        (Id, _spec) = (id, spec);
        GatewayParents = RouteSpec.GatewayParents(id.Namespace, spec);
        try
        {
            if (id.Kind.EntryKind is not null)
                Entry = ReadEntry(spec ?? [], releaseNamespace);
            else if (!id.Kind.RoutesConnections && (Parents = RouteSpec.ServiceParents(spec)).Count > 0)
                Route = RouteParser.Parse(id.Kind == ResourceKind.GrpcRoute, id.Namespace, spec);
        }
        catch (SpecException e)
        {
            Problem = e.Problem;
        }
        catch (ConfigEntryException e)
        {
            Problem = new("Invalid", Describe(e, spec ?? []));
        }
        catch (ConfigFileException e)
        {
            Problem = new("Invalid", e.Reason);
        }
    }

    /// <summary>Oldest first, then by name.</summary>
    public static Comparer<ParsedResource> ByAge { get; } = Comparer<ParsedResource>.Create(
        (a, b) => a.Created != b.Created ? a.Created.CompareTo(b.Created) : string.CompareOrdinal(a.Name, b.Name));

    public ResourceId Id { get; }

    /// <summary>KIND NAMESPACE/NAME, as in messages and in an entry's Meta.</summary>
    public string Name => field ??= Id.ToString();

    /// <summary>Stands for <see cref="Name"/> where many must fit in one Meta value.</summary>
    public string Digest => field ??= Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(Name)), 0, 4);

    public string? Uid { get; init; }

    public long? Generation { get; init; }

    /// <summary>Higher for a generation that the controller saw later.</summary>
    public long Sequence { get; init; }

    public string RevisionName => RevisionNames.Of(Name, Generation);

    public DateTime Created { get; init; }

    public Problem? Problem { get; }

    public ConfigEntry? Entry { get; }

    public RouteSpec? Route { get; }

    /// <summary>A route's references to Services, as written.</summary>
    public IReadOnlyList<JsonObject> Parents { get; } = [];

    /// <inheritdoc cref="RouteSpec.GatewayParents"/>
    public IReadOnlyList<(JsonObject Json, RouteSpec.Parent Parent)> GatewayParents { get; }

    /// <summary>The route as a Gateway takes it, or why none does. Routes of other controllers are never parsed.</summary>
    public (RouteSpec? Route, Problem? Problem) ForGateway()
    {
        try
        {
            return _forGateway ??= (ParseForGateway(), null);
        }
        catch (SpecException e)
        {
            return _forGateway ??= (null, e.Problem);
        }
    }

    private RouteSpec ParseForGateway() => Id.Kind.RoutesConnections
        ? RouteParser.ParseForConnections(Id.Namespace, _spec)
        : RouteParser.ParseForGateway(Id.Kind == ResourceKind.GrpcRoute, Id.Namespace, _spec);

    private ConfigEntry ReadEntry(JsonObject spec, string releaseNamespace)
    {
        var kind = Id.Kind.EntryKind!;
        var isRelease = Id.Namespace == releaseNamespace;
        if (!isRelease && !KubernetesResources.IsServiceKind(kind))
        {
            throw new SpecException(
                "metadata.namespace", $"{Id.Kind.Name} affects the whole mesh and must be in namespace {releaseNamespace}", "NotPermitted");
        }

        var resource = new JsonObject
        {
            ["apiVersion"] = KubernetesResources.ApiVersion,
            ["kind"] = Id.Kind.Name,
            ["metadata"] = new JsonObject { ["name"] = Id.Name, ["namespace"] = Id.Namespace },
            ["spec"] = spec.DeepClone(),
        };
        var document = KubernetesResources.ToEntry(JsonFileParser.Parse(resource.ToJsonString(), lenient: false));
        var entry = ConfigEntryReader.ReadNew(
            JsonSerializer.SerializeToUtf8Bytes(document.ToJson((json, name, value) => json[name] = value)));
        return isRelease ? entry
            : QualifiedName.NamespaceOf(entry.Name) != Id.Namespace ? throw Forbidden("Namespace", "another namespace")
            : ServiceFacts.ReservedNames.Contains(entry.Name) ? throw Forbidden("Name", entry.Name)
            : entry;

        SpecException Forbidden(string path, string what) =>
            new(Field(path, spec), $"only resources in namespace {releaseNamespace} may configure {what}", "NotPermitted");
    }

    /// <summary>The error with its field spelled as in the resource.</summary>
    private string Describe(ConfigEntryException error, JsonObject spec)
    {
        if (error.Path.Length == 0)
            return $"spec: {error.Message}";
        var (field, root) = (Field(error.Path, spec), error.Path.Split('.', '[')[0]);
        var message = EntryPath().Replace(error.Message, path => path.Groups[1].Value == root ? Field(path.Value, spec) : path.Value);
        return message.Contains(field, StringComparison.Ordinal) ? message : $"{field}: {message}";
    }

    private string Field(string path, JsonObject spec)
    {
        if (path is "Name" or "Namespace" && Id.Kind.EntryKind == ServiceIntentions.KindWord)
            return $"spec.destination.{path.ToLowerInvariant()}";
        if (path == "Name" && spec["name"] is null)
            return "metadata.name";

        // A name that the spec has in this spelling is a map key.
        var json = spec.ToJsonString();
        return "spec." + Member().Replace(path, name => json.Contains($"\"{name.Value}\":", StringComparison.Ordinal)
            ? name.Value
            : JsonNamingPolicy.CamelCase.ConvertName(name.Value));
    }

    [GeneratedRegex("""\b(\w+)(?:\.[\w-]+|\[(?:\d+|"[^"]*")\])*""")]
    private static partial Regex EntryPath();

    [GeneratedRegex(@"(?<=\A|\.)[\w-]+")]
    private static partial Regex Member();
}

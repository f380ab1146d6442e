using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.ConfigFiles;

/// <summary>Converts konsul.io and consul-k8s resources to config entries. A resource's spec has the fields of its entry.</summary>
public static class KubernetesResources
{
    public const string ApiVersion = "konsul.io/v1alpha1";

    private const string ConsulApiVersion = "consul.hashicorp.com/v1alpha1";

    private static readonly string[] ResourceFields = ["apiVersion", "kind", "metadata", "spec", "status"];

    private static readonly string[] MetadataFields =
    [
        "name", "namespace", "labels", "annotations", "finalizers", "uid", "resourceVersion", "generation", "generateName", "selfLink",
        "creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds", "ownerReferences", "managedFields",
    ];

    /// <summary>Whether a konsul.io resource for this kind of entry configures a service in its Kubernetes namespace.</summary>
    public static bool IsServiceKind(string kind) => kind is ServiceDefaults.KindWord or ServiceIntentions.KindWord or RateLimit.KindWord
        or ServiceRouter.KindWord or ServiceSplitter.KindWord or ServiceResolver.KindWord;

    /// <summary>The items of a top-level list or of a <c>List</c> as kubectl prints it; otherwise the document itself.</summary>
    public static IEnumerable<ConfigNode> Flatten(ConfigNode document) =>
        document.Items is { } items ? items.SelectMany(Flatten)
        : document.Find("kind")?.Text?.EndsWith("List", StringComparison.Ordinal) == true
            && document.Find("items") is { Items: not null } list ? Flatten(list)
        : [document];

    /// <summary>The kind of a resource that is unrelated to Consul, such as a Deployment; otherwise null.</summary>
    public static string? ForeignKind(ConfigNode document) =>
        document.Find("apiVersion")?.Text is { } version && !version.Contains("consul", StringComparison.OrdinalIgnoreCase)
        && document.Find("kind")?.Text is { } kind && EntryKind(kind) is null
            ? kind
            : null;

    /// <summary>Returns a document without <c>apiVersion</c> unchanged.</summary>
    /// <exception cref="ConfigFileException">The resource is malformed or has no equivalent.</exception>
    public static ConfigNode ToEntry(ConfigNode resource)
    {
        if (resource.Find("apiVersion") is not { } version)
            return resource;
        if (version.Text is not (ApiVersion or ConsulApiVersion))
            throw new ConfigFileException(version.Line, $"apiVersion must be {ConsulApiVersion} or {ApiVersion}");
        RejectUnknown(resource, "", ResourceFields);
        var kindNode = resource.Find("kind")!;
        var kind = EntryKind(kindNode.Text ?? "")
            ?? throw new ConfigFileException(kindNode.Line, $"resource kind {DisplayText.Of(kindNode.Text ?? "")} is not supported");
        var metadata = Child(resource, "metadata");
        RejectUnknown(metadata, "metadata.", MetadataFields);
        var spec = Child(resource, "spec");
        List<(string Name, ConfigNode Value)> fields = [("Kind", ConfigNode.String(kindNode.Line, kind)), .. spec.Members!];
        if (spec.Find("kind") is { } nested)
            throw new ConfigFileException(nested.Line, "unknown field \"spec.kind\"");
        if (kind == ServiceIntentions.KindWord)
        {
            var destination = Child(spec, "destination");
            RejectUnknown(destination, "spec.destination.", ["name", "namespace"]);
            fields.RemoveAll(f => f.Name == "destination");
            fields.Add(("Name", NameOf(destination, "spec.destination")));
            fields.AddRange(destination.Members!.Where(m => m.Name == "namespace"));
        }
        else if (version.Text != ApiVersion || spec.Find("name") is null)
        {
            fields.Add(("Name", NameOf(metadata, "metadata")));
        }

        if (version.Text == ApiVersion && IsServiceKind(kind) && metadata.Find("namespace") is { IsNull: false } ns)
        {
            fields.RemoveAll(f => f.Name == "namespace" && string.IsNullOrEmpty(f.Value.Text));
            if (!fields.Exists(f => f.Name == "namespace"))
                fields.Add(("namespace", ns));
        }

        return resource with { Members = fields };
    }

    /// <summary>The kind of entry for a kind of resource, or null.</summary>
    public static string? EntryKind(string resourceKind) => ConfigEntryReader.AuthoredKinds.FirstOrDefault(
        kind => string.Equals(Unhyphenated(kind), Unhyphenated(resourceKind), StringComparison.OrdinalIgnoreCase));

    private static string Unhyphenated(string kind) => kind.Replace("-", "", StringComparison.Ordinal);

    private static ConfigNode Child(ConfigNode parent, string name) => parent.Find(name) switch
    {
        null or { IsNull: true } => new ConfigNode(parent.Line) { Members = [] },
        { Members: not null } child => child,
        var other => throw new ConfigFileException(other.Line, $"field \"{name}\" must be an object"),
    };

    private static ConfigNode NameOf(ConfigNode parent, string path) =>
        parent.Find("name") is { IsNull: false } name ? name : throw new ConfigFileException(parent.Line, $"{path}.name is required");

    private static void RejectUnknown(ConfigNode node, string prefix, string[] known)
    {
        if (node.Members!.FirstOrDefault(m => !known.Contains(m.Name)) is ({ } name, var value))
            throw new ConfigFileException(value.Line, $"unknown field \"{prefix}{DisplayText.Of(name)}\"");
    }
}

using System.Text.Json.Serialization;
using Konsul.Mesh.Model;

namespace Konsul.Mesh.Kubernetes.Catalog;

/// <summary>A node, service instance or check in the JSON shape of the HTTP API, with only the fields that the controller sets.</summary>
internal abstract record CatalogRecord
{
    [JsonIgnore]
    internal abstract RecordKey Key { get; }
}

/// <summary>Identifies a record within its node.</summary>
/// <param name="Kind">The subject of a transaction's operation: Node, Service or Check.</param>
/// <param name="Namespace">Empty for the node.</param>
/// <param name="Id">Empty for the node.</param>
internal readonly record struct RecordKey(string Kind, string Namespace, string Id)
{
    public static RecordKey Node { get; } = new("Node", "", "");
}

internal sealed record CatalogNode(string Node, string Address) : CatalogRecord
{
    public SortedDictionary<string, string> TaggedAddresses { get; init => field = value ?? []; } = [];

    public SortedDictionary<string, string> Meta { get; init => field = value ?? []; } = [];

    internal override RecordKey Key => RecordKey.Node;
}

internal sealed record CatalogService(string ID, string Service, string Namespace = Names.DefaultNamespace) : CatalogRecord
{
    public string? Kind { get; init; }

    public int Port { get; init; }

    public IReadOnlyList<string> Tags { get; init => field = value ?? []; } = [];

    public SortedDictionary<string, string> Meta { get; init => field = value ?? []; } = [];

    /// <summary>The server shows an empty one for a plain instance.</summary>
    public CatalogProxy? Proxy { get; init => field = value?.DestinationServiceName is null ? null : value; }

    internal override RecordKey Key => new("Service", Namespace, ID);

    public static string ProxyName(string service) => $"{service}-sidecar-proxy";
}

internal sealed record CatalogProxy(string? DestinationServiceName, string? DestinationServiceID)
{
    public string? Mode { get; init; }

    public string? LocalServiceAddress { get; init; }

    public int LocalServicePort { get; init; }

    public CatalogProxyConfig? Config { get; init; }

    public IReadOnlyList<CatalogUpstream> Upstreams { get; init => field = value ?? []; } = [];
}

internal sealed record CatalogProxyConfig(
    [property: JsonPropertyName("bind_address")] string? BindAddress, [property: JsonPropertyName("protocol")] string? Protocol);

internal sealed record CatalogUpstream(
    string DestinationName, int LocalBindPort, string DestinationNamespace = Names.DefaultNamespace, string Datacenter = "")
{
    public string? DestinationPeer { get; init => field = value is "" ? null : value; }
}

internal sealed record CatalogCheck(
    string Node, string CheckID, string Name, string ServiceID, string Status, string Output, string Namespace = Names.DefaultNamespace)
    : CatalogRecord
{
    internal override RecordKey Key => new("Check", Namespace, CheckID);

    /// <param name="problem">Null for a healthy instance.</param>
    public static CatalogCheck Readiness(string node, RecordKey instance, string? problem) => new(
        node, $"service:{instance.Id}", "Kubernetes readiness", instance.Id, problem is null ? "passing" : "critical",
        problem ?? "The pod is ready", instance.Namespace);
}

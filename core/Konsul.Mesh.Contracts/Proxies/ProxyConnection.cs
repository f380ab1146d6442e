using System.Text.Json.Serialization;

namespace Konsul.Mesh.Contracts.Proxies;

/// <summary>A proxy's discovery stream to one of the servers. A stream that broke may be listed beside the one that followed it.</summary>
public sealed record ProxyConnection
{
    /// <summary>This is the proxy's service ID in the catalog.</summary>
    [JsonPropertyName("ProxyID")]
    public string ProxyId { get; set; } = "";

    /// <summary>This is the proxy's node in the catalog.</summary>
    public string Node { get; set; } = "";

    /// <summary>The proxy stands for this service. It is empty while the server awaits the registration.</summary>
    public string Service { get; set; } = "";

    /// <summary>The proxy reports this version. It is empty if the proxy or its server is too old to tell.</summary>
    public string Version { get; set; } = "";

    /// <summary>The proxy supports these optional features of the discovery protocol.</summary>
    public IReadOnlyList<string> Features { get; set; } = [];

    /// <summary>The stream began at this time.</summary>
    public DateTimeOffset ConnectedSince { get; set; }

    /// <summary>This is the state of each type of resource on the stream.</summary>
    public IReadOnlyList<ResourceSync> Resources { get; set; } = [];
}

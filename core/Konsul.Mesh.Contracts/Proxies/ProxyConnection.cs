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

    /// <summary>The proxy reports this version. It is empty if the proxy sends none.</summary>
    public string Version { get; set; } = "";

    /// <summary>The proxy supports these optional features of the discovery protocol.</summary>
    public IReadOnlyList<string> Features { get; set; } = [];

    /// <summary>The proxy's admin API listens here, on its own host. It is empty if the proxy does not tell.</summary>
    public string AdminAddress { get; set; } = "";

    /// <summary>The proxy serves its metrics on this address of its own host. It is empty if the proxy does not tell.</summary>
    public string MetricsAddress { get; set; } = "";

    /// <summary>The proxy uses the token with this accessor ID. It is empty without ACLs, and without `acl:read`.</summary>
    public string TokenAccessor { get; set; } = "";

    /// <summary>The stream began at this time.</summary>
    public DateTimeOffset ConnectedSince { get; set; }

    /// <summary>
    /// The proxy has accepted every write up to this index that concerns it. It is 0 while an update is under way or rejected.
    /// </summary>
    public ulong? SyncedIndex { get; set; }

    /// <summary>
    /// The proxy is configured to call these services, but its token may read none of their instances. A name that the request's own token
    /// may not read is empty.
    /// </summary>
    public IReadOnlyList<string> UnreadableServices { get; set; } = [];

    /// <summary>This is the state of each type of resource on the stream.</summary>
    public IReadOnlyList<ResourceSync> Resources { get; set; } = [];
}

using System.Text.Json.Serialization;

namespace Konsul.Mesh.Contracts.Proxies;

/// <summary>A server or a proxy, in the format of the HTTP service discovery of Prometheus.</summary>
public sealed record ScrapeTarget
{
    /// <summary>This has the one address that serves the metrics.</summary>
    [JsonPropertyName("targets")]
    public IReadOnlyList<string> Targets { get; set; } = [];

    /// <summary>
    /// These are `job`, `instance`, `datacenter`, and `zone` where one is known. A server has the `__scheme__` https. For relabeling, a
    /// proxy also has `__meta_konsul_service` and `__meta_konsul_node`.
    /// </summary>
    [JsonPropertyName("labels")]
    public IReadOnlyDictionary<string, string> Labels { get; set; } = new Dictionary<string, string>();
}

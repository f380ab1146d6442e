using System.Text.Json.Serialization;

namespace Konsul.Mesh.Contracts.Proxies;

/// <summary>The rate limits that one proxy enforces.</summary>
public sealed record ProxyRateLimits
{
    /// <summary>This is the proxy's service ID in the catalog.</summary>
    [JsonPropertyName("ProxyID")]
    public string ProxyId { get; set; } = "";

    /// <summary>This is the proxy's node in the catalog.</summary>
    public string Node { get; set; } = "";

    /// <summary>This is `none`, `up` or `down`. It is `unknown` if the proxy did not answer in time, or is too old to.</summary>
    public string Redis { get; set; } = "";

    /// <summary>The last command to Redis took this long.</summary>
    public double RedisMilliseconds { get; set; }

    /// <summary>These are the proxy's limits.</summary>
    public IReadOnlyList<RateLimitCounts> Limits { get; set; } = [];
}

namespace Konsul.Mesh.Contracts.Proxies;

/// <summary>One rate limit on one proxy. The counts of requests are since the proxy's start.</summary>
public sealed record RateLimitCounts
{
    /// <summary>The limit protects this service.</summary>
    public string Service { get; set; } = "";

    /// <summary>This is the limit's name.</summary>
    public string Limit { get; set; } = "";

    /// <summary>This is the mode in effect, which may differ from the configured one.</summary>
    public string Mode { get; set; } = "";

    /// <summary>This is the sustained rate, in the limit's unit.</summary>
    public double PerSecond { get; set; }

    /// <summary>This many units may pass at once.</summary>
    public double Burst { get; set; }

    /// <summary>This many proxies share the limit.</summary>
    public int Instances { get; set; }

    /// <summary>The proxy knows this many keys.</summary>
    public int Keys { get; set; }

    /// <summary>This many requests were allowed.</summary>
    public long Allowed { get; set; }

    /// <summary>This many requests were rejected.</summary>
    public long Limited { get; set; }

    /// <summary>This many requests were allowed after a delay.</summary>
    public long Delayed { get; set; }

    /// <summary>This many requests were allowed although they exceeded the limit.</summary>
    public long Over { get; set; }

    /// <summary>This many requests were decided without Redis.</summary>
    public long Fallbacks { get; set; }

    /// <summary>These keys are limited now. The list is empty without `service:write`.</summary>
    public IReadOnlyList<RateLimitedKey> Top { get; set; } = [];
}

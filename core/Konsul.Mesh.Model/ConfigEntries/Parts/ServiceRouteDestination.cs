using System.Collections.Immutable;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>Where a route leads and how the request is treated on its way.</summary>
public sealed record ServiceRouteDestination
{
    /// <summary>Empty for the router's own.</summary>
    public string Service { get; init => field = value ?? ""; } = "";

    public string ServiceSubset { get; init => field = value ?? ""; } = "";

    /// <summary>Replaces the matched path or prefix.</summary>
    public string PrefixRewrite { get; init => field = value ?? ""; } = "";

    /// <summary>Zero for the resolver's or the default; negative never occurs.</summary>
    public TimeSpan RequestTimeout { get; init; }

    public TimeSpan IdleTimeout { get; init; }

    public int NumRetries { get; init; }

    public bool RetryOnConnectFailure { get; init; }

    /// <summary>Conditions such as 5xx, gateway-error, reset, connect-failure, retriable-4xx.</summary>
    public ImmutableArray<string> RetryOn { get; init => field = value.IsDefault ? [] : value; } = [];

    public ImmutableArray<int> RetryOnStatusCodes { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>
    /// Each attempt's timeout until the response starts; the request is then retried if allowed. Zero for none. Konsul extension.
    /// </summary>
    public TimeSpan PerTryTimeout { get; init; }

    /// <summary>The delay before a safe request is hedged to another instance; zero disables hedging. Konsul extension.</summary>
    public TimeSpan HedgeDelay { get; init; }

    public HeaderModifiers? RequestHeaders { get; init; }

    public HeaderModifiers? ResponseHeaders { get; init; }

    /// <summary>Replaces the whole path. Konsul extension.</summary>
    public string PathRewrite { get; init => field = value ?? ""; } = "";

    /// <summary>The minimum delay before a retry; zero for the proxy's default. Konsul extension.</summary>
    public TimeSpan RetryBackoff { get; init; }
}

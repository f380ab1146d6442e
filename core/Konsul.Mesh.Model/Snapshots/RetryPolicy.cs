using System.Collections.Immutable;

namespace Konsul.Mesh.Model.Snapshots;

/// <summary>When to retry a request on another instance. An attempt that sent nothing is always retried.</summary>
public sealed record RetryPolicy
{
    /// <summary>Retries only requests that were provably not sent.</summary>
    public static RetryPolicy Default { get; } = new();

    /// <summary>Further attempts after the first; 0 leaves it to <see cref="Default"/>.</summary>
    public int NumRetries { get; init; }

    /// <summary>Conditions by Consul's and Envoy's names: 5xx, gateway-error, reset, connect-failure, retriable-4xx, refused-stream, cancelled,
    /// deadline-exceeded, resource-exhausted, unavailable.</summary>
    public ImmutableArray<string> On { get; init; } = [];

    public ImmutableArray<int> OnStatusCodes { get; init; } = [];

    /// <summary>The timeout per attempt; zero leaves only the request timeout.</summary>
    public TimeSpan PerTryTimeout { get; init; }

    /// <summary>The delay before a safe request is hedged to another instance. Default zero: no hedging.</summary>
    public TimeSpan HedgeDelay { get; init; }

    /// <summary>The minimum delay before a retry; zero for the proxy's default.</summary>
    public TimeSpan Backoff { get; init; }
}

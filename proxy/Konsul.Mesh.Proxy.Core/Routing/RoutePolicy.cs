using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Resilience;

namespace Konsul.Mesh.Proxy.Core.Routing;

/// <summary>The timeouts and retry policy of one rule, compiled once and shared by its requests.</summary>
internal sealed record RoutePolicy
{
    /// <summary>The policy when no rule sets one.</summary>
    public static RoutePolicy Default { get; } = new();

    /// <summary>From the end of the request headers to the end of the response, including retries; zero for no limit.</summary>
    public TimeSpan RequestTimeout { get; init; }

    /// <summary>Zero for the proxy's default.</summary>
    public TimeSpan IdleTimeout { get; init; }

    public RetryPolicy Retry
    {
        get;
        init => (field, Rules) = (value, RetryRules.Of(value));
    } = RetryPolicy.Default;

    /// <summary>Compiled from <see cref="Retry"/>.</summary>
    public RetryRules Rules { get; private init; } = RetryRules.Of(RetryPolicy.Default);

    /// <summary>Starts the request timeout. Null when the policy sets no timeout.</summary>
    public RequestTimeouts? StartTimeouts(TimeProvider time) => RequestTimeouts.Of(RequestTimeout, Retry.PerTryTimeout, time);
}

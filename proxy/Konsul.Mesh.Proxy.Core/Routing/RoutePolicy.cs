using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Resilience;

namespace Konsul.Mesh.Proxy.Core.Routing;

/// <summary>How the requests of one rule are treated on their way. Compiled once, shared by all of them.</summary>
internal sealed record RoutePolicy
{
    /// <summary>What holds where no rule says anything.</summary>
    public static RoutePolicy Default { get; } = new();

    /// <summary>From the end of the request's head to the end of the answer, all attempts included; zero for no limit.</summary>
    public TimeSpan RequestTimeout { get; init; }

    /// <summary>Silence after which it is given up; zero for the proxy's own limit.</summary>
    public TimeSpan IdleTimeout { get; init; }

    public RetryPolicy Retry
    {
        get;
        init => (field, Rules) = (value, RetryRules.Of(value));
    } = RetryPolicy.Default;

    /// <summary>The fastest one that can keep it: only the forwarder hedges, and times the silence of single requests.</summary>
    public Lane Lane => IdleTimeout > TimeSpan.Zero || Retry.HedgeDelay > TimeSpan.Zero ? Lane.Pipeline : Lane.Fast;

    /// <summary>Compiled from <see cref="Retry"/>.</summary>
    public RetryRules Rules { get; private init; } = RetryRules.Of(RetryPolicy.Default);

    /// <summary>Starts the request timeout. Null when the policy sets no timeout.</summary>
    public RequestTimeouts? StartTimeouts(TimeProvider time) => RequestTimeouts.Of(RequestTimeout, Retry.PerTryTimeout, time);
}

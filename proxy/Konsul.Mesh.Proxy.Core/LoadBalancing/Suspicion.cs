namespace Konsul.Mesh.Proxy.Core.LoadBalancing;

/// <summary>Why an endpoint is avoided while a better one is available, in order of preference. None of these makes a call fail.</summary>
internal enum Suspicion
{
    None,

    /// <summary>A response is overdue. That may be a long poll, so it overrides neither affinity, locality nor failover order.</summary>
    Slow,

    /// <summary>The servers have lost contact with it.</summary>
    Silent,

    /// <summary>Its last connection failed and the backoff has expired. Only retries and requests that allow none avoid it.</summary>
    FailedBefore,

    /// <summary>Several requests in a row ended without a response.</summary>
    Hung,

    /// <summary>A connection to it, or from its sidecar to its app, has just failed.</summary>
    BackedOff,

    /// <summary>It responds to neither pings nor connection attempts.</summary>
    Unreachable,
}

using System.Collections.Immutable;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>Where a route leads and how the request is treated on its way.</summary>
public sealed record ServiceRouteDestination
{
    /// <summary>Names the service that gets the requests.</summary>
    /// <field default="the router's own"/>
    public string Service { get; init => field = value ?? ""; } = "";

    /// <summary>Names a subset of that service.</summary>
    /// <field default="its splitter or default subset"/>
    public string ServiceSubset { get; init => field = value ?? ""; } = "";

    /// <summary>Replaces the part of the path that <c>PathExact</c> or <c>PathPrefix</c> matched, and so requires one of them.</summary>
    public string PrefixRewrite { get; init => field = value ?? ""; } = "";

    /// <summary>Limits the time of the whole request, including retries, until its response ends. The caller then gets 504.</summary>
    /// <field default="the resolver's, else no limit"/>
    public TimeSpan RequestTimeout { get; init; }

    /// <summary>
    /// Ends a request that carries no data in either direction for this long. Upgrades, gRPC calls and event streams have no default.
    /// </summary>
    /// <field default="the proxy's `--request-idle-timeout`, 5 minutes"/>
    public TimeSpan IdleTimeout { get; init; }

    /// <summary>Sets how many attempts may follow the first. 0 means the default, and more than 1,000 counts as 1,000.</summary>
    /// <field default="`2`"/>
    public int NumRetries { get; init; }

    /// <summary>A request whose connection failed is always retried.</summary>
    /// <field mark="inert"/>
    public bool RetryOnConnectFailure { get; init; }

    /// <summary>
    /// Lists further failures to retry, if the request is safe to repeat. The last four values add nothing: a request that was not
    /// processed is always retried, and the proxies are not Envoy.
    /// </summary>
    /// <field values="5xx gateway-error reset retriable-4xx cancelled deadline-exceeded internal resource-exhausted unavailable
    ///     connect-failure refused-stream reset-before-request envoy-ratelimited"/>
    public ImmutableArray<string> RetryOn { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>Lists statuses from 400 to 599 to retry, if the request is safe or idempotent.</summary>
    public ImmutableArray<int> RetryOnStatusCodes { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>Limits each attempt until its response headers arrive. The request is then retried if it is safe to repeat.</summary>
    /// <field mark="extension" default="no limit"/>
    public TimeSpan PerTryTimeout { get; init; }

    /// <summary>Also sends a safe request without a body to a second instance, if it has no response after this time.</summary>
    /// <field mark="extension" default="off"/>
    public TimeSpan HedgeDelay { get; init; }

    /// <summary>Edits the headers of the request.</summary>
    public HeaderModifiers? RequestHeaders { get; init; }

    /// <summary>Edits the headers of the response.</summary>
    public HeaderModifiers? ResponseHeaders { get; init; }

    /// <summary>
    /// Replaces the whole path with this escaped path, which has no query. It cannot be combined with <c>PrefixRewrite</c>.
    /// </summary>
    /// <field mark="extension"/>
    public string PathRewrite { get; init => field = value ?? ""; } = "";

    /// <summary>Makes a retry wait at least this long, and at most ten times as long.</summary>
    /// <field mark="extension" default="up to 25 ms, doubling to 250 ms"/>
    public TimeSpan RetryBackoff { get; init; }

    /// <summary>Rewrites the path by a regular expression. It cannot be combined with another rewrite.</summary>
    /// <field mark="extension"/>
    public RegexRewrite? RegexRewrite { get; init; }
}

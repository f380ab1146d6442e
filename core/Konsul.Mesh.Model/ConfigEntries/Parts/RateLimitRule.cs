using System.Collections.Immutable;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>One budget per combination of key values.</summary>
public sealed record RateLimitRule
{
    /// <summary>Names the limit, and must be unique in the entry.</summary>
    /// <field default="required"/>
    public string Name { get; init => field = value ?? ""; } = "";

    /// <summary>Selects the requests that count. All of its conditions must match.</summary>
    /// <field default="every request"/>
    public RateLimitMatch? Match { get; init; }

    /// <summary>
    /// Lists up to eight parts of a request. Each combination of their values has its own budget. A part is <c>client-ip</c>,
    /// <c>source-service</c>, <c>path</c>, <c>route</c>, <c>method</c>, <c>header:NAME</c>, <c>cookie:NAME</c> or <c>jwt:CLAIM</c>.
    /// <c>client-ip/64</c> takes each IPv6 network of that length for one client.
    /// </summary>
    /// <field default="one budget for all"/>
    public ImmutableArray<string> Key { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>
    /// Chooses what is counted. <c>connections</c> and <c>bytes</c> are for TCP. They allow only the keys <c>client-ip</c> and
    /// <c>source-service</c>, and no <c>Match</c> or <c>WeightHeader</c>.
    /// </summary>
    /// <field default="`requests`" values="requests connections bytes"/>
    public string Unit { get; init => field = value ?? ""; } = "";

    /// <summary>Sets how many units are allowed in each <c>Window</c>.</summary>
    /// <field default="required"/>
    public long Limit { get; init; }

    /// <summary>Sets the period of <c>Limit</c>, from 1 ms to 31 days.</summary>
    /// <field default="required"/>
    public TimeSpan Window { get; init; }

    /// <summary>Sets how many units may be spent at once. It must be at least <c>Weight</c>.</summary>
    /// <field default="`Limit`"/>
    public long Burst { get; init; }

    /// <summary>
    /// Chooses how the proxies share the budget through Redis. Without Redis they divide it equally. With <c>local</c>, each proxy has a
    /// whole budget of its own. <c>sliding-log</c> allows a <c>Limit</c> of at most 10,000, and cannot count bytes.
    /// </summary>
    /// <field default="`leased`" values="leased exact sliding-log local"/>
    public string Mode { get; init => field = value ?? ""; } = "";

    /// <summary>Says what happens to a request above the limit. It gets 429, waits for its turn, or is only counted.</summary>
    /// <field default="`reject`" values="reject delay log-only"/>
    public string OnLimit { get; init => field = value ?? ""; } = "";

    /// <summary>Limits how long a request waits, and may be up to 1 minute. It requires the <c>OnLimit</c> value <c>delay</c>.</summary>
    /// <field default="`1s`"/>
    public TimeSpan MaxDelay { get; init; }

    /// <summary>
    /// Says what happens while Redis is unreachable. <c>local</c> divides the limit by the number of instances, <c>open</c> allows
    /// everything, and <c>closed</c> returns 503.
    /// </summary>
    /// <field default="`local`" values="local open closed"/>
    public string OnBackendFailure { get; init => field = value ?? ""; } = "";

    /// <summary>Sets how many units a request costs.</summary>
    /// <field default="`1`"/>
    public int Weight { get; init; }

    /// <summary>Names a request header that gives the cost. The header can only raise it.</summary>
    public string WeightHeader { get; init => field = value ?? ""; } = "";

    /// <summary>
    /// Limits the partly used budgets that each proxy holds, and may be up to 10,000,000. Further keys share one budget. A proxy's memory
    /// limit also bounds the budgets of all limits together.
    /// </summary>
    /// <field default="`100000`"/>
    public int MaxKeys { get; init; }
}

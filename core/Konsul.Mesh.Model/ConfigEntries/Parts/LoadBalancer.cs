using System.Collections.Immutable;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>How an instance is picked.</summary>
public sealed record LoadBalancer
{
    /// <summary>Chooses the algorithm. <c>peak_ewma</c>, which prefers fast instances, is an extension.</summary>
    /// <field default="`peak_ewma`" values="peak_ewma least_request round_robin random ring_hash maglev"/>
    public string Policy { get; init => field = value ?? ""; } = "";

    /// <summary>Tunes the policy <c>ring_hash</c>, and is rejected with any other.</summary>
    public RingHashConfig? RingHashConfig { get; init; }

    /// <summary>Tunes the policy <c>least_request</c>, and is rejected with any other.</summary>
    public LeastRequestConfig? LeastRequestConfig { get; init; }

    /// <summary>
    /// Lists the parts of a request that form its hash key, for <c>ring_hash</c> and <c>maglev</c> only. A request without a key goes to a
    /// random instance.
    /// </summary>
    public ImmutableArray<HashPolicy> HashPolicies { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>
    /// Limits an instance's load under hashing, as a percentage of the mean from 100 to 100,000. An instance at the limit passes requests
    /// on.
    /// </summary>
    /// <field mark="extension" default="no limit"/>
    public int HashBalancePercent { get; init; }

    /// <summary>
    /// Raises a new or recovered instance from 10% to its full share over this time, at most 24 h. It does not apply to hashing.
    /// </summary>
    /// <field mark="extension" default="off"/>
    public TimeSpan SlowStart { get; init; }

    /// <summary>Uses all instances, healthy or not, when less than this percentage is healthy. Zero turns that off.</summary>
    /// <field mark="extension" default="only when none is healthy"/>
    public int? PanicPercent { get; init; }

    /// <summary>Makes each proxy use a stable choice of this many instances, which limits the connections to a large service.</summary>
    /// <field mark="extension" default="all instances"/>
    public int SubsetSize { get; init; }
}
